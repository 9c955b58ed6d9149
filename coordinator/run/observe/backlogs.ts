/**
 * How many entries wait in the inboxes of robots.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { isRobotId, type RobotId } from "../../../robots/engine/ids.ts";
import type { RunKeys } from "../../../robots/redis/keys.ts";

const COUNT_MS = 250;

export async function inboxSizes(
  redis: Redis,
  keys: RunKeys,
  robots: readonly RobotId[],
): Promise<Map<string, number>> {
  const pipeline = redis.pipeline();
  for (const robot of robots) pipeline.xlen(keys.inbox(robot));
  const replies = (await pipeline.exec()) ?? [];
  return new Map(robots.map((robot, i) => [robot, Number(replies[i]?.[1] ?? 0)]));
}

export class Backlogs {
  readonly #redis: Redis;
  readonly #keys: RunKeys;
  #sizes: ReadonlyMap<string, number> = new Map();
  #asking = false;
  #askedAtMs = -Infinity;

  constructor(redis: Redis, keys: RunKeys) {
    this.#redis = redis;
    this.#keys = keys;
  }

  get sizes(): ReadonlyMap<string, number> {
    return this.#sizes;
  }

  /** Counts again, unless that was done a moment ago. Never rejects: old numbers are good enough. */
  async refresh(robots: Iterable<string>): Promise<void> {
    const nowMs = performance.now();
    if (this.#asking || nowMs - this.#askedAtMs < COUNT_MS) return;
    this.#asking = true;
    this.#askedAtMs = nowMs;
    try {
      this.#sizes = await inboxSizes(this.#redis, this.#keys, [...robots].filter(isRobotId));
    } catch {
      // Redis is away.
    } finally {
      this.#asking = false;
    }
  }
}
