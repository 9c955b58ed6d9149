/**
 * Virtual time for tests that use a real Redis. Timers and clocks stand still while I/O continues.
 *
 * @module
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { onTestFinished, vi } from "vitest";

import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { primaryOf, type RedisClient } from "../../redis/client.ts";

/** Stops the timers and the monotonic clock until the current test finishes. */
export function useVirtualTime(): void {
  vi.useFakeTimers({
    // The default is the wall clock, rounded down. That could put a recent time zero in the future.
    now: Math.ceil(monotonicNowMs()),
    toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"],
  });
  onTestFinished(() => void vi.useRealTimers());
}

/** Advances virtual time, then waits until the replies from Redis cause no further commands. */
export async function advance(redis: RedisClient, elapsedMs = 0): Promise<void> {
  await vi.advanceTimersByTimeAsync(elapsedMs);
  do {
    await redis.ping();
    await nextTurn();
  } while (primaryOf(redis, "").commandQueue.length > 0);
}
