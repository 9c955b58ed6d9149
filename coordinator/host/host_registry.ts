/**
 * Tracks the hosts of a run through heartbeats in a Redis hash.
 *
 * @module
 */
import type { RedisClient } from "../../robots/redis/client.ts";
import type { HostLoad } from "../policy/fair_share.ts";
import { HostLiveness } from "../policy/host_liveness.ts";
import { execAll } from "../../robots/redis/pipeline.ts";
import type { RunKeys } from "../../robots/redis/keys.ts";
import { LEASE_MS } from "./leases.ts";

export class HostRegistry {
  readonly #redis: RedisClient;
  readonly #keys: RunKeys;
  readonly #self: HostLoad;
  readonly #hosts = new HostLiveness(LEASE_MS);
  #beat = 0;

  constructor(redis: RedisClient, keys: RunKeys, self: HostLoad) {
    this.#redis = redis;
    this.#keys = keys;
    this.#self = self;
  }

  /** Sends a heartbeat and returns all live hosts, including this one. */
  async announce(nowMs: number): Promise<HostLoad[]> {
    this.#beat += 1;
    const { id, capacity } = this.#self;
    const heartbeat = JSON.stringify({ capacity, beat: this.#beat });
    const [, announced] = await execAll(
      this.#redis.pipeline().hset(this.#keys.hosts, id, heartbeat).hgetall(this.#keys.hosts),
    );
    const alive: HostLoad[] = [];
    const dead: string[] = [];
    for (const [host, json] of Object.entries(announced as Record<string, string>)) {
      const { capacity: hostCapacity, beat } = JSON.parse(json) as {
        capacity: number;
        beat: number;
      };
      if (this.#hosts.isAlive(host, beat, nowMs)) alive.push({ id: host, capacity: hostCapacity });
      else dead.push(host);
    }
    // Remove the hosts that appear to be dead. If one was only slow, its next heartbeat registers
    // it again.
    if (dead.length > 0) await this.#redis.hdel(this.#keys.hosts, ...dead);
    return alive;
  }

  async deregister(): Promise<void> {
    await this.#redis.hdel(this.#keys.hosts, this.#self.id);
  }
}
