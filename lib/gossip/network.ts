/**
 * The network between the robots: the latency of a message, and the bandwidth of each robot's upload.
 * Unlike a fault, it stays the same for the whole run. Real and simulated robots share this code.
 *
 * ```text
 * send ─► the sender's upload queue ─► transmission ─► latency ─► the recipient
 * ```
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import {
  durationArgument,
  formatThousands,
  parseDuration,
  pluralize,
  quoteNumber,
} from "../format.ts";
import { KeyedRandom } from "../random.ts";
import { rangeName } from "../robot_list.ts";
import type { Graph } from "./topology.ts";

/** The latency of simulated robots without `--latency`. */
export const DEFAULT_LATENCY: LatencyRange = { minMs: 1, maxMs: 10 };

/**
 * The default with `--synchronous`. With unequal latencies, a robot could pass on a word in the round
 * in which it has learned it.
 */
export const SYNCHRONOUS_LATENCY: LatencyRange = { minMs: 1, maxMs: 1 };

/** The largest one-way latency. A default time limit allows at most about 70 such hops. */
export const LATENCY_MS_MAX = 60_000;

/** The limits of `--bandwidth` in Mbit/s: 100 bit/s and 1 Tbit/s. */
export const BANDWIDTH_RANGE = [0.0001, 1_000_000] as const;

/** Enough blocks to give one percent of the robots another bandwidth. */
export const BANDWIDTHS_MAX = 100;

/** The value of `--latency` that takes each link's latency from the edge list. */
export const FROM_EDGES = "edges";

/** Estimates from this many latencies are within about one percent. */
const LATENCY_SAMPLES_MAX = 100;

/** Every cloud has fewer regions. A matrix is stored in the configuration and in replay files. */
export const REGIONS_MAX = 64;

/** The capacity of an upload queue in messages, which is Linux's default `txqueuelen`. */
export const UPLOAD_MESSAGES_MAX = 1000;

/**
 * The capacity of an upload queue in encoded bytes: room to send a word of 64 KiB to 250 neighbors.
 * It bounds memory, so a declared size does not count.
 */
export const UPLOAD_BYTES_MAX: number = 16 * 1024 * 1024;

/** The largest size that a message can declare. It takes 8 s at 1 Gbit/s. */
const SIZE_BYTES_MAX = 1_000_000_000;

/**
 * The longest transmission of a declared size. A default time limit allows only two of them, and a full
 * queue of them still fits in the 32 bits of a timer.
 */
const TRANSMISSION_MINUTES_MAX = 30;

/**
 * A run may end while some message is being transmitted. Only one that needs longer than this to
 * leave its sender counts as a backlog.
 */
const BACKLOG_MS_MIN = 1000;

/** The reasons for which a message never leaves its sender. */
export const UPLOAD_FULL = "the upload queue was full";
export const SENDER_CRASHED = "the sender crashed before it had left the upload queue";

/** The description of a real run without `--latency`. */
const REDIS_LATENCY = "the latency of Redis";

/** The bounds from which each link draws its latency once. All links are equal if the bounds are. */
export interface LatencyRange {
  readonly minMs: number;
  readonly maxMs: number;
}

/** The one-way latencies between regions. */
export interface LatencyMatrix {
  /** The path from which the matrix was read, for printed commands. */
  readonly file: string;
  readonly regions: readonly string[];
  /** `rowsMs[a][b]` is the latency from region a to region b. */
  readonly rowsMs: readonly (readonly number[])[];
}

/** A summary of the latencies in an edge list. They are too many to poll, and stay with the graph. */
export interface EdgeLatency extends LatencyRange {
  /** The latencies at evenly spaced ranks, for estimates. */
  readonly sampleMs: readonly number[];
}

export type Latency = LatencyRange | LatencyMatrix | EdgeLatency;

/** The Mbit/s of every robot, or those of equal blocks of robots. */
export type Bandwidth = number | readonly number[];

