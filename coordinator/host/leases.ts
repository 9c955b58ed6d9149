/**
 * Leases record which process runs each robot. They expire unless renewed.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import type { RedisClient } from "../../redis/client.ts";
import type { RobotId } from "../../lib/ids.ts";
import { execEach } from "../../redis/pipeline.ts";
import type { RunKeys } from "../../robots/redis/keys.ts";

/** Lease TTL, which determines how long a dead host's robots stay down. */
export const LEASE_MS = 3000;

/**
 * Maximum interval between lease renewals. This allows five renewal attempts before a lease
 * expires.
 */
export const RENEW_MS = 500;

/**
 * Lua script that extends the caller's lease, or reacquires the lease if it has expired. Returns 0
 * if another process holds the lease.
 */
const RENEW_SCRIPT = `
local holder = redis.call('GET', KEYS[1])
if holder == false or holder == ARGV[1] then
  redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
  return 1
end
return 0`;

/** Lua script that returns the holder of a lease, and limits its TTL to `ARGV[1]` milliseconds. */
const LIMIT_SCRIPT = `
if redis.call('PTTL', KEYS[1]) > tonumber(ARGV[1]) then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return redis.call('GET', KEYS[1])`;

const RELEASE_SCRIPT = `
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0`;

/**
 * Returns a new identity under which this process can hold leases: `<host name>/<pid>/<token>`. Only
 * the random token makes it unique, because cloned machines and containers share the other parts.
 */
export function newHolder(hostName: string): string {
  return `${hostName}/${process.pid}/${randomBytes(6).toString("hex")}`;
}

export class Leases {
  readonly #redis: RedisClient;
  readonly #keys: RunKeys;

  constructor(redis: RedisClient, keys: RunKeys) {
    this.#redis = redis;
    this.#keys = keys;
  }

  /** Acquires a lease if it is free. Safe to retry after a lost reply. */
  async acquire(robot: RobotId, holder: string): Promise<boolean> {
    const key = this.#keys.lease(robot);
    if ((await this.#redis.set(key, holder, "PX", LEASE_MS, "NX")) === "OK") return true;
    return (await this.#redis.get(key)) === holder;
  }

  /**
   * Renews the given leases and returns the robots whose leases are now held by another process.
   */
  async renew(holders: ReadonlyMap<RobotId, string>): Promise<RobotId[]> {
    const robots = [...holders];
    const keys = robots.map(([robot]) => this.#keys.lease(robot));
    const replies = await execEach(this.#redis, keys, (pipeline, key, i) =>
      pipeline.eval(RENEW_SCRIPT, 1, key, robots[i]![1], LEASE_MS),
    );
    return robots.filter((_, i) => replies[i] === 0).map(([robot]) => robot);
  }

  async release(robot: RobotId, holder: string): Promise<void> {
    await this.#redis.eval(RELEASE_SCRIPT, 1, this.#keys.lease(robot), holder);
  }

  /**
   * Returns the holder of each robot's lease, or `undefined` for a free lease.
   *
   * @param options.limitsTtl Whether to shorten any lease that would last beyond {@linkcode LEASE_MS}.
   *   Redis stores the time of expiry, so setting its clock back extends the lease of a dead process.
   */
  async holders(
    robots: readonly RobotId[],
    { limitsTtl = false } = {},
  ): Promise<Map<RobotId, string | undefined>> {
    const keys = robots.map((robot) => this.#keys.lease(robot));
    const replies = await execEach(this.#redis, keys, (pipeline, key) =>
      limitsTtl ? pipeline.eval(LIMIT_SCRIPT, 1, key, LEASE_MS) : pipeline.get(key),
    );
    return new Map(robots.map((robot, i) => [robot, (replies[i] as string | null) ?? undefined]));
  }
}
