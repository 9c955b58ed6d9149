/**
 * Thresholds on run metrics, such as `servers.msgs-per-op<30,p50<400ms`. An unmet threshold makes the
 * run invalid.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { parseDuration } from "../../lib/format.ts";
import { formatMetric } from "./format.ts";

export type Comparison = "<" | "<=" | ">" | ">=" | "=";

/** A threshold on one metric. */
export interface Expectation {
  /** Metric name, such as `servers.msgs-per-op`, `p50`, `max` or `availability`. */
  readonly metric: string;
  readonly comparison: Comparison;
  readonly bound: number;
  /** The name under which reports show the metric, such as `median latency`. */
  readonly label?: string;
}

/** Result of evaluating an expectation. */
export interface ExpectationResult {
  readonly expectation: Expectation;
  readonly met: boolean;
  /**
   * Measured value. Undefined if the run lacks the metric, in which case the expectation is unmet.
   */
  readonly actual: number | undefined;
}

/** Looks up a metric by name. Returns `undefined` if the run lacks the metric. */
export type Metrics = (metric: string) => number | undefined;

export const SIDES = ["servers", "clients", "all"] as const;
export const NET_METRICS = ["msgs-per-op", "msg-count", "send-count", "recv-count"] as const;

/** Maps quantile names to their keys in results.json. */
export const QUANTILE_KEYS = {
  p0: "0",
  p50: "0.5",
  median: "0.5",
  p95: "0.95",
  p99: "0.99",
  p100: "1",
  max: "1",
} as const;

/**
 * All metric names except `workload.FIELD`, which selects any numeric field of the workload's
 * results.
 *
 * - `p50`, `max` and so on: stable latencies in ms (broadcast and g-set only).
 * - `latency.p50`: time from invocation to completion in ms, regardless of outcome.
 * - `rate`: successful operations per second, excluding final operations.
 */
export const METRICS: readonly string[] = [
  ...SIDES.flatMap((side) => NET_METRICS.map((name) => `${side}.${name}`)),
  ...Object.keys(QUANTILE_KEYS),
  ...Object.keys(QUANTILE_KEYS).map((point) => `latency.${point}`),
  "availability",
  "ok-count",
  "rate",
];

/** Name prefix for workload metrics, as in `workload.lost-count`. */
export const WORKLOAD_PREFIX = "workload.";

/**
 * Parses a comma-separated list of expectations. The bound of a latency is a duration, or a number
 * of milliseconds as in results.json.
 *
 * @throws UserError if an entry is malformed or names an unknown metric.
 *
 * @example
 * ```ts
 * import { parseExpectations } from "./expectation.ts";
 * console.log(parseExpectations("p50<400")); // [ { metric: 'p50', comparison: '<', bound: 400 } ]
 * ```
 */
export function parseExpectations(text: string): Expectation[] {
  return text.split(",").map((part) => parseOne(part.trim()));
}

/** Evaluates expectations against a run's metrics. */
export function evaluate(
  expectations: readonly Expectation[],
  metrics: Metrics,
): ExpectationResult[] {
  return expectations.map((expectation) => {
    const { metric, comparison, bound } = expectation;
    const actual = metrics(metric);
    return {
      expectation,
      actual,
      met: actual !== undefined && COMPARATORS[comparison](actual, bound),
    };
  });
}

/** Formats an expectation, such as `p50 < 400` or, with a label, `median latency < 400 ms`. */
export function formatExpectation(expectation: Expectation): string {
  const { metric, label, comparison, bound } = expectation;
  if (label === undefined) return `${metric} ${comparison} ${bound}`;
  return `${label} ${comparison} ${formatMeasured(expectation, bound)}`;
}

/** Formats a value of an expectation's metric. A latency with a label also gets its unit. */
export function formatMeasured({ metric, label }: Expectation, value: number): string {
  return `${formatMetric(value)}${label !== undefined && isLatency(metric) ? " ms" : ""}`;
}

/** Two-character operators come first because `<` is a prefix of `<=`. */
const EXPECTATION_PATTERN = /^([\w.-]+?)\s*(<=|>=|<|>|=)\s*(-?\d+(?:\.\d+)?)(ms|s|m|h)?$/;

const WORKLOAD_METRIC = /^workload\.[\w-]+$/;

/** Maximum number of input characters quoted in an error. */
const QUOTED_MAX = 60;

function parseOne(part: string): Expectation {
  const [, metric, comparison, bound, unit] = EXPECTATION_PATTERN.exec(part) ?? [];
  if (metric === undefined || !isComparison(comparison))
    throw parseError(
      "each entry must be a metric followed by an operator (<, <=, >, >= or =) and a number",
      part,
    );
  if (!METRICS.includes(metric) && !WORKLOAD_METRIC.test(metric))
    throw parseError(`metric must be one of ${METRICS.join(", ")} or workload.FIELD`, metric);
  if (unit === undefined) return { metric, comparison, bound: Number(bound) };
  const boundMs = parseDuration(`${bound}${unit}`);
  if (boundMs === undefined || !isLatency(metric))
    throw parseError("only a latency, such as p50 or latency.max, can be a duration", part);
  return { metric, comparison, bound: boundMs };
}

function isLatency(metric: string): boolean {
  return Object.hasOwn(QUANTILE_KEYS, metric.replace(/^latency\./, ""));
}

function parseError(rule: string, given: string): UserError {
  const quoted = stringifyJson(given.slice(0, QUOTED_MAX));
  return new UserError(`cannot parse expectations: ${rule}, got ${quoted}`, 2);
}

function isComparison(text: string | undefined): text is Comparison {
  return text !== undefined && Object.hasOwn(COMPARATORS, text);
}

const COMPARATORS: Readonly<Record<Comparison, (actual: number, bound: number) => boolean>> = {
  "<": (actual, bound) => actual < bound,
  "<=": (actual, bound) => actual <= bound,
  ">": (actual, bound) => actual > bound,
  ">=": (actual, bound) => actual >= bound,
  "=": (actual, bound) => actual === bound,
};
