/**
 * The summary of an experiment, which its table, its page and `hearsay experiment --json` show.
 *
 * @module
 */
import type { RunVerdict } from "../../lib/gossip/result.ts";
import { COST_NAMES, type CostName, COSTS } from "../../lib/gossip/measurements.ts";
import { type CumulativeStep, type PercentileName } from "../../lib/gossip/distribution.ts";
import { formatObserved } from "../../lib/gossip/observation.ts";
import type { RunMode } from "../../robots/settings.ts";
import { formatFixed } from "../../lib/format.ts";

/**
 * The measurements of a run that spreads a secret, by their column in the CSV file. Their kinds are:
 *
 * - `speed` is read at the target coverage, so a run that does not converge lacks it.
 * - `cost` covers the {@linkcode CostPeriod} of the run's protocol.
 * - `reliability` is a fraction that says how far gossip got. A run lacks it if it ended at a target
 *   below full coverage.
 * - `milestone` is read at a fixed coverage. Its label names the robots, lest it pass for a percentile over runs.
 */
const MEASURES = {
  rounds: { label: "rounds", kind: "speed" },
  time_ms: { label: "time (ms)", kind: "speed" },
  ...(Object.fromEntries(
    COST_NAMES.map((name) => [
      costColumn(name),
      { label: `${COSTS[name].label} per robot`, kind: "cost" },
    ]),
  ) as Record<SnakeCase<CostName>, { label: string; kind: "cost" }>),
  traffic: { label: "traffic (messages with words, per robot)", kind: "cost" },
  busiest_robot_messages: { label: "messages of the busiest robot", kind: "cost" },
  busiest_robot_bytes: { label: "bytes of the busiest robot", kind: "cost" },
  residue: {
    label: "residue (fraction of survivors that never had the secret)",
    kind: "reliability",
  },
  delivered: {
    label: "delivered (fraction of all deliveries to survivors)",
    kind: "reliability",
  },
  reached_all: { label: "probability of reaching every survivor", kind: "reliability" },
  p50_rounds: { label: "rounds to reach 50% of survivors", kind: "milestone" },
  p90_rounds: { label: "rounds to reach 90% of survivors", kind: "milestone" },
  p99_rounds: { label: "rounds to reach 99% of survivors", kind: "milestone" },
  p50_time_ms: { label: "time (ms) to reach 50% of survivors", kind: "milestone" },
  p90_time_ms: { label: "time (ms) to reach 90% of survivors", kind: "milestone" },
  p99_time_ms: { label: "time (ms) to reach 99% of survivors", kind: "milestone" },
} as const;

/**
 * The measurements of a stream of words. A `latency` is infinite in a run that misses too many
 * deliveries, and then has no mean.
 */
const STREAM_MEASURES = {
  delivered: MEASURES.delivered,
  p50_latency_ms: { label: "median latency (ms)", kind: "latency" },
  p99_latency_ms: { label: "99th-percentile latency (ms)", kind: "latency" },
  duplicates_per_delivery: { label: "duplicates per delivery", kind: "cost" },
  bytes_per_delivery: { label: "bytes per delivery", kind: "cost" },
} as const;

/** In an observed run, `rounds` and `time_ms` count until the end, so convergence is one more milestone. */
const OBSERVED_MEASURES = {
  ...MEASURES,
  rounds: { label: "rounds per robot", kind: "speed" },
  p100_rounds: { label: "rounds to converge", kind: "milestone" },
  p100_time_ms: { label: "time (ms) to converge", kind: "milestone" },
} as const;

/** A built-in measurement, or a name that an observer returns. */
export type MeasureName = keyof typeof MEASURES | keyof typeof STREAM_MEASURES | (string & {});

export const MEASURE_NAMES = Object.keys(MEASURES) as MeasureName[];

/** The measurements that every observed run has. */
export const TOTAL_NAMES: readonly MeasureName[] = [
  "rounds",
  "time_ms",
  "messages_per_robot",
  "bytes_per_robot",
  "busiest_robot_messages",
  "busiest_robot_bytes",
];