/** The values of `--latency` and `--bandwidth`. */
export interface NetworkSettings {
  /** @default none for real robots; `hearsay sim` sets {@linkcode DEFAULT_LATENCY} */
  readonly latency?: Latency | undefined;
  /** The bandwidth of each robot's upload. @default unlimited */
  readonly mbitPerSec?: Bandwidth | undefined;
}

/** The signs that the survivors had more to send than their bandwidth allowed. */
export interface UploadCounts {
  /** Messages that were dropped because an upload queue was full. */
  readonly dropped: number;
  /** Messages that were still queued when the run ended; see {@linkcode BACKLOG_MS_MIN}. */
  readonly backlog: number;
  /** Robots that sent more during a stream than they could transmit in that time. */
  readonly saturated: number;
}

/** A message in an upload queue. */
export interface Upload<Message = unknown> {
  readonly message: Message;
  /** The encoded size. */
  readonly bytes: number;
  readonly sentAtMs: number;
  /** The time at which its last byte has been transmitted. */
  readonly leavesAtMs: number;
  /** Whether this is the message with which its sender became {@linkcode UploadCounts.saturated}. */
  readonly saturates: boolean;
}

interface UploadQueue<Message> {
  readonly uploads: Upload<Message>[];
  bytes: number;
  /** The time needed to transmit everything that was sent during the stream. */
  streamLoadMs: number;
}

/**
 * The upload queues of any number of robots. Each transmits one message at a time, in order.
 *
 * @example
 * ```ts
 * import { UploadQueues } from "./network.ts";
 * const queues = new UploadQueues<string>(8);
 * console.log(queues.add(0, "first", 1000, 0)?.leavesAtMs); // 1
 * console.log(queues.add(0, "second", 1000, 0)?.leavesAtMs); // 2
 * ```
 */
export class UploadQueues<Message> {
  readonly #mbitPerSec: Bandwidth;
  readonly #robots: number;
  readonly #streamStartMs: number;
  readonly #streamMs: number;
  readonly #queues = new Map<number, UploadQueue<Message>>();

  /** Times are in milliseconds since time zero, and robots are zero-based indexes. */
  constructor(
    mbitPerSec: Bandwidth,
    stream?: { readonly warmUpMs: number; readonly everyMs: number },
    wordCount = 0,
    robots = 1,
  ) {
    this.#mbitPerSec = mbitPerSec;
    this.#robots = robots;
    this.#streamStartMs = stream?.warmUpMs ?? 0;
    this.#streamMs = (stream?.everyMs ?? 0) * wordCount;
  }

