/**
 * Checker for G-counters and PN-counters. A final read must equal the sum of all acknowledged adds
 * plus any subset of the indeterminate ones. Possible sums are represented as ranges.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import { operationsOf } from "./history.ts";
import type { HistoryEvent, Json, CheckMode, Operation, Verdict } from "./history.ts";
import { isList } from "./json_values.ts";

/**
 * Maximum number of ranges used to represent the possible counter values. With widely spaced
 * deltas, each increment can double the number of ranges. If the limit is exceeded, the ranges are
 * merged into one, and a read within that range gets the verdict `unknown`.
 */
const RANGES_MAX = 4096;

/** Maximum number of errors listed in the result. Further errors are only counted. */
const COUNTER_ERRORS_SHOWN_MAX = 32;

/** An inclusive integer range. */
export type Range = readonly [number, number];

/**
 * Kinds of counter errors:
 * - `final-read`: a final read is not a possible sum of acknowledged and indeterminate adds.
 * - `impossible-read` (strict): a non-final read is not a sum of adds invoked before it completed.
 * - `diverged` (strict): final reads differ although all adds completed before them.
 * - `no-final-read` (strict): final reads were attempted, but none succeeded.
 */
export type CounterErrorKind = "final-read" | "impossible-read" | "diverged" | "no-final-read";

export interface CounterError {
  readonly kind: CounterErrorKind;
  /** History index of the read's completion, or of its invocation if it never completed. */
  readonly operation: number;
  readonly value: Json;
  /** The nearest valid counter values below and above the value that was read. */
  readonly nearest: readonly number[];
}

export interface CounterResult {
  readonly valid: Verdict;
  readonly finalReads: readonly Json[];
  /** Ranges of values that a final read may validly return. */
  readonly acceptable: readonly Range[];
  /** False if `acceptable` is approximate and may include impossible values. @see RANGES_MAX */
  readonly exact: boolean;
  readonly errorCount: number;
  readonly errors: readonly CounterError[];
}

/**
 * Checks a history of `add` and `read` operations. Only adds that definitely failed are excluded.
 *
 * Strict mode also checks non-final reads. They may be stale, but must not include adds that had
 * not been invoked. Without a final read, strict mode returns `unknown`.
 *
 * @throws RangeError if the history is malformed or a delta is not an integer.
 *
 * @example
 * ```ts
 * import { counter } from "./counter.ts";
 * const { valid, acceptable } = counter(
 *   [
 *     { process: 0, type: "invoke", f: "add", value: 2 },
 *     { process: 0, type: "ok", f: "add", value: 2 },
 *     { process: 1, type: "invoke", f: "add", value: 3 },
 *     { process: 1, type: "info", f: "add", value: 3 },
 *     { process: 0, type: "invoke", f: "read", value: null, final: true },
 *     { process: 0, type: "ok", f: "read", value: 4, final: true },
 *   ],
 *   "compat",
 * );
 * console.log(valid, acceptable); // false [ [ 2, 2 ], [ 5, 5 ] ]
 * ```
 */
export function counter(history: readonly HistoryEvent[], mode: CheckMode): CounterResult {
  const operations = operationsOf(history);
  const adds = operations.filter(({ f, type }) => f === "add" && type !== "fail");
  const finals = operations.filter(({ final, type }) => final && type === "ok");
  const sums = acceptableSums(adds);
  const errors: CounterError[] = [];
  for (const read of finals)
    if (!sums.has(read.value)) errors.push(errorOf("final-read", read, sums));
  let isConclusive = sums.exact || finals.length === 0;
  if (mode === "strict") {
    isConclusive = checkIntermediateReads(history, operations, errors) && isConclusive;
    if (errors.length === 0) checkConvergence(adds, finals, errors);
    const unanswered = operations.find(({ final }) => final);
    if (finals.length > 0) isConclusive &&= true;
    else if (unanswered === undefined) isConclusive = false;
    else errors.push(errorOf("no-final-read", unanswered, sums));
  }
  return {
    valid: errors.length > 0 ? false : isConclusive ? true : "unknown",
    finalReads: finals.toSorted((a, b) => a.completedAt - b.completedAt).map(({ value }) => value),
    acceptable: sums.ranges,
    exact: sums.exact,
    errorCount: errors.length,
    errors: errors.slice(0, COUNTER_ERRORS_SHOWN_MAX),
  };
}

/**
 * Computes every possible counter value. Acknowledged increments are always included, whereas
 * increments with an unknown outcome may or may not be. For speed, equal increments are added in
 * batches of 1, 2, 4 and so on.
 */
