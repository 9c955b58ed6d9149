/**
 * Leases record which process runs each robot. They expire unless renewed.
 *
 * @module
 */
import type { Redis } from "ioredis";
import type { RobotId } from "../../../robots/engine/ids.ts";
import { execAll } from "../../../robots/redis/pipeline.ts";
import type { RunKeys } from "../../../robots/redis/keys.ts";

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

const RELEASE_SCRIPT = `
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0`;

export class Leases {
  readonly #redis: Redis;
  readonly #keys: RunKeys;

  constructor(redis: Redis, keys: RunKeys) {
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
    if (robots.length === 0) return [];
    const pipeline = this.#redis.pipeline();
    for (const [robot, holder] of robots) {
      pipeline.eval(RENEW_SCRIPT, 1, this.#keys.lease(robot), holder, LEASE_MS);
    }
    const replies = await execAll(pipeline);
    return robots.filter((_, i) => replies[i] === 0).map(([robot]) => robot);
  }

  async release(robot: RobotId, holder: string): Promise<void> {
    await this.#redis.eval(RELEASE_SCRIPT, 1, this.#keys.lease(robot), holder);
  }

  /** Returns the holder of each robot's lease, or `undefined` for a free lease. */
  async holders(robots: readonly RobotId[]): Promise<Map<RobotId, string | undefined>> {
    if (robots.length === 0) return new Map();
    const pipeline = this.#redis.pipeline();
    for (const robot of robots) pipeline.get(this.#keys.lease(robot));
    const replies = await execAll(pipeline);
    return new Map(robots.map((robot, i) => [robot, (replies[i] as string | null) ?? undefined]));
  }
}
