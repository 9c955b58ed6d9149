/**
 * Counts how long the messages and publications of a real stream have waited for the machine, and
 * decides whether that can have moved a percentile of the latency. The mean lag cannot tell, because
 * one short pause moves the 99th percentile and hardly changes the mean. Also counts late timers.
 *
 * @module
 */
import { formatDuration, percent } from "../format.ts";
import type { DeliveryMeasurements } from "./deliveries.ts";

/** Each bucket ends 19% later than the one before. */
const BUCKETS_PER_DOUBLING = 4;

/** A wait matters to a percentile if it exceeds this fraction of it. */
const LATE_FRACTION = 0.1;

/** A message waits once until Redis has stored it, and once more until its recipient reads it. */
const WAITS_PER_MESSAGE = 2;

/** On a machine that keeps up, timers are about 1 ms late, and few of them later than this. */
const TIMER_LATE_MS = 5;

/** One short stall is no overload, even in a run with few timers. */
const TIMERS_LATE_MS_MIN = 250;

/** Counts the timers that have fired, and those that the machine has delayed by a tenth. */
export class TimerCounts {
  timers = 0;
  lateTimers = 0;
  /** The total lateness of the late ones. */
  timersLateMs = 0;

  add(lateMs: number, delayMs: number): void {
    this.timers += 1;
    if (lateMs <= Math.max(TIMER_LATE_MS, LATE_FRACTION * delayMs)) return;
    this.lateTimers += 1;
    this.timersLateMs += lateMs;
  }

  /** Removes the counts, and returns them as the fields of a `measured` event. */
  drain(): Pick<TimerCounts, "timers" | "lateTimers" | "timersLateMs"> {
    const { timers, lateTimers, timersLateMs } = this;
    this.timers = this.lateTimers = this.timersLateMs = 0;
    return { timers, lateTimers, timersLateMs };
  }

  /** Says how late the timers were, or returns `undefined` unless over a tenth of them were. */
  describeLateness(): string | undefined {
    const { timers, lateTimers, timersLateMs } = this;
    if (lateTimers <= LATE_FRACTION * timers || timersLateMs < TIMERS_LATE_MS_MIN) return undefined;
    return `${roughPercent(lateTimers / timers)} of the timers were late, by ${formatDuration(timersLateMs / lateTimers)} on average`;
  }
}

/** Counts waits in buckets of growing width. The first one ends at 1 ms, the precision of the clocks. */
export class WaitHistogram {
  readonly #counts: number[] = [];

  add(waitMs: number, count = 1): void {
    const bucket = bucketOf(waitMs);
    while (this.#counts.length <= bucket) this.#counts.push(0);
    this.#counts[bucket]! += count;
  }

  /** Removes the counts, and returns them for a `measured` event. */
  drain(): number[] {
    return this.#counts.splice(0);
  }

  /** Adds the counts that another histogram has drained. */
  merge(counts: readonly number[]): void {
    for (const [bucket, count] of counts.entries())
      this.#counts[bucket] = (this.#counts[bucket] ?? 0) + count;
  }

  /** Returns the fraction of the waits that lie in a later bucket than `waitMs`, or 0 if there are none. */
  fractionAbove(waitMs: number): number {
    const sumFrom = (bucket: number): number =>
      this.#counts.slice(bucket).reduce((sum, count) => sum + count, 0);
    return sumFrom(bucketOf(waitMs) + 1) / Math.max(1, sumFrom(0));
  }
}

/** The waits after the warm-up, beyond any latency and injected delay. */
export interface StreamWaits {
  readonly messages: WaitHistogram;
  /** The time from when a word was due until its publisher's process noticed that. */
  readonly publications: WaitHistogram;
}

/**
 * Says which percentile the waits can have moved by a tenth, or returns `undefined` if there is none.
 *
 * @param hopMs The mean of `--latency`, if that is given.
 */
export function describeLatePercentile(
  { messages, publications }: StreamWaits,
  { p50Ms, p99Ms, survivors }: Pick<DeliveryMeasurements, "p50Ms" | "p99Ms" | "survivors">,
  hopMs: number | undefined,
): string | undefined {
  if (p50Ms === null) return undefined;
  // A delivery is late if any message on its path was, so estimate the length of a typical path.
  const hops = hopMs ? Math.max(1, Math.min(p50Ms / hopMs, survivors - 1)) : 1;
  for (const { name, latencyMs, tail } of [
    { name: "median", latencyMs: p50Ms, tail: 0.5 },
    { name: "99th percentile", latencyMs: p99Ms, tail: 0.01 },
  ]) {
    if (latencyMs === null) continue;
    const lateMs = Math.max(1, LATE_FRACTION * latencyMs);
    const lateMessages = Math.min(1, WAITS_PER_MESSAGE * messages.fractionAbove(lateMs));
    const lateWords = publications.fractionAbove(lateMs);
    if (hops * lateMessages + lateWords <= tail) continue;
    const shares = [
      lateMessages > 0 && `${roughPercent(lateMessages)} of the messages`,
      lateWords > 0 && `${roughPercent(lateWords)} of the publications`,
    ];
    return `about ${shares.filter(Boolean).join(" and ")} were over ${formatDuration(lateMs)} late, enough to move the ${name}`;
  }
  return undefined;
}

function roughPercent(fraction: number): string {
  return percent(Number(fraction.toPrecision(2)));
}

function bucketOf(waitMs: number): number {
  return Math.ceil(BUCKETS_PER_DOUBLING * Math.log2(Math.max(1, waitMs)));
}
