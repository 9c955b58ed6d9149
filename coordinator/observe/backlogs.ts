/**
 * Tracks the number of pending entries in each robot's inbox.
 *
 * @module
 */
import type { RedisClient } from "../../robots/redis/client.ts";
import { isRobotId, type RobotId } from "../../lib/ids.ts";
import type { RunKeys } from "../../robots/redis/keys.ts";
import { execEach } from "../../robots/redis/pipeline.ts";

const REFRESH_MS = 250;

export async function inboxSizes(
  redis: RedisClient,
  keys: RunKeys,
  robots: readonly RobotId[],
): Promise<Map<string, number>> {
  const inboxes = robots.map((robot) => keys.inbox(robot));
  const sizes = await execEach(redis, inboxes, (pipeline, inbox) => pipeline.xlen(inbox));
  return new Map(robots.map((robot, i) => [robot, Number(sizes[i])]));
}

export class Backlogs {
  readonly #redis: RedisClient;
  readonly #keys: RunKeys;
  #sizes: ReadonlyMap<string, number> = new Map();
  #refreshing = false;
  #refreshedAtMs = -Infinity;

  constructor(redis: RedisClient, keys: RunKeys) {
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
