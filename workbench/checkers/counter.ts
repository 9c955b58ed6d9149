/**
 * Checker for eventually consistent G-counters and PN-counters. A final read must equal the sum of
 * all acknowledged adds plus any subset of the indeterminate ones.
 *
 * Other reads may miss any add, even one that the same client saw earlier. A correct node that
 * restarts without a disk serves such reads until it hears from its peers, and a history does not
 * show restarts.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import { greatestCommonDivisor, type Range, SubsetSums } from "./counter_sums.ts";
import { type FinalReadGap, findFinalReadGap, settledFinalReads } from "./final_reads.ts";
import { operationsOf } from "./history.ts";
import type { HistoryEvent, Json, CheckMode, Operation, Verdict } from "./history.ts";
import { isList } from "./json_values.ts";

/** Maximum number of errors listed in the result. Further errors are only counted. */
const COUNTER_ERRORS_SHOWN_MAX = 32;

/**
 * Kinds of counter errors:
 * - `final-read`: a final read is not a possible sum of acknowledged and indeterminate adds.
 * - `impossible-read` (strict): a non-final read is not a sum of adds invoked before it completed.
 * - `diverged` (strict): final reads differ although all adds completed before them.
 */
export type CounterErrorKind = "final-read" | "impossible-read" | "diverged";

export interface CounterError {
  readonly kind: CounterErrorKind;
  /** History index of the read's completion. */
  readonly operation: number;
  readonly value: Json;
  /** The nearest valid counter values below and above the value that was read. */
  readonly nearest: readonly number[];
  /** For `diverged`: the history index of the completion of the read that it differs from. */
  readonly other?: number;
}

export interface CounterResult {
  readonly valid: Verdict;
  readonly finalReads: readonly Json[];
  /** Ranges of values that a final read may validly return. */
  readonly acceptable: readonly Range[];
  /** In strict mode, the reason why the final reads do not establish convergence. */
  readonly gap: FinalReadGap | undefined;
  readonly errorCount: number;
  readonly errors: readonly CounterError[];
}

/**
 * Checks a history of `add` and `read` operations. Only adds that definitely failed are excluded.
 *
 * Strict mode also checks non-final reads. They may be stale, but must not include adds that had
 * not been invoked. Strict mode returns `unknown` unless every final read succeeds and one of them
 * begins after the last add was acknowledged.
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
  const { errors, exact } =
    mode === "strict"
      ? checkEveryRead(operations, adds)
      : {
          errors: finals.filter(({ value }) => !sums.has(value)).map((read) => errorOf(read, sums)),
          exact: sums.exact || finals.length === 0,
        };
  if (mode === "strict" && errors.length === 0) checkConvergence(operations, errors);
  const gap = mode === "strict" ? findFinalReadGap(operations) : undefined;
  return {
    valid: errors.length > 0 ? false : exact && gap === undefined ? true : "unknown",
    finalReads: finals.toSorted((a, b) => a.completedAt - b.completedAt).map(({ value }) => value),
    acceptable: sums.ranges,
    gap,
    errorCount: errors.length,
    errors: errors.slice(0, COUNTER_ERRORS_SHOWN_MAX),
  };
}

/**
 * Computes every possible counter value. Acknowledged increments are always included, whereas
 * increments with an unknown outcome may or may not be. For speed, equal increments are added in
 * batches of 1, 2, 4 and so on.
 */
function acceptableSums(adds: readonly Operation[]): SubsetSums {
  let acknowledged = 0;
  const indeterminate = new Map<number, number>();
  for (const { type, value } of adds) {
    const delta = deltaOf(value);
    if (type === "ok") acknowledged += delta;
    else indeterminate.set(delta, (indeterminate.get(delta) ?? 0) + 1);
  }
  let sums = new SubsetSums().plus(acknowledged);
  for (const [delta, times] of indeterminate) {
    let left = times;
    for (let part = 1; left > 0; part *= 2) {
      const taken = Math.min(part, left);
      sums = sums.plusOptional(delta * taken);
      left -= taken;
    }
  }
  return sums;
}

/**
 * Compares each read with the adds that were invoked before it completed. A final read must also
 * include those that were acknowledged before it began. Errors of final reads are listed first.
 */
function checkEveryRead(
  operations: readonly Operation[],
  adds: readonly Operation[],
): { errors: CounterError[]; exact: boolean } {
  const unit = adds.map(({ argument }) => deltaOf(argument)).reduce(greatestCommonDivisor, 0) || 1;
  const reads = operations
    .filter(({ f, type }) => f === "read" && type === "ok")
    .toSorted((a, b) => a.completedAt - b.completedAt);
  const pending = new Set<Operation>();
  /** The adds acknowledged so far, in that order. */
  const acknowledged: Operation[] = [];
  const acknowledgments = adds
    .filter(({ type }) => type === "ok")
    .toSorted((a, b) => b.completedAt - a.completedAt);
  let anySubset = new SubsetSums(unit);
  let acknowledgedAndAnyOthers = anySubset;
  const errors: CounterError[] = [];
  let exact = true;
  let invoked = 0;
  for (const read of reads) {
    for (; (adds[invoked]?.invokedAt ?? Infinity) < read.completedAt; invoked++) {
      const { type, argument } = adds[invoked]!;
      const delta = deltaOf(argument);
      anySubset = anySubset.plusOptional(delta);
      acknowledgedAndAnyOthers =
        type === "ok"
          ? acknowledgedAndAnyOthers.plus(delta)
          : acknowledgedAndAnyOthers.plusOptional(delta);
      if (type === "ok") pending.add(adds[invoked]!);
    }
    while ((acknowledgments.at(-1)?.completedAt ?? Infinity) < read.completedAt) {
      pending.delete(acknowledgments.at(-1)!);
      acknowledged.push(acknowledgments.pop()!);
    }
    let sums = anySubset;
    if (read.final) {
      // A final read may omit the acknowledged adds that overlap it.
      const before = acknowledged.findLastIndex(({ completedAt }) => completedAt < read.invokedAt);
      sums = acknowledgedAndAnyOthers;
      for (const { argument } of [...acknowledged.slice(before + 1), ...pending])
        sums = sums.plusOptional(-deltaOf(argument));
    }
    exact &&= sums.exact;
    if (!sums.has(read.value)) errors.push(errorOf(read, sums));
  }
  const rank = ({ kind }: CounterError): number => (kind === "final-read" ? 0 : 1);
  return { errors: errors.toSorted((a, b) => rank(a) - rank(b)), exact };
}

function checkConvergence(operations: readonly Operation[], errors: CounterError[]): void {
  const [first, ...others] = settledFinalReads(operations);
  for (const { value, completedAt } of others)
    if (value !== first!.value)
      errors.push({
        kind: "diverged",
        operation: completedAt,
        value,
        nearest: [deltaOf(first!.value)],
        other: first!.completedAt,
      });
}

function errorOf({ value, completedAt, final }: Operation, sums: SubsetSums): CounterError {
  return {
    kind: final ? "final-read" : "impossible-read",
    operation: completedAt,
    value,
    nearest: typeof value === "number" ? sums.around(value) : [],
  };
}

function deltaOf(value: Json): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  const given = isList(value) ? "an array" : stringifyJson(value);
  throw new RangeError(`counter deltas must be safe integers, got ${given}`);
}
