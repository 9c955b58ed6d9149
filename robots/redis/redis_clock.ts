/**
 * Uses the Redis clock as the common time base of a multi-machine run. Shared timestamps (the start
 * time and stream entry IDs) are in Redis time, and each process converts them to its own
 * {@linkcode monotonicNowMs}. Wall clocks of different machines are never compared, so their skew
 * and jumps have no effect.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { monotonicNowMs } from "../../lib/platform/clock.ts";

/**
 * Returns how far the local clock ({@linkcode monotonicNowMs}) is ahead of the Redis clock,
 * accurate to half a round trip.
 *
 * @param time The `TIME` reply that just arrived: seconds and microseconds.
 * @param sentAtMs Local time at which `TIME` was sent.
 */
export function redisOffsetMs(time: readonly (number | string)[], sentAtMs: number): number {
  const [seconds, micros] = time.map(Number);
  const redisMs = seconds! * 1000 + micros! / 1000;
  return (sentAtMs + monotonicNowMs()) / 2 - redisMs;
}

/**
 * Sends `TIME` and returns the clock offset; see {@linkcode redisOffsetMs}.
 *
 * @param primary The server that holds the run's control keys. Other shards have other clocks.
 */
export async function fetchRedisOffsetMs(primary: Redis): Promise<number> {
  const sentAtMs = monotonicNowMs();
  return redisOffsetMs(await primary.time(), sentAtMs);
}

/**
 * Extracts the timestamp from a stream entry ID. The timestamp comes from the Redis server's clock.
 */
export function entryTimeMs(id: string): number {
  return Number(id.split("-")[0]);
}
