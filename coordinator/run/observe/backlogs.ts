/**
 * Tracks the number of pending entries in each robot's inbox.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { isRobotId, type RobotId } from "../../../robots/engine/ids.ts";
import type { RunKeys } from "../../../robots/redis/keys.ts";

const REFRESH_MS = 250;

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
  #refreshing = false;
  #refreshedAtMs = -Infinity;

  constructor(redis: Redis, keys: RunKeys) {
    this.#redis = redis;
    this.#keys = keys;
  }

  get sizes(): ReadonlyMap<string, number> {
    return this.#sizes;
  }

  /** Refreshes the inbox sizes, at most once every `REFRESH_MS`. Never rejects. */
  async refresh(robots: Iterable<string>): Promise<void> {
    const nowMs = performance.now();
    if (this.#refreshing || nowMs - this.#refreshedAtMs < REFRESH_MS) return;
    this.#refreshing = true;
    this.#refreshedAtMs = nowMs;
    try {
      this.#sizes = await inboxSizes(this.#redis, this.#keys, [...robots].filter(isRobotId));
    } catch {
      // Keep the stale counts while Redis is unavailable.
    } finally {
      this.#refreshing = false;
    }
  }
}
