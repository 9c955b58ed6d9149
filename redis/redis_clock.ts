/**
 * Uses the Redis clock as the common time base of a multi-machine run. Shared timestamps (the start
 * time and stream entry IDs) are in Redis time, and each process converts them to its own
 * {@linkcode monotonicNowMs}. The wall clocks of the other machines are never compared, so their skew
 * and jumps have no effect.
 *
 * A jump of the Redis clock does not move time zero in a process that already knows it. Otherwise,
 * a timestamp that is written before the jump and read after it is wrong by the size of the jump.
 *
 * Every poll refines the offset. The process that reports an event dates it, so a stall does not
 * move it.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { monotonicNowMs } from "../lib/platform/clock.ts";

/** Assumed limit on the relative drift of two clocks: 100 parts per million. */
const DRIFT_MAX = 1e-4;

/**
 * Estimates the offset between the local clock and that of Redis. Each reading of `TIME` lies between
 * its request and its reply (Cristian 1989, "Probabilistic clock synchronization"). The estimate
 * intersects these intervals, so a reply that waited for a stalled process does not disturb it.
 */
export class RedisClock {
  #offsetMsMin = -Infinity;
  #offsetMsMax = Infinity;
  #readAtMs = 0;
  #jumpsMs = 0;

  /**
   * How far the local clock is ahead, accurate to half of the fastest recent round trip, or
   * `undefined` before the first reading.
   */
  get offsetMs(): number | undefined {
    return this.#offsetMsMax === Infinity ? undefined : (this.#offsetMsMin + this.#offsetMsMax) / 2;
  }

  /** The sum of the changes of {@linkcode offsetMs} that were jumps instead of refinements. */
  get jumpsMs(): number {
    return this.#jumpsMs;
  }

  /**
   * Adds a reading and returns the new {@linkcode offsetMs}.
   *
   * @param time The reply to `TIME`: seconds and microseconds.
   * @param sentAtMs Local time of the request.
   * @param nowMs Local time of the reply.
   */
  record(time: readonly (number | string)[], sentAtMs: number, nowMs = monotonicNowMs()): number {
    const redisMs = Number(time[0]) * 1000 + Number(time[1]) / 1000;
    const driftMs = (nowMs - this.#readAtMs) * DRIFT_MAX;
    const previousMs = this.offsetMs;
    const lowMs = sentAtMs - redisMs;
    const highMs = nowMs - redisMs;
    // If a clock has jumped, the intervals do not overlap, and both bounds move into the new one.
    const hasJumped = lowMs > this.#offsetMsMax + driftMs || highMs < this.#offsetMsMin - driftMs;
    const clamp = (ms: number): number => Math.min(Math.max(ms, lowMs), highMs);
    this.#offsetMsMin = clamp(this.#offsetMsMin - driftMs);
    this.#offsetMsMax = clamp(this.#offsetMsMax + driftMs);
    if (hasJumped) this.#jumpsMs += this.offsetMs! - previousMs!;
    this.#readAtMs = nowMs;
    return this.offsetMs!;
  }

  /**
   * Sends `TIME` and returns the new {@linkcode offsetMs}.
   *
   * @param primary The server that holds the run's control keys. Other shards have other clocks.
   */
  async read(primary: Redis): Promise<number> {
    const sentAtMs = monotonicNowMs();
    return this.record(await primary.time(), sentAtMs);
  }
}

/**
 * Extracts the timestamp from a stream entry ID. The timestamp comes from the Redis server's clock.
 */
export function entryTimeMs(id: string): number {
  return Number(id.split("-")[0]);
}
