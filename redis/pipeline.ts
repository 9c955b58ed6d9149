/**
 * Executes Redis pipelines and throws if any command fails.
 *
 * @module
 */
import type { ChainableCommander } from "ioredis";

import { hashSlot, type RedisClient } from "./client.ts";
import { markConnectionError } from "./errors.ts";

/**
 * Executes a pipeline or transaction and returns the replies in order. On a cluster, its keys must
 * share a hash slot; otherwise use {@linkcode execEach}.
 *
 * @throws Error from the first command that failed.
 */
export async function execAll(pipeline: ChainableCommander): Promise<unknown[]> {
  // A cluster client refuses a whole pipeline while its slot map is missing or changing.
  const replies = await pipeline.exec().catch((error: Error) => {
    throw markConnectionError(error);
  });
  if (replies === null) throw new Error("the Redis transaction was aborted");
  return replies.map(([error, value]) => {
    if (error) throw error;
    return value;
  });
}

/**
 * Executes one command per key, whatever their hash slots, and returns the replies in the order
 * of `keys`.
 *
 * @param queue Adds exactly one command for `key` to the pipeline.
 * @throws Error from the first command that failed.
 */
export async function execEach(
  redis: RedisClient,
  keys: readonly string[],
  queue: (pipeline: ChainableCommander, key: string, index: number) => unknown,
): Promise<unknown[]> {
  // Group by slot instead of by shard, because resharding can split a shard's keys at any time.
  const slots = Map.groupBy(keys.entries(), ([, key]) => (redis.isCluster ? hashSlot(key) : 0));
  const replies: unknown[] = Array.from({ length: keys.length });
  await Promise.all(
    slots.values().map(async (entries) => {
      const pipeline = redis.pipeline();
      for (const [index, key] of entries) queue(pipeline, key, index);
      const values = await execAll(pipeline);
      for (const [position, [index]] of entries.entries()) replies[index] = values[position];
    }),
  );
  return replies;
}