  /**
   * Queues a message, or returns `undefined` if the robot's queue is full.
   *
   * @param bytes The encoded size, which takes room in the queue.
   * @param sizeBytes The declared size, which determines the transmission time.
   */
  add(
    robot: number,
    message: Message,
    bytes: number,
    nowMs: number,
    sizeBytes: number = bytes,
  ): Upload<Message> | undefined {
    let queue = this.#queues.get(robot);
    if (queue === undefined)
      this.#queues.set(robot, (queue = { uploads: [], bytes: 0, streamLoadMs: 0 }));
    const { uploads, streamLoadMs } = queue;
    while (uploads.length > 0 && uploads[0]!.leavesAtMs <= nowMs)
      queue.bytes -= uploads.shift()!.bytes;
    if (uploads.length === UPLOAD_MESSAGES_MAX || queue.bytes + bytes > UPLOAD_BYTES_MAX)
      return undefined;
    const durationMs = transmissionMs(
      sizeBytes,
      bandwidthOf(this.#mbitPerSec, robot, this.#robots),
    );
    if (nowMs >= this.#streamStartMs && nowMs < this.#streamStartMs + this.#streamMs)
      queue.streamLoadMs += durationMs;
    const upload = {
      message,
      bytes,
      sentAtMs: nowMs,
      leavesAtMs: (uploads.at(-1)?.leavesAtMs ?? nowMs) + durationMs,
      saturates: streamLoadMs <= this.#streamMs && queue.streamLoadMs > this.#streamMs,
    };
    uploads.push(upload);
    queue.bytes += bytes;
    return upload;
  }

  /** Empties the queue of a robot that crashes, and returns the messages that had not left. */
  discard(robot: number, nowMs: number): Upload<Message>[] {
    const queue = this.#queues.get(robot);
    if (queue === undefined) return [];
    queue.bytes = 0;
    return queue.uploads.splice(0).filter(({ leavesAtMs }) => leavesAtMs > nowMs);
  }

  /** Counts the {@linkcode UploadCounts.backlog} of the robots that are measured. */
  backlog(nowMs: number, isMeasured: (robot: number) => boolean): number {
    let count = 0;
    for (const [robot, { uploads }] of this.#queues) {
      if (!isMeasured(robot)) continue;
      for (const { sentAtMs, leavesAtMs } of uploads)
        if (leavesAtMs > nowMs && leavesAtMs - sentAtMs > BACKLOG_MS_MIN) count += 1;
    }
    return count;
  }
}

/** Returns a robot's Mbit/s. One without a number, whose index is -1, has those of r1. */
export function bandwidthOf(
  all: Bandwidth | undefined,
  robot: number,
  robots: number,
): number | undefined {
  return typeof all === "object" ? all[regionOf(Math.max(0, robot), robots, all.length)] : all;
}

/** Returns the time that an upload needs for a number of bytes, which is 0 without a limit. */
export function transmissionMs(bytes: number, mbitPerSec = Infinity): number {
  return (8 * bytes) / (1000 * mbitPerSec);
}

/** @throws Error if a message cannot declare this size at the given bandwidth. */
export function checkDeclaredSize(sizeBytes: number, mbitPerSec: number | undefined): void {
  if (!Number.isInteger(sizeBytes) || sizeBytes < 0 || sizeBytes > SIZE_BYTES_MAX)
    throw new Error(
      `sizeBytes must be an integer from 0 to ${formatThousands(SIZE_BYTES_MAX)}, got ${quoteNumber(sizeBytes)}`,
    );
  if (transmissionMs(sizeBytes, mbitPerSec) > TRANSMISSION_MINUTES_MAX * 60_000)
    throw new Error(
      `a message with sizeBytes ${formatThousands(sizeBytes)} takes over ${TRANSMISSION_MINUTES_MAX} minutes to transmit at ${bandwidthArgument(mbitPerSec!)}; declare a smaller size, or raise the bandwidth`,
    );
}

/** Returns the one-way latency in milliseconds between two robots, given their zero-based indexes. */
export type LinkLatency = (from: number, to: number) => number;

/**
 * Returns the latencies of a run's links. With a range, each pair of robots has a uniformly distributed
 * latency, the same in both directions. It is computed from the seed and the pair, so nothing is
 * stored, and the simulator and every real process agree on it.
 *
 * @param robots Number of robots that the run starts with.
 * @param graph The run's graph, which has the latencies of an edge list.
 * @example
 * ```ts
 * import { linkLatency } from "./network.ts";
 * const latencyMs = linkLatency({ minMs: 20, maxMs: 80 }, "7", 10);
 * console.log(latencyMs(2, 5) === latencyMs(5, 2)); // true
 * ```
 */
export function linkLatency(
  latency: Latency,
  seed: string,
  robots: number,
  graph?: Graph,
): LinkLatency {
  if ("sampleMs" in latency) return (from, to) => graph!.latencyMs(from, to);
  if ("rowsMs" in latency) {
    const { rowsMs } = latency;
    const { length } = latency.regions;
    return (from, to) => rowsMs[regionOf(from, robots, length)]![regionOf(to, robots, length)]!;
  }
  const { minMs, maxMs } = latency;
  if (minMs === maxMs) return () => minMs;
  const draws = new KeyedRandom(`${seed}:links`);
  return (from, to) => {
    // This is `Math.min`, without a branch that the CPU cannot predict.
    const lower = from + ((to - from) & ((to - from) >> 31));
    draws.select(lower, from + to - lower);
    return minMs + draws.next() * (maxMs - minMs);
  };
}

export function summarizeLatencies(latenciesMs: readonly number[]): EdgeLatency {
  const sorted = Float64Array.from(latenciesMs).sort();
  const length = Math.min(sorted.length, LATENCY_SAMPLES_MAX);
  const sampleMs = Array.from(
    { length },
    (_, i) => sorted[Math.floor(((i + 0.5) * sorted.length) / length)]!,
  );
  return { minMs: sorted[0]!, maxMs: sorted.at(-1)!, sampleMs };
}

/** Checks whether a robot's number puts it in a block with its own latencies or bandwidth. */
export function hasRegions({ latency, mbitPerSec }: NetworkSettings = {}): boolean {
  return (latency !== undefined && "regions" in latency) || typeof mbitPerSec === "object";
}

/** Returns the smallest and the largest latency that a message can have. */
export function latencyRangeOf(latency: Latency = { minMs: 0, maxMs: 0 }): LatencyRange {
  if ("minMs" in latency) return latency;
  const all = latency.rowsMs.flat();
  return { minMs: Math.min(...all), maxMs: Math.max(...all) };
}

/** Returns the mean latency between two random robots, if the regions are equally large. */
export function meanLatencyMs(latency: Latency): number {
  const all =
    "rowsMs" in latency
      ? latency.rowsMs.flat()
      : "sampleMs" in latency
        ? latency.sampleMs
        : [latency.minMs, latency.maxMs];
  return all.reduce((sum, ms) => sum + ms) / all.length;
}

/** Returns the longest time from sending `bytes` to their arrival, if the upload queue is empty. */
export function hopMsMax(network: NetworkSettings | undefined, bytes: number): number {
  const queuedBytes = Math.min(bytes, UPLOAD_BYTES_MAX);
  const slowest = Math.min(...[network?.mbitPerSec ?? []].flat());
  return latencyRangeOf(network?.latency).maxMs + transmissionMs(queuedBytes, slowest);
}

/**
 * Parses `50ms` or `20ms..80ms`. Returns `undefined` for any other text, which may name a file.
 *
 * @throws InvalidValueError if the text has numbers without a unit, or a latency is out of range.
 */
export function parseLatencyRange(text: string): LatencyRange | undefined {
  const parts = text.split("..");
  if (parts.length > 2 || parts.some((part) => parseDuration(part, "ms") === undefined))
    return undefined;
  const boundsMs = parts.map((part) => parseDuration(part));
  if (boundsMs.includes(undefined))
    throw new InvalidValueError("each number needs a unit, as in 50ms or 20ms..80ms");
  const [minMs, maxMs = minMs] = boundsMs as [number, number?];
  if (minMs > maxMs) throw new InvalidValueError("a range starts with the lower latency");
  if (maxMs > LATENCY_MS_MAX)
    throw new InvalidValueError(`a latency must be at most ${durationArgument(LATENCY_MS_MAX)}`);
  return { minMs, maxMs };
}

/** Formats a latency as it is typed on the command line. */
export function latencyArgument(latency: Latency): string {
  if ("file" in latency) return latency.file;
  if ("sampleMs" in latency) return FROM_EDGES;
  return [...new Set([latency.minMs, latency.maxMs])].map(durationArgument).join("..");
}

/** Parses `500kbit`, `20Mbit` or `1Gbit`, the spelling of Linux's `tc`, into Mbit/s. */
export function parseBandwidth(text: string): number | undefined {
  const [, amount = "", prefix = ""] = /^(.*?)([kmg]?)bit$/i.exec(text.trim()) ?? [];
  if (!NUMBER.test(amount)) return undefined;
  const power = ["", "k", "m", "g"].indexOf(prefix.toLowerCase()) - 2;
  return Number((Number(amount) * 1000 ** power).toPrecision(15));
}

/** Parses `1Gbit+50Mbit`, in which a plus after `e` is an exponent's. A malformed block is NaN. */
export function parseBandwidths(text: string): number[] {
  return text.split(/(?<![eE])\+/).map((block) => parseBandwidth(block) ?? NaN);
}

/** Checks that a value is a {@linkcode Bandwidth} within the limits. */
export function isBandwidth(value: unknown): value is Bandwidth {
  const [min, max] = BANDWIDTH_RANGE;
  const all = [value].flat();
  const isValid = (each: unknown): boolean =>
    typeof each === "number" && each >= min && each <= max;
  return all.length > 0 && all.length <= BANDWIDTHS_MAX && all.every(isValid);
}

/** Formats a bandwidth as it is typed on the command line: `20Mbit` or `1Gbit+50Mbit`. */
export function bandwidthArgument(mbitPerSec: Bandwidth): string {
  if (typeof mbitPerSec === "object") return mbitPerSec.map(bandwidthArgument).join("+");
  const power = mbitPerSec < 1 ? -1 : mbitPerSec < 1000 ? 0 : 1;
  return `${Number((mbitPerSec / 1000 ** power).toPrecision(15))}${"kMG"[power + 1]}bit`;
}

/**
 * Returns a summary's phrases for the latency and the bandwidth.
 *
 * @param defaultLatency The phrase for a run without `--latency`.
 */
export function describeNetwork(
  { latency, mbitPerSec }: NetworkSettings = {},
  robots: number,
  defaultLatency: string = REDIS_LATENCY,
): string[] {
  return [
    latency ? describeLatency(latency, robots) : defaultLatency,
    mbitPerSec
      ? describeBandwidth([mbitPerSec].flat().slice(0, robots), robots)
      : "unlimited bandwidth",
  ];
}

/** Describes the bounds of a latency: `latency 20 to 80 ms`. */
export function describeRange({ minMs, maxMs }: LatencyRange): string {
  return `latency ${[...new Set([minMs, maxMs])].map((ms) => formatThousands(ms, 3)).join(" to ")} ms`;
}

/** Says how the robots exceeded their bandwidth, or returns `undefined` if they did not. */
export function describeCongestion(counts: UploadCounts | undefined): string | undefined {
  const { dropped = 0, backlog = 0, saturated = 0 } = counts ?? {};
  const symptoms = [
    saturated > 0 &&
      `${pluralize(saturated, "robot")} could not upload as fast as the stream required`,
    dropped > 0 && `full upload queues dropped ${pluralize(dropped, "message")}`,
    backlog > 0 && `the queues still held ${pluralize(backlog, "message")} at the end`,
  ].filter(Boolean);
  return symptoms.length > 0 ? `the bandwidth was exceeded: ${symptoms.join(", and ")}` : undefined;
}

const NUMBER = /^(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;

/** Describes blocks of robots: `upload of 1 Gbit/s for r1-r6 and 50 Mbit/s for r7-r8`. */
function describeBandwidth(blocks: readonly number[], robots: number): string {
  const rates = blocks.map((each) => bandwidthArgument(each).replace(/.bit/, " $&/s"));
  const starts = [...rates.keys()].filter((block) => rates[block] !== rates[block - 1]);
  if (starts.length === 1) return `${rates[0]} upload per robot`;
  const before = (block = rates.length): number => Math.ceil((block * robots) / rates.length);
  const phrases = starts.map(
    (block, i) => `${rates[block]} for ${rangeName(before(block) + 1, before(starts[i + 1]))}`,
  );
  return `upload of ${phrases.join(" and ")}`;
}

/** Describes a latency: `latency 20 to 80 ms per link`. */
function describeLatency(latency: Latency, robots: number): string {
  if ("sampleMs" in latency) return `${describeRange(latency)} from the edge list`;
  if ("minMs" in latency)
    return describeRange(latency) + (latency.minMs < latency.maxMs ? " per link" : "");
  const { length } = latency.regions;
  const rowsMs = latency.rowsMs.slice(0, robots).map((row) => row.slice(0, robots));
  const part = robots < length ? `the first ${robots} of ` : "";
  return `${describeRange(latencyRangeOf({ ...latency, rowsMs }))} in ${part}${pluralize(length, "region")}`;
}

/**
 * Spreads the robots over the regions in contiguous blocks, whose sizes differ by at most one. Too
 * few robots use only the first regions, and those that join later go to each region in turn.
 */
export function regionOf(robot: number, robots: number, regions: number): number {
  return robot >= robots || robots < regions
    ? robot % regions
    : Math.floor((robot * regions) / robots);
}
