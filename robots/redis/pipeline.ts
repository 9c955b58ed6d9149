/**
 * Executes Redis pipelines and throws if any command fails.
 *
 * @module
 */
import type { ChainableCommander } from "ioredis";

/**
 * Executes a pipeline or transaction and returns the replies in order.
 *
 * @throws Error from the first command that failed.
 */
export async function execAll(pipeline: ChainableCommander): Promise<unknown[]> {
  const replies = await pipeline.exec();
  if (replies === null) throw new Error("the Redis transaction was aborted");
  return replies.map(([error, value]) => {
    if (error) throw error;
    return value;
  });
}
