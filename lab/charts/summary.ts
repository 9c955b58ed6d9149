/**
 * The summary of an experiment, which its table, its page and `hearsay experiment --json` show.
 *
 * @module
 */
import { COST_NAMES, type CostName, COSTS } from "../../lib/gossip/measurements.ts";
import type { RunMode } from "../../robots/settings.ts";

/**
 * The measurements of a run, by their column in the CSV file. Those with `isAtTarget` are read when
 * the run reaches its target coverage, so a run that does not converge has none of them.
 */
export const MEASURES = {
  rounds: { label: "rounds", isAtTarget: true },
  time_ms: { label: "time (ms)", isAtTarget: true },
  ...(Object.fromEntries(
    COST_NAMES.map((name) => [
      costColumn(name),
      { label: `${COSTS[name].label} per robot`, isAtTarget: true },
    ]),
  ) as Record<SnakeCase<CostName>, { label: string; isAtTarget: boolean }>),
  traffic: { label: "traffic (messages with words, per robot)", isAtTarget: false },
  residue: { label: "residue (fraction of robots that never had the secret)", isAtTarget: false },
  p50_rounds: { label: "rounds to 50% coverage", isAtTarget: false },
  p90_rounds: { label: "rounds to 90% coverage", isAtTarget: false },
  p99_rounds: { label: "rounds to 99% coverage", isAtTarget: false },
  p50_time_ms: { label: "time (ms) to 50% coverage", isAtTarget: false },
  p90_time_ms: { label: "time (ms) to 90% coverage", isAtTarget: false },
  p99_time_ms: { label: "time (ms) to 99% coverage", isAtTarget: false },
} as const;

export type MeasureName = keyof typeof MEASURES;

type SnakeCase<Name> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? "" : "_"}${Lowercase<First>}${SnakeCase<Rest>}`
  : "";

/** Whether a run reached the experiment's target coverage, or else why not. A win does not count. */
export type RowStatus = "converged" | "died-out" | "timed-out" | "failed";

/** An option, or a parameter of a protocol or topology, that has several values. */
export interface Factor {
  /** The option without dashes, such as `kill-every`, or the parameter, such as `k`. */
  readonly name: string;
  /** The values as the user would type them, in the order given. */
  readonly levels: readonly string[];
  /** The same values as numbers, if all are numeric. Durations are in milliseconds. */
  readonly numbers?: readonly number[];
}

/** The mean of a measurement over the runs that have it. */
export interface MeanEstimate {
  readonly runs: number;
  readonly mean: number;
  /** Half the width of the 95% confidence interval (Student's t), or null for a single run. */
  readonly margin: number | null;
}

/** The finished runs of one combination, either simulated or real. There is at least one. */
export interface CombinationSummary {
  /** The level of each factor, by the factor's name. */
  readonly levels: Readonly<Record<string, string>>;
  readonly mode: RunMode;
  readonly runs: number;
  readonly statuses: Readonly<Record<RowStatus, number>>;
  /** Number of real runs in which the machine could not keep up. The means include them. */
  readonly runsOverloaded: number;
  /** A measurement that no run has is absent. */
  readonly estimates: Partial<Record<MeasureName, MeanEstimate>>;
  /** The values that theory predicts. Only simulated combinations that meet its assumptions have any. */
  readonly predictions: Partial<Record<MeasureName, number>>;
  /**
   * The highest coverage reached so far, as a fraction, averaged over all runs that did not fail.
   * It has up to 101 points in chronological order, and is 0 before the first.
   */
  readonly coverage: readonly (readonly [timeMs: number, fraction: number])[];
}

export interface ExperimentSummary {
  /** The command that repeats the experiment. */
  readonly command: string;
  /** The settings that all combinations share, such as `1,000 robots` and `topology grid`. */
  readonly settings: readonly string[];
  /** The fraction of the robots that must have the secret at once: 0.5, 0.9, 0.99 or 1. */
  readonly targetCoverage: number;
  /** The measurement that the user chose. */
  readonly measure: MeasureName;
  /** In the order of the command line. It is empty if nothing varies. */
  readonly factors: readonly Factor[];
  /** An interrupted experiment lacks some combinations, and its warnings say so. */
  readonly combinations: readonly CombinationSummary[];
  /** Sentences on runs that are missing, did not converge, failed or were overloaded. */
  readonly warnings: readonly string[];
  /** Sentences on the source of the predictions, or on the settings for which there would be some. */
  readonly theoryNotes: readonly string[];
}

/** Returns a cost's column in the CSV file, such as `bytes_per_robot` for `bytesPerRobot`. */
export function costColumn(name: CostName): SnakeCase<CostName> {
  return name.replaceAll(/[A-Z]/g, "_$&").toLowerCase() as SnakeCase<CostName>;
}

/** Describes a measurement for an axis or a heading: `rounds to 99% coverage`. */
export function describeMeasure(name: MeasureName, targetCoverage: number): string {
  const { label, isAtTarget } = MEASURES[name];
  if (!isAtTarget) return label;
  return `${label} to ${targetCoverage === 1 ? "converge" : `${100 * targetCoverage}% coverage`}`;
}

/** Formats an estimate with three or more significant digits, and the same decimals: `9.42 ± 0.31`. */
export function formatEstimate({ mean, margin }: MeanEstimate): string {
  const decimals = mean === 0 ? 0 : Math.max(0, 2 - Math.floor(Math.log10(mean)));
  const digits = { minimumFractionDigits: decimals, maximumFractionDigits: decimals };
  return (margin === null ? [mean] : [mean, margin])
    .map((value) => value.toLocaleString("en-US", digits))
    .join(" ± ");
}
