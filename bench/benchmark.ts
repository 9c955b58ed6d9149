/**
 * Types shared by the benchmarks. Each result is paired with a baseline measured in the same run.
 *
 * @module
 */

export interface BenchContext {
  /** URL of the Redis server that was started for the benchmarks. */
  readonly redisUrl: string;
  /** PID of the Redis server, for measuring its CPU usage. */
  readonly redisPid: number;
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
}

/** Returns whether a benchmark result meets its target, or `undefined` if it has no target. */
export function meetsTarget({ value, target }: Row): boolean | undefined {
  if (target === undefined) return undefined;
  return target.direction === "at least" ? value >= target.limit : value <= target.limit;
}

export function atLeast(limit: number): Target {
  return { direction: "at least", limit };
}

export function atMost(limit: number): Target {
  return { direction: "at most", limit };
}
