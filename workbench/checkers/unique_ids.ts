/**
 * Unique ID checker: no ID may be generated twice.
 *
 * @module
 */
import { operationsOf } from "./history.ts";
import { compareJson, identityOf } from "./json_values.ts";
import type { HistoryEvent, Json, CheckMode, Verdict } from "./history.ts";

/**
 * Maximum number of duplicate IDs to list. As in Jepsen, the most frequent are listed and the rest
 * are only counted.
 */
const DUPLICATED_SHOWN_MAX = 48;

export interface DuplicatedId {
  readonly id: Json;
  readonly count: number;
  /** History indexes of the completions that returned this ID. */
  readonly operations: readonly number[];
}

export interface UniqueIdsResult {
  readonly valid: Verdict;
  readonly attemptedCount: number;
  readonly acknowledgedCount: number;
  readonly duplicatedCount: number;
  readonly duplicated: readonly DuplicatedId[];
  /** History index of the first successful operation that returned null. */
  readonly missingAt: number | undefined;
  /** The smallest and largest ID, or `undefined` if there are none. */
  readonly range: readonly [Json, Json] | undefined;
}

/**
 * Checks a history of `generate` operations. If no ID was generated or one is null, a history
 * without duplicates is valid in compat mode and `unknown` in strict mode.
 *
 * @throws RangeError if the history is malformed.
 */
export function uniqueIds(history: readonly HistoryEvent[], mode: CheckMode): UniqueIdsResult {
  const operations = operationsOf(history).filter(({ f }) => f === "generate");
  const acknowledged = operations.filter(({ type }) => type === "ok");
  const byId = new Map<number | string, { id: Json; operations: number[] }>();
  let range: [Json, Json] | undefined;
  for (const { value, completedAt } of acknowledged) {
    range = [
      range === undefined || compareJson(value, range[0]) < 0 ? value : range[0],
      range === undefined || compareJson(value, range[1]) > 0 ? value : range[1],
    ];
    const identity = identityOf(value);
    const entry = byId.get(identity);
    if (entry === undefined) byId.set(identity, { id: value, operations: [completedAt] });
    else entry.operations.push(completedAt);
  }
  const duplicated = [...byId.values()]
    .filter((entry) => entry.operations.length > 1)
    .map((entry) => ({
      id: entry.id,
      count: entry.operations.length,
      operations: entry.operations.toSorted((a, b) => a - b),
    }))
    .toSorted((a, b) => b.count - a.count);
  const missingAt = acknowledged.find(({ value }) => value === null)?.completedAt;
  const isInconclusive =
    mode === "strict" && (acknowledged.length === 0 || missingAt !== undefined);
  return {
    valid: duplicated.length > 0 ? false : isInconclusive ? "unknown" : true,
    attemptedCount: operations.length,
    acknowledgedCount: acknowledged.length,
    duplicatedCount: duplicated.length,
    duplicated: duplicated.slice(0, DUPLICATED_SHOWN_MAX),
    missingAt,
    range,
  };
}
