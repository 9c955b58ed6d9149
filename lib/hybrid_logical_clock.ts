/**
 * Hybrid logical clocks (HLC): timestamps that stay close to wall time and respect causality. A
 * node issues timestamps later than any it has observed, even if its wall clock is behind.
 *
 * ## Clock skew
 *
 * A standard HLC either adopts or rejects a remote timestamp. If one clock is an hour fast for a
 * single write, either all clocks jump ahead or that node's writes are rejected for an hour. This
 * variant prefixes timestamps with an era. A clock adopts timestamps up to
 * {@linkcode FUTURE_MS_MAX} ahead. After it observes one further ahead, possibly its own, its next
 * write starts a new era at the local wall time. That write sorts after everything the node has
 * observed, and receivers continue in the new era. No write is rejected and no clock jumps: a write
 * from a fast clock wins only against concurrent writes.
 *
 * @module
 */
import { InvalidValueError } from "./errors.ts";
import type { ByteReader, ByteWriter } from "./bytes.ts";

/**
 * The time of a write. Times are ordered by era (the number of clock resets), then by wall time,
 * then by counter.
 */
export interface HlcTime {
  /**
   * Number of times the clock has been reset because of clock skew. Stays 0 as long as the nodes'
   * clocks are within a minute of each other.
   */
  readonly era: number;
  /** Highest wall-clock time observed on any node, in milliseconds since the Unix epoch. */
  readonly wallMs: number;
  /** Logical counter that orders writes within one millisecond. */
  readonly counter: number;
}

/** Unique hybrid logical clock timestamp of a write, totally ordered by time and then by node. */
export interface HlcTimestamp extends HlcTime {
  /** Name of the writing node. Only one process may use a name at a time. */
  readonly node: string;
}

/**
 * How far a remote timestamp may be ahead of local time and still be adopted. Beyond this limit,
 * the clock resets to local time and increments its `era`.
 */
export const FUTURE_MS_MAX = 60_000;

/** Largest logical counter value, far above any achievable number of writes per millisecond. */
export const COUNTER_MAX = 2 ** 32 - 1;

/**
 * Largest wall time (about the year 144,000), chosen so that the sum of two times is a safe
 * integer.
 */
export const WALL_MS_MAX = Math.floor(Number.MAX_SAFE_INTEGER / 2);

/**
 * Compares two timestamps. Returns a negative number if `a` is earlier, 0 if they are equal, and a
 * positive number if `a` is later.
 */
export function compareStamps(a: HlcTimestamp, b: HlcTimestamp): number {
  const order = compareTimes(a, b);
  if (order !== 0 || a.node === b.node) return order;
  return a.node < b.node ? -1 : 1;
}

function compareTimes(a: HlcTime, b: HlcTime): number {
  return a.era - b.era || a.wallMs - b.wallMs || a.counter - b.counter;
}

/**
 * Returns whether a timestamp is impossibly far in the future. Always returns true if `nowMs` is
 * NaN.
 *
 * The check uses `era`, which counts clock resets. Each reset requires a write, so a correct node
 * cannot have had more resets than there have been milliseconds since 1970. Without this limit, a
 * forged timestamp could be so high that no later write could supersede it.
 */
export function isAhead({ era }: HlcTime, nowMs: number): boolean {
  return !(era <= nowMs + FUTURE_MS_MAX);
}

export function writeTime(writer: ByteWriter, { era, wallMs, counter }: HlcTime): void {
  writer.number(era).number(wallMs).number(counter);
}

/** Decodes an {@linkcode HlcTime}. Calls `reader.fail()` if a field is out of range. */
export function readTime(reader: ByteReader): HlcTime {
  const time = { era: reader.number(), wallMs: reader.number(), counter: reader.number() };
  if (Math.max(time.era, time.wallMs) > WALL_MS_MAX || time.counter > COUNTER_MAX) reader.fail();
  return time;
}

export function writeStamp(writer: ByteWriter, stamp: HlcTimestamp): void {
  writeTime(writer, stamp);
  writer.text(stamp.node);
}

export function readStamp(reader: ByteReader): HlcTimestamp {
  return { ...readTime(reader), node: reader.text() };
}

/**
 * A hybrid logical clock (Kulkarni, Demirbas, Madeppa, Avva and Leone 2014, "Logical Physical
 * Clocks"). Issued timestamps are at most one minute ahead of local time; larger skew starts a new
 * era instead.
 *
 * @example
 * ```ts
 * import { compareStamps, HybridLogicalClock } from "./hybrid_logical_clock.ts";
 * const clock = new HybridLogicalClock("a");
 * const seen = { era: 0, wallMs: 5_000, counter: 0, node: "b" };
 * clock.observe(seen);
 * console.log(clock.next(1_000)); // { era: 0, wallMs: 5000, counter: 1, node: 'a' }
 * clock.observe({ ...seen, wallMs: 3_600_000 }); // An hour ahead.
 * console.log(clock.next(1_000)); // { era: 1, wallMs: 1000, counter: 0, node: 'a' }
 * ```
 */
export class HybridLogicalClock {
  /** Node name included in every issued timestamp. */
  readonly node: string;
  #latest: HlcTime = { era: 0, wallMs: 0, counter: 0 };

  /** Creates a clock at time zero. @param node Unique name of this node, used to break ties. */
  constructor(node: string) {
    this.node = node.toWellFormed();
  }

  /**
   * Issues a timestamp later than any issued or observed before.
   *
   * @param nowMs Local time in Unix milliseconds.
   * @throws InvalidValueError if `nowMs` is not finite or the `era` counter would overflow.
   */
  next(nowMs: number): HlcTimestamp {
    if (!Number.isFinite(nowMs)) {
      throw new InvalidValueError(`nowMs must be a finite number, got ${nowMs}`);
    }
    this.#latest = nextTime(this.#latest, Math.min(Math.max(0, Math.trunc(nowMs)), WALL_MS_MAX));
    const { era, wallMs, counter } = this.#latest;
    return { era, wallMs, counter, node: this.node };
  }

  /** Advances the clock so that future timestamps are later than `time`. */
  observe(time: HlcTime): void {
    if (compareTimes(time, this.#latest) <= 0) return;
    const { era, wallMs, counter } = time;
    this.#latest = { era, wallMs, counter };
  }
}

/**
 * Advances a hybrid logical time. The result is always later than the input, and its wall time
 * stays close to `nowMs`.
 */
function nextTime({ era, wallMs, counter }: HlcTime, nowMs: number): HlcTime {
  if (nowMs > wallMs) return { era, wallMs: nowMs, counter: 0 };
  if (wallMs <= nowMs + FUTURE_MS_MAX && counter < COUNTER_MAX) {
    return { era, wallMs, counter: counter + 1 };
  }
  if (era < WALL_MS_MAX) return { era: era + 1, wallMs: nowMs, counter: 0 };
  throw new InvalidValueError("cannot issue timestamp: the era counter has overflowed");
}
