/**
 * Types shared by the benchmarks. Each result is paired with a baseline measured in the same run.
 *
 * @module
 */

export interface BenchContext {
  /** URL of the Redis server that was started for the benchmarks. */
  readonly redisUrl: string;
  /** One line with the date, the CPU and the software versions. */
  readonly machine: string;
  /**
   * Whether to run as a smoke test, with fewer and shorter measurements. Results in this mode are
   * unreliable.
   */
  readonly quick: boolean;
  /** Reports which step of the benchmark is running. */
  readonly progress: (step: string) => void;
}

export interface Benchmark {
  /** Either `NAME` or `GROUP:PART`. On the command line, a group selects all of its parts. */
  readonly name: string;
  /** One-line description for `--help`. */
  readonly description: string;
  run(context: BenchContext): Promise<Row[]>;
}

export interface Target {
  readonly direction: "at least" | "at most";
  readonly limit: number;
}

export interface Row {
  readonly label: string;
  readonly ours: string;
  /** Baseline result with its unit, or an empty string if there is none. */
  readonly baseline: string;
  /**
   * The number that is checked against the performance target. Usually the ratio of hearsay's
   * result to the baseline.
   */
  readonly value: number;
  /** Unit of `value`, where "x" denotes a ratio. @default "x" */
  readonly unit?:
    | "x"
    | "%"
    | "GB"
    | "kB"
    | "bytes"
    | "s"
    | "ms"
    | "round trips"
    | "M/s"
    | "seeds/min"
    | "thousand/s"
    | "frames/s";
  /** Minimum and maximum of `value` across the measurement rounds. */
  readonly range?: readonly [number, number];
  /** Performance target that `value` must meet. Omitted for results that are only informational. */
  readonly target?: Target;
  /**
   * Whether bench/README.md lists this row. If a benchmark marks none, its first row with a target
   * is listed. Missed targets are always listed.
   */
  readonly isHeadline?: boolean;
  /** Reason why the result cannot be measured on this machine. */
  readonly skipReason?: string;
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
