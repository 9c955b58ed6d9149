/**
 * The schedule of a stream of words, and the measurement of their deliveries, which
 * docs/lab/streams.md defines. Real and simulated runs fill the same {@linkcode DeliveryTally}.
 *
 * @module
 */
import { formatDuration, formatThousands, pluralize } from "../format.ts";
import {
  type MeasuredRun,
  type Reading,
  samplePeriodMs,
  type TimelineSample,
} from "./measurements.ts";

/** The times at which words are published, one after another. */
export interface WordStream {
  readonly everyMs: number;
  /** Time from time zero until the first word. */
  readonly warmUpMs: number;
  /** Time from the last word until the end of the run. */
  readonly coolDownMs: number;
}

/** Returns the time at which a word is due, in milliseconds since time zero. */
export function publishAtMs({ everyMs, warmUpMs }: WordStream, word: number): number {
  return warmUpMs + word * everyMs;
}

/** Returns the time at which the run ends, in milliseconds since time zero. */
export function streamEndMs(stream: WordStream, wordCount: number): number {
  return publishAtMs(stream, wordCount - 1) + stream.coolDownMs;
}

/**
 * The result of a stream. A **delivery** is the first receipt of a word by a survivor that does not
 * publish it, and its latency counts from the time at which the word was due.
 */
export interface DeliveryMeasurements {
  /** Number of robots that do not crash for good. */
  readonly survivors: number;
  /** Number of deliveries if every survivor got every word. */
  readonly expected: number;
  /** Number of deliveries until the end of the run. */
  readonly count: number;
  /** `count` as a fraction of `expected`. */
  readonly delivered: number;
  /**
   * Whether gossip was still under way at the end. `delivered` is then only a lower bound, and the
   * costs are those so far.
   */
  readonly isCutOff: boolean;
  /** Present if an observer or a violation has ended the run before the end of the cool-down. */
  readonly hasEndedEarly?: true;
  /** Number of words without any delivery, such as those whose publisher stayed down. */
  readonly undeliveredWords: number;
  /** The median latency. A missing delivery is infinitely late, so this is null if half are missing. */
  readonly p50Ms: number | null;
  /** The 99th percentile of the latency, or null if more than 1% of the deliveries are missing. */
  readonly p99Ms: number | null;
  /** The other copies of words that survivors received, per delivery. Null without any delivery. */
  readonly duplicates: number | null;
  /** Bytes that survivors sent from the warm-up until gossip stopped, per delivery. Null without any. */
  readonly bytes: number | null;
  /** The ages at which 1%, 2% and so on of `expected` had happened, as far as they are known. */
  readonly coverageMs: readonly number[];
  /** The survivors' ticks and costs in the whole run, including the warm-up. */
  readonly totals: Reading;
}

/** The positions of the median and the 99th percentile in `coverageMs`. */
export const P50_INDEX = 49;
export const P99_INDEX = 98;

export interface DeliveryTallyOptions {
  readonly stream: WordStream;
  readonly wordCount: number;
  readonly robots: number;
  readonly crashes: { readonly survivors: number; survives(robot: number): boolean };
  /** The words that each robot publishes, by the robot's index. All publishers are survivors. */
  readonly shares: ReadonlyMap<number, readonly number[]>;
}

/** The work of the survivors in a stream. */
export interface StreamWork {
  /** Bytes sent from the end of the warm-up on. */
  readonly bytes: number;
  /** The survivors' timeline, in milliseconds since time zero. */
  readonly samples: readonly TimelineSample[];
  /** Whether gossip was still under way at the end. */
  readonly isCutOff: boolean;
  /**
   * The time of the last message apart from upkeep. The costs count until then or the last delivery, so
   * the cool-down does not affect them. It is 0 if the protocol promises convergence, and so may never stop.
   */
  readonly lastGossipMs: number;
  readonly totals: Reading;
}

/** The memory that a tally takes for each robot and word: one latency, and its copy for sorting. */
export const DELIVERY_BYTES = 16;

/** Marks the entry of a robot that publishes the word. */
const OWN_WORD = -1;

/** Records when each robot has first received each word. */
export class DeliveryTally {
  /** Number of deliveries if every survivor gets every word. */
  readonly expected: number;
  readonly #options: DeliveryTallyOptions;
  #endMs: number;
  /** One row for each word, which keeps the entries in use together. A missing one is infinite. */
  readonly #latenciesMs: Float64Array;
  /** Whether each word has had a delivery. */
  readonly #isDelivered: Uint8Array;
  #count = 0;
  /** Words that a robot has learned although that was no delivery, as after a restart, by millisecond. */
  readonly #repeats = new Map<number, number>();

  constructor(options: DeliveryTallyOptions) {
    const { stream, wordCount, robots, crashes, shares } = options;
    this.#options = options;
    this.#endMs = streamEndMs(stream, wordCount);
    this.#latenciesMs = new Float64Array(wordCount * robots).fill(Infinity);
    this.#isDelivered = new Uint8Array(wordCount);
    this.expected = wordCount * crashes.survivors;
    for (const [robot, words] of shares) {
      for (const word of words) this.#latenciesMs[word * robots + robot] = OWN_WORD;
      this.expected -= words.length;
    }
  }