type SnakeCase<Name> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? "" : "_"}${Lowercase<First>}${SnakeCase<Rest>}`
  : "";

/** Whether a run reached the experiment's target coverage, or else why not. A win does not count. */
const SECRET_STATUSES = ["converged", "died-out", "disconnected", "timed-out"] as const;
const OBSERVED_STATUSES = ["measured", "timed-out", "violated"] as const;
const STREAM_STATUSES = ["measured", "violated"] as const;

/** The statuses of a run without values. Resuming the experiment repeats it. */
const EMPTY_STATUSES = ["inconclusive", "failed"] as const;

export const ROW_STATUSES = [...SECRET_STATUSES, ...OBSERVED_STATUSES, ...EMPTY_STATUSES];

export type RowStatus = (typeof ROW_STATUSES)[number];

/**
 * The part of a run that its costs cover. A protocol that promises convergence may never stop, so it
 * is charged until the target coverage. Any other is charged for all that it sent.
 */
export type CostPeriod = "to-converge" | "total";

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
  /** The margin of error at 95% confidence (Student's t). Null for one run, and for Wilson's interval. */
  readonly margin: number | null;
  /**
   * The 95% confidence interval, or null if there is none. It is Wilson's score interval for `reached_all` and
   * for an observer's boolean. Otherwise, it is the part of `mean ± margin` in which the measurement can lie.
   */
  readonly interval: readonly [low: number, high: number] | null;
  /**
   * Number of runs that ended before this value was final, if any did. The mean is then a lower bound,
   * except that it is an upper bound for `residue`, and neither for an observer's number or a stream's cost.
   */
  readonly runsCutOff?: number;
  /**
   * The values of the runs that the charts draw, with null for a run that has none. All estimates of
   * a combination list the same runs in the same order.
   */
  readonly sample: readonly (number | null)[];
}

/**
 * The percentiles of a measurement over runs, by nearest rank. One is null if too few runs support it
 * (2, 20 and 100 are needed), or if it falls on a run without a value.
 */
export interface RunPercentiles {
  readonly median: number | null;
  readonly p95: number | null;
  readonly p99: number | null;
  /** Number of runs that are ranked. Like a mean, they exclude failures, violations and damaged runs. */
  readonly runs: number;
  /** Number of those runs that have no finite value, and therefore rank above all others. */
  readonly runsWithoutValue: number;
  /** Number of runs that ended before this value was final, if any did. The percentiles are then not final. */
  readonly runsCutOff?: number;
}

export interface RunDistribution extends RunPercentiles {
  /** Some values in ascending order, each with the number of runs that are at or below it. */
  readonly cumulative: readonly CumulativeStep[];
}

/**
 * The mean in one round. It covers the `runs` that have a value there, of which `runsMarked` lacked
 * reports, and the last values of the runs that ended earlier.
 */
export type MeanPoint = readonly [round: number, mean: number, runs: number, runsMarked: number];

/** One observed number over time. A long curve has only some of its rounds. */
export interface CurveSummary {
  readonly mean: readonly MeanPoint[];
  /** The runs that the chart draws. */
  readonly sample: readonly (readonly (readonly [round: number, value: number])[])[];
}

/** The elements of an observer's array in the last round, pooled over the first runs that had any. */
export interface ArraySummary {
  readonly runs: number;
  /** Some values in ascending order, each with the number of elements at or below it, to within 1% of all. */
  readonly cumulative: readonly CumulativeStep[];
}

/** The finished runs of one combination, either simulated or real. There is at least one. */
export interface CombinationSummary {
  /** The level of each factor, by the factor's name. */
  readonly levels: Readonly<Record<string, string>>;
  readonly mode: RunMode;
  readonly runs: number;
  readonly statuses: Readonly<Partial<Record<RowStatus, number>> & { failed: number }>;
  /** Number of real runs in which the machine could not keep up. The means include them. */
  readonly runsOverloaded: number;
  /** With `--bandwidth`, the number of runs that exceeded it. The means include them. */
  readonly runsCongested?: number;
  /** Mean number of robots that do not crash for good. Absent if every run failed. */
  readonly survivors?: number | undefined;
  readonly costPeriod: CostPeriod;
  /** In a stream: for each latency that some runs did not reach, their number. It has no estimate. */
  readonly runsUnreached?: Partial<Record<MeasureName, number>>;
  /** A measurement that no run has is absent. */
  readonly estimates: Partial<Record<MeasureName, MeanEstimate>>;
  /** The same measurements, and any latency that only some runs reached. */
  readonly distributions: Partial<Record<MeasureName, RunDistribution>>;
  /** The values that theory predicts. Only simulated combinations that meet its assumptions have any. */
  readonly predictions: Partial<Record<MeasureName, number>>;
  /**
   * The highest coverage reached so far, as a fraction, averaged over all runs that did not fail.
   * It has up to 101 points in chronological order, and is 0 before the first. Runs without words have none.
   * In a stream, it is the delivered fraction against the age of a word.
   */
  readonly coverage?: readonly (readonly [timeMs: number, fraction: number])[];
  /** For each run that the coverage chart draws, the times at which it reached 1%, 2% and so on. */
  readonly coverageSampleMs?: readonly (readonly number[])[];
  /** Present if any protocol of the experiment has an observer. */
  readonly observed?: {
    readonly gossipMs: number;
    /** Number of real runs in which reports were missing in any round. */
    readonly runsMarked: number;
    readonly curves: Readonly<Record<string, CurveSummary>>;
    readonly arrays?: Readonly<Record<string, ArraySummary>>;
  };
}

export interface ExperimentSummary extends RunVerdict {
  /** The command that repeats the experiment. */
  readonly command: string;
  /** The settings that all combinations share, such as `1,000 robots` and `topology grid`. */
  readonly settings: readonly string[];
  /** The fraction of the survivors that must have the secret at once: 0.5, 0.9, 0.99 or 1. */
  readonly targetCoverage?: number;
  /** Every name that an observer has returned. It replaces `targetCoverage` if the runs are observed. */
  readonly observedNames?: readonly string[];
  /** Present instead of `targetCoverage` if the words are published over time. */
  readonly isStream?: true;
  /** Present if the runs are observed, and also measure the spread of words that exist at time zero. */
  readonly hasObservedSpread?: true;
  /** Whether robots crash for good in any combination. */
  readonly hasPermanentCrashes: boolean;
  /** The measurement to show first. */
  readonly measure: MeasureName;
  /** In the order of the command line. It is empty if nothing varies. */
  readonly factors: readonly Factor[];
  /** An interrupted experiment lacks some combinations, and its warnings say so. */
  readonly combinations: readonly CombinationSummary[];
  /** The caveats as sentences. */
  readonly warnings: readonly string[];
  /** Sentences on the source of the predictions, or on the settings for which there would be some. */
  readonly theoryNotes: readonly string[];
}

/** The part of a summary that determines its measurements and statuses. */
export type ExperimentSubject = Pick<
  ExperimentSummary,
  "observedNames" | "isStream" | "hasObservedSpread"
>;

/** Returns the measurements of an experiment, in the order of their columns. */
export function measureNames(subject: ExperimentSubject): readonly MeasureName[] {
  const { observedNames } = subject;
  const ofWords = wordMeasureNames(subject);
  return observedNames ? [...observedNames, ...ofWords, ...TOTAL_NAMES] : ofWords;
}

/** Returns the measurements that describe the words of an experiment, if it has any. */
export function wordMeasureNames({
  observedNames,
  isStream,
  hasObservedSpread,
}: ExperimentSubject): readonly MeasureName[] {
  if (isStream) return Object.keys(STREAM_MEASURES);
  if (!observedNames) return MEASURE_NAMES;
  if (!hasObservedSpread) return [];
  return Object.keys(OBSERVED_MEASURES).filter((name) => !TOTAL_NAMES.includes(name));
}

/** Returns the label and kind of a measurement. An observer's number is known only by its name. */
export function measureOf(
  name: MeasureName,
  subject: ExperimentSubject,
): {
  label: string;
  kind: "speed" | "cost" | "reliability" | "milestone" | "latency" | "observed";
} {
  if (subject.isStream && Object.hasOwn(STREAM_MEASURES, name))
    return STREAM_MEASURES[name as keyof typeof STREAM_MEASURES];
  if (!subject.observedNames) return MEASURES[name as keyof typeof MEASURES];
  return TOTAL_NAMES.includes(name) || wordMeasureNames(subject).includes(name)
    ? OBSERVED_MEASURES[name as keyof typeof OBSERVED_MEASURES]
    : { label: name, kind: "observed" };
}

/** Returns the statuses that the runs of an experiment can have. The first one is success. */
export function statusesOf({
  observedNames,
  isStream,
}: ExperimentSubject): readonly [RowStatus, ...RowStatus[]] {
  const others = isStream ? STREAM_STATUSES : SECRET_STATUSES;
  return [...(observedNames ? OBSERVED_STATUSES : others), ...EMPTY_STATUSES];
}

export function hasValues(status: RowStatus): boolean {
  return status !== "failed" && status !== "inconclusive";
}

/** Checks whether the means cover a run. A violation ends it early, so it would seem fast and cheap. */
export function isInMeans({ status }: { readonly status: RowStatus }): boolean {
  return hasValues(status) && status !== "violated";
}

/** Returns the number of runs that the means cover. */
export function countInMeans({ runs, statuses }: CombinationSummary): number {
  return runs - statuses.failed - (statuses.inconclusive ?? 0) - (statuses.violated ?? 0);
}

/** Returns a cost's column in the CSV file, such as `bytes_per_robot` for `bytesPerRobot`. */
export function costColumn(name: CostName): SnakeCase<CostName> {
  return name.replaceAll(/[A-Z]/g, "_$&").toLowerCase() as SnakeCase<CostName>;
}

/** Describes a measurement for a heading: `rounds to reach 99% of robots`. */
export function describeMeasure(name: MeasureName, summary: ExperimentSummary): string {
  const { targetCoverage, hasPermanentCrashes } = summary;
  const { label, kind } = measureOf(name, summary);
  const noun = hasPermanentCrashes ? "survivor" : "robot";
  const neutralLabel = label.replace("survivor", noun);
  if (kind === "observed") return `final ${label}`;
  if (targetCoverage === undefined) {
    const isTotal = kind === "speed" || (kind === "cost" && !name.endsWith("_per_delivery"));
    return isTotal ? `${label} until the end` : neutralLabel;
  }
  const toTarget =
    targetCoverage === 1 ? "to converge" : `to reach ${100 * targetCoverage}% of ${noun}s`;
  if (kind === "speed") return `${label} ${toTarget}`;
  if (kind !== "cost") return neutralLabel;
  const periods = costPeriods(summary).map((period) =>
    period === "total" ? "in total" : toTarget,
  );
  return `${label} ${periods.join(" or ")}`.trim();
}

/** Returns the costs that the page offers. It omits those that are equal in all observed runs. */
export function chartedCosts(summary: ExperimentSummary): MeasureName[] {
  const costs = measureNames(summary).filter((name) => measureOf(name, summary).kind === "cost");
  if (!summary.observedNames) return costs;
  if (summary.isStream) return costs.filter((name) => !TOTAL_NAMES.includes(name));
  return costs.filter((name) => {
    const all = summary.combinations.flatMap(({ estimates }) => estimates[name] ?? []);
    return all.some(
      ({ mean, margin }) => mean !== all[0]!.mean || (margin ?? 0) > ROUNDING_ERROR * mean,
    );
  });
}

/** Returns the distinct periods that the costs of an experiment cover. */
export function costPeriods({ combinations }: ExperimentSummary): CostPeriod[] {
  return [...new Set(combinations.map(({ costPeriod }) => costPeriod))].sort();
}

/** Returns a sentence that says what the costs of an experiment include. */
export function explainCosts(summary: ExperimentSummary): string {
  if (summary.isStream) {
    const perDelivery = `those of the ${summary.hasPermanentCrashes ? "survivors" : "robots"} from the warm-up until gossip stopped or converged, divided by the deliveries.`;
    return summary.observedNames
      ? `Costs per delivery are ${perDelivery} Costs per robot cover the whole run.`
      : `Costs are ${perDelivery}`;
  }
  const periods = costPeriods(summary);
  const start = `Costs are per ${summary.hasPermanentCrashes ? "survivor" : "robot"}`;
  if (summary.observedNames) return `${start}, until the last observation.`;
  if (periods.length > 1)
    return `${start}: "total" counts until gossip stopped, and "to converge" only until the run converged.`;
  return `${start}, ${periods[0] === "total" ? "in total until gossip stopped" : "until the run converged"}.`;
}

/** Checks whether a combination's protocol has no `onTick`, so that its runs have a time but no rounds. */
export function lacksTicks({ estimates }: Pick<CombinationSummary, "estimates">): boolean {
  return estimates.time_ms !== undefined && estimates.rounds === undefined;
}

export const NO_TICKS_NOTE = "A protocol without onTick has no rounds, so compare its time.";

/** Explains {@linkcode formatUnreached}. */
export const UNREACHED_NOTE =
  "A missing delivery is infinitely late: ∞ in n/N means that n of N runs missed too many to reach the percentile.";

/** Says in how many runs a latency was infinite, or returns `undefined` if it was in none. */
export function formatUnreached(
  { runsUnreached, runs }: CombinationSummary,
  name: MeasureName,
): string | undefined {
  return runsUnreached?.[name] ? `∞ in ${runsUnreached[name]}/${runs}` : undefined;
}

/** Says how a mean or percentile depends on where its runs ended, or returns `undefined` if it does not. */
export function cutOffOf(
  { distributions, observed }: CombinationSummary,
  name: MeasureName,
): "lower bound" | "upper bound" | "cut off" | undefined {
  if (!distributions[name]?.runsCutOff) return undefined;
  if (observed?.curves[name] || name.endsWith("_per_delivery")) return "cut off";
  return name === "residue" ? "upper bound" : "lower bound";
}

/** Explains the marks of {@linkcode cutOffOf}, or returns `undefined` if none of the measurements has one. */
export function explainCutOff(
  summary: ExperimentSummary,
  measures: readonly MeasureName[],
): string | undefined {
  const { combinations, observedNames, isStream } = summary;
  const marked = measures.filter((name) => combinations.some((row) => cutOffOf(row, name)));
  const ofWords = wordMeasureNames(summary);
  const limit = isStream
    ? "--cool-down"
    : observedNames
      ? "the protocol's parameter rounds"
      : "--timeout, or --deadline if the faults end";
  const hasTimedOut = observedNames && combinations.some(({ statuses }) => statuses["timed-out"]);
  const sentences = [
    hasTimedOut &&
      marked.some((name) => !ofWords.includes(name)) &&
      `Some runs were cut off before the observer was done, so their totals are only lower bounds (≥); raise ${limit}.`,
    marked.some((name) => ofWords.includes(name) || !hasTimedOut) &&
      `Some runs were cut off while gossip was under way, which leaves only a lower bound (≥) or ${isStream ? "the cost so far" : "an upper bound (≤)"}; raise ${limit}${observedNames ? ", unless the observer's done has ended them" : ""}.`,
  ];
  return sentences.filter(Boolean).join(" ") || undefined;
}

/** Formats a combination's estimate of a measurement, which must exist, and marks a bound. */
export function formatMeasure(row: CombinationSummary, name: MeasureName): string {
  return markCutOff(formatEstimate(row.estimates[name]!), row, name);
}

/** Formats a percentile of a measurement, with `-` for an empty one, and marks a bound. */
export function formatPercentile(
  row: CombinationSummary,
  name: MeasureName,
  percentile: PercentileName,
): string {
  const value = row.distributions[name]?.[percentile] ?? null;
  return value === null ? "-" : markCutOff(formatObserved(value), row, name);
}

/** Returns the sentences that say why percentiles of these measurements may be empty. */
export function explainPercentiles(
  { combinations }: ExperimentSummary,
  names: readonly MeasureName[],
): string[] {
  const all = combinations.flatMap(({ distributions }) =>
    names.flatMap((name) => distributions[name] ?? []),
  );
  return [
    all.some(({ runs }) => runs < 100) && "A p95 needs 20 runs, and a p99 100.",
    all.some(({ runsWithoutValue }) => runsWithoutValue > 0) &&
      "Runs without a value rank last, and a percentile that falls on one is empty.",
  ].filter((sentence) => sentence !== false);
}

function markCutOff(text: string, row: CombinationSummary, name: MeasureName): string {
  const mark = cutOffOf(row, name);
  if (mark === undefined) return text;
  return mark === "cut off" ? `${text} (cut off)` : `${mark === "lower bound" ? "≥" : "≤"} ${text}`;
}

/**
 * Formats an estimate as `9.42 ± 0.31`, or as `0.90 [0.60, 0.98]` if its interval is asymmetric. All
 * numbers end at the second significant digit of half the interval's width. If the runs do not differ,
 * the result is only their value.
 */
export function formatEstimate(estimate: Omit<MeanEstimate, "sample">): string {
  const { mean, margin, interval } = estimate;
  if (interval === null || isConstant(estimate)) return formatObserved(mean);
  const [low, high] = interval;
  const isSymmetric = margin !== null && low === mean - margin && high === mean + margin;
  const halfWidth = isSymmetric ? margin : high / 2 - low / 2;
  const format = (value: number): string =>
    formatToPlace(value, exponentOf(halfWidth.toExponential(1)) - 1);
  return isSymmetric
    ? `${format(mean)} ± ${format(margin)}`
    : `${format(mean)} [${format(low)}, ${format(high)}]`;
}

/** Returns the sentences that explain the intervals of these measurements. */
export function explainIntervals(
  { combinations }: ExperimentSummary,
  names: readonly MeasureName[],
): string[] {
  const all = combinations.flatMap(({ estimates }) =>
    names.flatMap((name) => estimates[name] ?? []),
  );
  return [
    all.some(({ margin, interval }) => margin === null && interval !== null) &&
      "An all-or-nothing outcome has a Wilson interval.",
    all.some(isConstant) && "A value without an interval was the same in every run.",
  ].filter((sentence) => sentence !== false);
}

/** Formats a prediction, which is not negative, with three or more significant digits. */
export function formatValue(value: number): string {
  let decimals = value === 0 ? 0 : Math.max(0, 2 - Math.floor(Math.log10(value)));
  // Rounding a fraction up to 1 would hide that some robots were missed.
  if (value < 1 - ROUNDING_ERROR) while (Number(value.toFixed(decimals)) === 1) decimals += 1;
  return formatFixed(value, decimals);
}

/** Shortens file paths to as few final segments as keep the levels distinct. */
export function shortLevels({ levels }: Factor): readonly string[] {
  const paths = levels.map((level) => level.split(/[/\\]/));
  for (let count = 1; paths.some((path) => path.length > count); count++) {
    const short = paths.map((path) => path.slice(-count).join("/"));
    if (new Set(short).size === levels.length) return short;
  }
  return levels;
}

/** Values whose relative difference is smaller than this differ only through floating-point arithmetic. */
const ROUNDING_ERROR = 1e-12;

/** Numbers of other sizes are written with an exponent. */
const PLAIN_EXPONENTS = { min: -5, max: 8 };

/** Checks whether several runs all had the same value, apart from rounding errors. */
function isConstant({ mean, margin }: Pick<MeanEstimate, "mean" | "margin">): boolean {
  return margin !== null && margin <= ROUNDING_ERROR * Math.abs(mean);
}

/** Rounds a value of any sign and size to a multiple of `10 ** place`: `-0.310`, `12,300`, `4.21e-9`. */
function formatToPlace(value: number, place: number): string {
  if (!Number.isFinite(value) || !Number.isFinite(place)) return formatObserved(value);
  // Shifting the decimal exponent cannot overflow, unlike multiplying by a power of ten.
  const [digits, power] = value.toExponential().split("e");
  const units = Math.round(Number(`${digits}e${Number(power) - place}`));
  const rounded = Number(`${units}e${place}`);
  const exponent = units === 0 ? place + 1 : exponentOf(rounded.toExponential());
  if (exponent < PLAIN_EXPONENTS.min || exponent > PLAIN_EXPONENTS.max)
    return units === 0 ? "0" : rounded.toExponential(exponent - place).replace("+", "");
  return formatFixed(rounded, Math.max(0, -place));
}

function exponentOf(exponential: string): number {
  return Number(exponential.split("e")[1]);
}
