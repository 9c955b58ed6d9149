/**
 * Types shared by the benchmarks. Each result is paired with a baseline measured in the same run.
 *
 * @module
 */
import type { FoundRedis } from "../redis/server/find.ts";

export interface BenchContext {
  /** URL of the Redis server that was started for the benchmarks. */
  readonly redisUrl: string;
  /** The version and the executable of that server, for a benchmark that starts more of them. */
  readonly redisServer: Pick<FoundRedis, "info" | "binary">;
  /** The Redis Clusters to measure instead of the recorded ones. */
  readonly clusters: ClusterSelection;
  /**
   * Whether to run as a smoke test, with fewer and shorter measurements. Results in this mode are
   * unreliable.
   */
  readonly quick: boolean;
  /** Reports which step of the benchmark is running. */
  readonly progress: (step: string) => void;
}

/** The values of `--masters` and `--node-timeout`. A property is absent if its option is. */
export interface ClusterSelection {
  readonly masters?: readonly number[];
  readonly timeoutsMs?: readonly number[];
}

export interface Benchmark {
  /** Either `NAME` or `GROUP:PART`. On the command line, a group selects all of its parts. */
  readonly name: string;
  /** Description for `--help`, at most 56 characters long. */
  readonly description: string;
  /**
   * Number of leading rows that are headline results. `npm run bench` without arguments runs the
   * benchmarks that have any. @default 0
   */
  readonly headlineRowCount?: number;
  run(context: BenchContext): Promise<Measurement>;
}

export interface Measurement {
  readonly rows: readonly Row[];
  /** Charts and data by file name, which are saved in docs/results/. */
  readonly files?: Readonly<Record<string, string>>;
}

export interface Target {
  readonly direction: "at least" | "at most";
  readonly limit: number;
}

/** One result. Only a ratio or a count can have a target, since neither assumes a machine speed. */
export type Row = RatioRow | CountRow | AbsoluteRow;

interface RowFields {
  /** Description of the measurement, including its size. */
  readonly label: string;
  /** Hearsay's result with its unit. */
  readonly ours: string;
  readonly value: number;
  /** Minimum and maximum of `value` across the measurement rounds. */
  readonly range?: readonly [number, number];
  /** Reason why the result cannot be measured on this machine. */
  readonly skipReason?: string;
}

/** A comparison with a real alternative or a physical floor. `value` is the ratio of the two. */
interface RatioRow extends RowFields {
  /** The baseline's result and name. It must come from the same run, never from a constant. */
  readonly baseline: string;
  readonly unit?: never;
  readonly target?: Target;
}

/** A number of events, such as round trips, that is the same on every machine. */
interface CountRow extends RowFields {
  /** The competitor's count, for comparison only. */
  readonly baseline?: string;
  readonly unit: "count";
  readonly target?: Target;
}

/** A time or a load, which is reported for information only. */
export interface AbsoluteRow extends RowFields {
  readonly baseline?: never;
  readonly unit: "s" | "ms" | "%";
  readonly target?: never;
}

/** Returns whether a result meets its target, or `undefined` if it has none or was skipped. */
export function meetsTarget({ value, target, skipReason }: Row): boolean | undefined {
  if (target === undefined || skipReason !== undefined) return undefined;
  return target.direction === "at least" ? value >= target.limit : value <= target.limit;
}

export function atLeast(limit: number): Target {
  return { direction: "at least", limit };
}

export function atMost(limit: number): Target {
  return { direction: "at most", limit };
}
