/**
 * Keeps a run from finishing until the test is ready, regardless of the machine's speed.
 *
 * @module
 */

import { connect, whenReady } from "../../redis/connect.ts";
import { runKeys, type RunName } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { BOUNDED_MS } from "./eventually.ts";
import { openRedis } from "./redis.ts";

/** Arguments for `hearsay run` that make every attempt to claim the winner key fail. */
export const BLOCK_CLAIMS = [
  "--faults",
  JSON.stringify({ rules: [{ kind: "store-outage", everyMs: 100, forMs: 100 }] }),
] as const;

/** Removes the rule added by {@linkcode BLOCK_CLAIMS}, along with all other faults. */
export async function unblockClaims(url: string, run: RunName): Promise<void> {
  const redis = connect(url, { commandTimeoutMs: BOUNDED_MS });
  try {
    await whenReady(redis, BOUNDED_MS);
    await new RunStore(redis, run).faults.set({ rules: [] });
  } finally {
    redis.disconnect();
  }
}

/**
 * Makes claims on the shared Redis fail by storing "junk" in the winner key, which leaves the fault
 * plan unchanged. Call it before starting the run.
 *
 * @returns A function that lets claims succeed.
 */
export async function blockWinnerKey(run: RunName): Promise<() => Promise<void>> {
  const redis = await openRedis();
  const { winner } = runKeys(run);
  await redis.set(winner, "junk");
  return async () => void (await redis.del(winner));
}