function acceptableSums(adds: readonly Operation[]): Sums {
  let acknowledged = 0;
  const indeterminate = new Map<number, number>();
  for (const { type, value } of adds) {
    const delta = deltaOf(value);
    if (type === "ok") acknowledged += delta;
    else indeterminate.set(delta, (indeterminate.get(delta) ?? 0) + 1);
  }
  const sums = new Sums(acknowledged);
  for (const [delta, times] of indeterminate) {
    let left = times;
    for (let part = 1; left > 0; part *= 2) {
      const taken = Math.min(part, left);
      sums.add(delta * taken);
      left -= taken;
    }
  }
  return sums;
}

function checkIntermediateReads(
  history: readonly HistoryEvent[],
  operations: readonly Operation[],
  errors: CounterError[],
): boolean {
  const invocations = new Map(operations.map((operation) => [operation.invokedAt, operation]));
  const completions = new Map(operations.map((operation) => [operation.completedAt, operation]));
  const sums = new Sums(0);
  let exact = true;
  for (const at of history.keys()) {
    const invoked = invocations.get(at);
    if (invoked?.f === "add" && invoked.type !== "fail") sums.add(deltaOf(invoked.argument));
    const completed = completions.get(at);
    if (completed?.f !== "read" || completed.type !== "ok" || completed.final) continue;
    exact &&= sums.exact;
    if (!sums.has(completed.value)) errors.push(errorOf("impossible-read", completed, sums));
  }
  return exact;
}

function checkConvergence(
  adds: readonly Operation[],
  finals: readonly Operation[],
  errors: CounterError[],
): void {
  let quietSince = -1;
  for (const { completedAt } of adds) quietSince = Math.max(quietSince, completedAt);
  const [first, ...others] = finals.filter(({ invokedAt }) => invokedAt > quietSince);
  for (const { value, completedAt } of others)
    if (value !== first!.value)
      errors.push({
        kind: "diverged",
        operation: completedAt,
        value,
        nearest: [deltaOf(first!.value)],
      });
}

function errorOf(kind: CounterErrorKind, read: Operation, sums: Sums): CounterError {
  const { value, invokedAt, completedAt } = read;
  const operation = completedAt === Infinity ? invokedAt : completedAt;
  return { kind, operation, value, nearest: typeof value === "number" ? sums.around(value) : [] };
}

function deltaOf(value: Json): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  const given = isList(value) ? "an array" : stringifyJson(value);
  throw new RangeError(`counter deltas must be safe integers, got ${given}`);
}

/** The set of values that can be reached by adding any subset of the deltas to a base value. */
class Sums {
  /** Sorted, non-adjacent ranges. */
  ranges: Range[];
  exact = true;

  constructor(base: number) {
    this.ranges = [[base, base]];
  }

  /** Adds `sum + delta` to the set for every existing sum. */
  add(delta: number): void {
    if (delta === 0) return;
    const moved = this.ranges.map(([low, high]): Range => [low + delta, high + delta]);
    const all = mergeRanges(this.ranges, moved);
    this.exact &&= all.length <= RANGES_MAX;
    this.ranges = this.exact ? all : [[all[0]![0], all.at(-1)![1]]];
  }

  has(value: Json): boolean {
    if (typeof value !== "number" || !Number.isInteger(value)) return false;
    const at = this.#firstNotBelow(value);
    return at < this.ranges.length && this.ranges[at]![0] <= value;
  }

  /** Given an impossible counter value, returns the nearest possible values below and above it. */
  around(value: number): number[] {
    const at = this.#firstNotBelow(value);
    const [below, above] = [this.ranges[at - 1]?.[1], this.ranges[at]?.[0]];
    return [below, above].filter((sum) => sum !== undefined);
  }

  #firstNotBelow(value: number): number {
    let [low, high] = [0, this.ranges.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.ranges[middle]![1] < value) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Merges two sorted range lists, coalescing overlapping and adjacent ranges. */
function mergeRanges(left: readonly Range[], right: readonly Range[]): Range[] {
  const all: [number, number][] = [];
  let [l, r] = [0, 0];
  while (l < left.length || r < right.length) {
    const fromLeft = r >= right.length || (l < left.length && left[l]![0] <= right[r]![0]);
    const [low, high] = fromLeft ? left[l++]! : right[r++]!;
    const last = all.at(-1);
    if (last !== undefined && low <= last[1] + 1) last[1] = Math.max(last[1], high);
    else all.push([low, high]);
  }
  return all;
}