  /** Number of deliveries so far. */
  get count(): number {
    return this.#count;
  }

  /** Number of words that have had no delivery so far. */
  get undeliveredWords(): number {
    return this.#isDelivered.filter((flag) => flag === 0).length;
  }

  /**
   * Records that a message has brought a robot a word that it lacked. Calls may come in any order.
   *
   * @param robot The robot's index. One that crashes for good, or has joined later, is ignored.
   * @param atMs Milliseconds since time zero. A time after the end of the run is ignored.
   */
  add(robot: number, word: number, atMs: number): void {
    const { stream, robots, crashes } = this.#options;
    if (atMs > this.#endMs || robot >= robots || !crashes.survives(robot)) return;
    const at = word * robots + robot;
    const earlierMs = this.#latenciesMs[at]!;
    if (earlierMs !== OWN_WORD) this.#isDelivered[word] = 1;
    if (earlierMs === Infinity) this.#count += 1;
    else {
      const repeatedAtMs = Math.floor(Math.max(atMs, publishAtMs(stream, word) + earlierMs));
      this.#repeats.set(repeatedAtMs, (this.#repeats.get(repeatedAtMs) ?? 0) + 1);
    }
    // The clocks of real robots agree only to about a millisecond.
    const latencyMs = Math.max(0, atMs - publishAtMs(stream, word));
    if (latencyMs < earlierMs) this.#latenciesMs[at] = latencyMs;
  }

  /** Ends the run earlier than planned, and forgets the deliveries after that time since time zero. */
  endAt(endMs: number): void {
    if (endMs >= this.#endMs) return;
    const { stream, robots } = this.#options;
    this.#endMs = endMs;
    this.#count = 0;
    this.#isDelivered.fill(0);
    this.#latenciesMs.forEach((latencyMs, at) => {
      if (latencyMs === OWN_WORD) return;
      const word = Math.floor(at / robots);
      if (publishAtMs(stream, word) + latencyMs > endMs) this.#latenciesMs[at] = Infinity;
      if (this.#latenciesMs[at] === Infinity) return;
      this.#count += 1;
      this.#isDelivered[word] = 1;
    });
  }

  /** Returns how far the words have spread. Unlike deliveries, this includes the robots' own words. */
  coverage(): Pick<MeasuredRun, "robotsEverComplete" | "delivered"> {
    const { robots, wordCount, crashes } = this.#options;
    const counts = new Int32Array(robots);
    this.#latenciesMs.forEach((ms, at) => (counts[at % robots]! += Number(ms !== Infinity)));
    return {
      robotsEverComplete: counts.filter((count) => count === wordCount).length,
      delivered: counts.reduce((sum, count) => sum + count, 0) / (crashes.survivors * wordCount),
    };
  }

  /**
   * Checks whether every delivery that is possible has happened.
   *
   * @param components The component of each survivor, if permanent crashes have split the graph. A word
   *   can then reach only the components that have it already.
   */
  isComplete(components?: { readonly labels: Int32Array }): boolean {
    if (this.#count === this.expected) return true;
    if (components === undefined) return false;
    const { robots, wordCount } = this.#options;
    return Array.from({ length: wordCount }).every((_, word) => {
      const hasWord = new Map<number, boolean>();
      return components.labels.every((component, robot) => {
        const has = this.#latenciesMs[word * robots + robot] !== Infinity;
        if (!hasWord.has(component)) hasWord.set(component, has);
        return component < 0 || hasWord.get(component) === has;
      });
    });
  }

  /** Computes the measurements. Times, duplicates and bytes have three decimals. */
  measure(work: StreamWork): DeliveryMeasurements {
    const { expected, count } = this;
    const { isCutOff } = work;
    const mayDeliverMore = isCutOff && count < expected;
    // A delivery that is still to come takes longer than the cool-down, so it can move a later percentile.
    const { stream, wordCount } = this.#options;
    const coolDownMs = this.#endMs - publishAtMs(stream, wordCount - 1);
    const knownMsMax = mayDeliverMore ? coolDownMs : Infinity;
    const sorted = this.#latenciesMs.toSorted();
    const first = sorted.lastIndexOf(OWN_WORD) + 1;
    const coverageMs: number[] = [];
    for (let percentile = 1; percentile <= 100; percentile++) {
      const rank = Math.ceil((percentile * expected) / 100);
      const ageMs = sorted[first + rank - 1]!;
      if (rank > 0 && rank <= count && ageMs <= knownMsMax) coverageMs.push(round(ageMs));
    }
    const costs = count === 0 ? undefined : this.#costsOf(work);
    return {
      survivors: this.#options.crashes.survivors,
      expected,
      count,
      delivered: count === expected ? 1 : count / expected,
      isCutOff,
      ...(this.#endMs < streamEndMs(stream, wordCount) && { hasEndedEarly: true }),
      undeliveredWords: this.undeliveredWords,
      p50Ms: coverageMs[P50_INDEX] ?? null,
      p99Ms: coverageMs[P99_INDEX] ?? null,
      duplicates: costs ? round(costs.duplicates / count) : null,
      bytes: costs ? round(costs.bytes / count) : null,
      coverageMs,
      totals: work.totals,
    };
  }

  #costsOf({ bytes, samples, lastGossipMs }: StreamWork): { bytes: number; duplicates: number } {
    const { stream, robots } = this.#options;
    const lastMs = this.#latenciesMs.reduce((latestMs, latencyMs, at) => {
      if (latencyMs === Infinity) return latestMs;
      return Math.max(latestMs, publishAtMs(stream, Math.floor(at / robots)) + latencyMs);
    }, lastGossipMs);
    // After an early end, real robots still gossip and publish for a moment.
    const untilMs = Math.min(lastMs, this.#endMs);
    const costs = { bytes, duplicates: 0 };
    for (const sample of samples) {
      if (sample.atMs - samplePeriodMs(sample.atMs) >= untilMs) costs.bytes -= sample.bytes;
      else costs.duplicates += sample.redundantWords;
    }
    for (const [atMs, repeats] of this.#repeats) if (atMs <= untilMs) costs.duplicates += repeats;
    return costs;
  }
}

/** Events count time in tenths of a millisecond, so that a day fits in 32 bits. */
const RECEIPT_UNITS_PER_MS = 10;

/** Encodes the arguments of {@linkcode DeliveryTally.add} for a `measured` event. */
export function encodeReceipt(robot: number, word: number, atMs: number): number[] {
  return [robot, word, Math.floor(atMs * RECEIPT_UNITS_PER_MS)];
}

/** Decodes the `receipts` of a `measured` event. */
export function* decodeReceipts(
  numbers: readonly number[],
): Generator<[robot: number, word: number, atMs: number]> {
  for (let i = 0; i + 2 < numbers.length; i += 3)
    yield [numbers[i]!, numbers[i + 1]!, numbers[i + 2]! / RECEIPT_UNITS_PER_MS];
}

/** Describes the schedule of a stream in one phrase. */
export function describeStream(stream: WordStream, wordCount: number): string {
  const warmUp = stream.warmUpMs > 0 ? `, warm-up ${formatDuration(stream.warmUpMs)}` : "";
  return `${pluralize(wordCount, "word")}, one every ${formatDuration(stream.everyMs)}${warmUp}, cool-down ${formatDuration(stream.coolDownMs)}`;
}

/** Returns the reason for the ending of a stream that has run to its end. */
export function describeStreamEnd({ coolDownMs }: WordStream): string {
  return `measured until ${formatDuration(coolDownMs)} after the last word`;
}

/** Returns the labels and the texts with which summaries and reports show the deliveries. */
export function describeDeliveries(
  deliveries: Omit<DeliveryMeasurements, "coverageMs" | "totals">,
): [label: string, text: string][] {
  const { expected, count, p50Ms, p99Ms, duplicates, bytes } = deliveries;
  const { isCutOff, hasEndedEarly } = deliveries;
  // After an early end, the youngest words have had too little time to tell any higher latency.
  const late = !isCutOff ? "not reached" : hasEndedEarly ? "unknown" : "not reached by the end";
  const [median, p99] = [p50Ms, p99Ms].map((ms) => (ms === null ? late : formatLatency(ms)));
  const rows: [string, string][] = [
    [
      "delivered",
      `${formatDelivered(deliveries)} (${formatThousands(count)} of ${formatThousands(expected)})`,
    ],
    ["latency", `median ${median}, 99th percentile ${p99}`],
  ];
  if (duplicates !== null && bytes !== null) {
    const cost = `${duplicates.toFixed(2)} duplicates and ${formatThousands(Math.round(bytes))} bytes per delivery`;
    rows.push(["cost", isCutOff ? `${cost} so far` : cost]);
  }
  return rows;
}

/** Formats the delivered fraction so that only all deliveries are `100%`, and marks a lower bound. */
export function formatDelivered({
  delivered,
  isCutOff,
}: Pick<DeliveryMeasurements, "delivered" | "isCutOff">): string {
  const percentage =
    delivered > 0.9999
      ? Math.floor(1e7 * delivered) / 1e5
      : Number((100 * delivered).toPrecision(4));
  return `${isCutOff && delivered < 1 ? "at least " : ""}${percentage}%`;
}

/** Formats a latency, with a fraction if it is below 10 ms. */
export function formatLatency(latencyMs: number): string {
  return latencyMs < 10 ? `${Number(latencyMs.toPrecision(2))} ms` : formatDuration(latencyMs);
}

function round(value: number): number {
  return Math.round(1000 * value) / 1000;
}
