/**
 * One time for a run on several machines: that of its Redis. Times that processes share are in it:
 * when the run began, and the ids of stream entries. A process converts them to its own {@linkcode
 * monotonicNowMs} as it reads them. So clocks of two machines are never compared, and a clock that
 * jumps changes nothing.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { monotonicNowMs } from "../platform/clock.ts";

/**
 * The difference between {@linkcode monotonicNowMs} and the time of Redis, exact to half of the
 * round trip.
 *
 * @param time The reply to `TIME`: seconds and microseconds.
 * @param askedMs When `TIME` was sent; the reply has just arrived.
 */
export function redisOffsetMs(time: readonly (number | string)[], askedMs: number): number {
  const [seconds, micros] = time.map(Number);
  const redisMs = seconds! * 1000 + micros! / 1000;
  return (askedMs + monotonicNowMs()) / 2 - redisMs;
}

/** Asks Redis for its time; see {@linkcode redisOffsetMs}. */
export async function askRedisOffsetMs(redis: Redis): Promise<number> {
  const askedMs = monotonicNowMs();
  return redisOffsetMs(await redis.time(), askedMs);
}

/** When Redis made the stream entry with this id, by its clock. */
export function entryTimeMs(id: string): number {
  return Number(id.split("-")[0]);
}
