/**
 * The hosts of a run, as they announce themselves.
 *
 * @module
 */
import type { Redis } from "ioredis";
import type { HostLoad } from "../policy/fair_share.ts";
import { LivingHosts } from "../policy/living_hosts.ts";
import { execAll } from "../../../robots/redis/pipeline.ts";
import type { RunKeys } from "../../../robots/redis/keys.ts";
import { LEASE_MS } from "./leases.ts";

export class HostRegistry {
  readonly #redis: Redis;
  readonly #keys: RunKeys;
  readonly #me: HostLoad;
  readonly #hosts = new LivingHosts(LEASE_MS);
  #beat = 0;

  constructor(redis: Redis, keys: RunKeys, me: HostLoad) {
    this.#redis = redis;
    this.#keys = keys;
    this.#me = me;
  }

  /** Sends a heartbeat; returns all hosts that are alive, this one included. */
  async announce(nowMs: number): Promise<HostLoad[]> {
    this.#beat += 1;
    const { id, capacity } = this.#me;
    const mine = JSON.stringify({ capacity, beat: this.#beat });
    const [, announced] = await execAll(
      this.#redis.pipeline().hset(this.#keys.hosts, id, mine).hgetall(this.#keys.hosts),
    );
    const living: HostLoad[] = [];
    const dead: string[] = [];
    for (const [host, json] of Object.entries(announced as Record<string, string>)) {
      const { capacity: room, beat } = JSON.parse(json) as { capacity: number; beat: number };
      if (this.#hosts.generations(host, beat, nowMs)) living.push({ id: host, capacity: room });
      else dead.push(host);
    }
    // A host that was only slow comes back with its next heartbeat.
    if (dead.length > 0) await this.#redis.hdel(this.#keys.hosts, ...dead);
    return living;
  }

  async withdraw(): Promise<void> {
    await this.#redis.hdel(this.#keys.hosts, this.#me.id);
  }
}
