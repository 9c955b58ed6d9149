/**
 * The numbers that a protocol's observer has returned, which docs/lab/writing_protocols.md
 * describes.
 *
 * @module
 */
import { formatThousands, pluralize } from "../format.ts";
import type { AimedFaultRecord } from "./aimed_faults.ts";
import type { CumulativeStep } from "./distribution.ts";
import type { Reading } from "./measurements.ts";

/** Finite numbers by name. A name that has no value in a round is absent. */
export type ObservedValues = Readonly<Record<string, number>>;

/** One row of a curve. */
export interface ObservedRound {
  /** Number of gossip intervals since time zero. */
  readonly round: number;
  readonly timeMs: number;
  /** Number of reports that the observer saw. */
  readonly robotsUp: number;
  /** Number of real robots whose report did not arrive in time. Unless it is 0, displays mark the row. */
  readonly missingReports: number;
  readonly values: ObservedValues;
}

/** The result of a run that has no winner. */
export interface RunObservation {
  /** Every name that the observer has returned, even without a value, in order of appearance. */
  readonly names: readonly string[];
  /** The names whose values were all booleans, which count as 1 and 0. Absent if there are none. */
  readonly booleans?: readonly string[] | undefined;
  /** The values of the last round. */
  readonly values: ObservedValues;
  readonly curve: readonly ObservedRound[];
  /**
   * The cumulative distribution of each array in the last round, in at most about 120 steps. Absent if the
   * observer returns no array, or did not get to end the run.
   */
  readonly arrays?: Readonly<Record<string, readonly CumulativeStep[]>> | undefined;
  /** The observer's `answer` in the last round, if it gave one. */
  readonly answer?: string | undefined;
  /** Remarks for the user, such as the observer's last `note`. */
  readonly notes: readonly string[];
  /** The remedy for the observer's own note, which is then the first. It may name options. */
  readonly advice?: string | undefined;
  /** The faults that the observer has ordered. Absent if there are none. */
  readonly faults?: readonly AimedFaultRecord[] | undefined;
  /** Number of robots that do not crash for good. */
  readonly survivors: number;
  /** The survivors' ticks and costs until the last round. Null if a real run cannot tell. */
  readonly totals: Reading | null;
}

/** The columns that precede the observer's names in the CSV file of a curve. */
export const CURVE_COLUMNS = ["round", "time_ms", "robots_up", "missing_reports"] as const;

const SIGNIFICANT_DIGITS = 4;

/** Enough to show that one robot in a million is missing from a fraction. */
const DIGITS_BELOW_ONE = 7;

/** Formats a value of any sign and size: `-0.3142`, `12,346`, `4.2e-9`, or `-` if there is none. */
export function formatObserved(value: number | undefined): string {
  if (value === undefined) return "-";
  const size = Math.abs(value);
  const rounded = Number(value.toPrecision(SIGNIFICANT_DIGITS));
  if (rounded === 1 && value < 1) return String(Number(value.toPrecision(DIGITS_BELOW_ONE)));
  if (size !== 0 && (size < 1e-3 || size >= 1e9)) return rounded.toExponential().replace("+", "");
  return Math.abs(rounded) < 1000 ? String(rounded) : formatThousands(Math.round(value));
}

/** Lists the values of one round: `error 0.031, spread 0.05`. */
export function listObserved(values: ObservedRound["values"]): string {
  const list = Object.entries(values).map(([name, value]) => `${name} ${formatObserved(value)}`);
  return list.join(", ") || "no values";
}

/** Returns a header and one row of cells for each round. */
export function curveCells({
  names,
  curve,
}: Pick<RunObservation, "names" | "curve">): (string | number | undefined)[][] {
  const rows = curve.map(({ round, timeMs, robotsUp, missingReports, values }) => [
    round,
    timeMs,
    robotsUp,
    missingReports,
    ...names.map((name) => values[name]),
  ]);
  return [[...CURVE_COLUMNS, ...names], ...rows];
}

/** Says how many rounds had missing reports, or returns `undefined` if none had. */
export function describeMissingReports(curve: readonly ObservedRound[]): string | undefined {
  const count = curve.filter(({ missingReports }) => missingReports > 0).length;
  if (count === 0) return undefined;
  const last = curve.at(-1)!.missingReports > 0 ? ", including the last" : "";
  return `reports were missing in ${formatThousands(count)} of ${pluralize(curve.length, "observed round")}${last}`;
}

/** The state of a run that has not ended. It is never a result, and enters no mean. */
export interface PartialRun {
  /** Number of whole gossip intervals since time zero. */
  readonly round: number;
  /** The rounds that an observer has seen so far. It is empty if there is no observer. */
  readonly curve: readonly ObservedRound[];
}

/** Returns the names that have a value in a curve, in order of appearance. */
export function namesOf(curve: readonly ObservedRound[]): string[] {
  return [...new Set(curve.values().flatMap(({ values }) => Object.keys(values)))];
}

/** Says how far some runs have got, as in `round 7` or `rounds 7 to 12`, unless there are none. */
export function describeCurrentRounds(runs: readonly PartialRun[]): string | undefined {
  if (runs.length === 0) return undefined;
  const rounds = runs.map(({ round }) => round);
  const first = formatThousands(Math.min(...rounds));
  const last = formatThousands(Math.max(...rounds));
  return first === last ? `round ${first}` : `rounds ${first} to ${last}`;
}
