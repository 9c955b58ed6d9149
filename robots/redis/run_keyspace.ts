/**
 * Operations on all keys of a run, including BullMQ's, on every shard.
 *
 * @module
 */
import { retryFor } from "../../lib/platform/deadline.ts";
import { primaries, type RedisClient } from "./client.ts";
import type { RunKeys } from "./keys.ts";
import { execEach } from "./pipeline.ts";
import type { RunStore } from "./run_store.ts";

/** Time to live of a finished run's keys. One day leaves time for `status` and `inspect`. */
const FINISHED_RUN_TTL_MS = 86_400_000;

/** Number of keys per SCAN call. Redis processes a batch of this size in a few milliseconds. */
const SCAN_COUNT = 1000;

/** How long to wait for a cluster client to refresh its slot map after losing a primary. */
const RECONNECT_TIMEOUT_MS = 2000;

/** Sets a TTL unless the key has one, as leases and locks do. `PEXPIRE NX` would need Redis 7. */
const EXPIRE_SCRIPT = `
if redis.call('PTTL', KEYS[1]) == -1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end`;

/** Yields the run's keys in batches. A key may appear more than once. */
export async function* scanRunKeys(redis: RedisClient, keys: RunKeys): AsyncGenerator<string[]> {
  for (const primary of await retryFor(RECONNECT_TIMEOUT_MS, async () => primaries(redis))) {
    // Run names contain no glob characters, so the prefixes need no escaping.
    for (const match of [`${keys.prefix}*`, `${keys.bull}:*`]) {
      yield* primary.scanStream({ match, count: SCAN_COUNT }) as AsyncIterable<string[]>;
    }
  }
}

/**
 * Makes the keys of a finished run expire in one day, unless a newer run has taken over its name.
 * Call it after the robots have stopped.
 */
export async function expireRunKeys(store: RunStore): Promise<void> {
  const { redis, keys } = store;
  for await (const batch of scanRunKeys(redis, keys)) {
    if (batch.length === 0) continue;
    if (await store.isReplaced()) return;
    await execEach(redis, batch, (pipeline, key) =>
      pipeline.eval(EXPIRE_SCRIPT, 1, key, FINISHED_RUN_TTL_MS),
    );
  }
}
