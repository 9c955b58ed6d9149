/**
 * Pipelines that reject if any of their commands fails.
 *
 * @module
 */
import type { ChainableCommander } from "ioredis";

/**
 * Sends a pipeline or transaction; returns the replies in order.
 *
 * @throws Error the first failure among its commands.
 */
export async function execAll(pipeline: ChainableCommander): Promise<unknown[]> {
  const replies = await pipeline.exec();
  if (replies === null) throw new Error("the transaction was abandoned");
  return replies.map(([error, value]) => {
    if (error) throw error;
    return value;
  });
}
