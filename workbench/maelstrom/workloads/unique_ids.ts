/**
 * The `unique-ids` workload: clients request IDs, which may be any JSON value but must be globally
 * unique.
 *
 * @module
 */
import type { HistoryEvent, CheckMode } from "../../checkers/history.ts";
import { type DuplicatedId, uniqueIds as findDuplicates } from "../../checkers/unique_ids.ts";
import type { TestPlan } from "../plan.ts";
import type { Client, Anomaly, Workload, WorkloadResult } from "../workload.ts";
import { anything, validateResponse } from "./response_schema.ts";
import { PROBLEMS_MAX, runChecker, keyOf, limitProblems } from "./verdicts.ts";
import { formatProcessAt } from "./format.ts";
import { quote } from "../../../lib/format.ts";

export function uniqueIds({ checkMode }: TestPlan): Workload {
  return {
    name: "unique-ids",
    newClient: () => CLIENT,
    source: () => ({ next: () => ({ f: "generate", value: null }) }),
    idempotent: [],
    check: (history) => runChecker(() => checkUniqueIds(history, checkMode)),
  };
}

const CLIENT: Client = {
  *perform() {
    const { id } = validateResponse(yield { type: "generate" }, "generate_ok", { id: anything });
    return { type: "ok", value: id };
  },
};

/** Checks a history of `generate` operations. */
export function checkUniqueIds(
  history: readonly HistoryEvent[],
  checkMode: CheckMode,
): WorkloadResult {
  const result = findDuplicates(history, checkMode);
  const all = result.duplicated.map((duplicate) => problemOf(history, duplicate));
  const problems = limitProblems("duplicated", result.duplicatedCount, all);
  if (result.valid === "unknown" && result.missingAt !== undefined) {
    const what = `${formatProcessAt(history, result.missingAt)} got null instead of an id, so its uniqueness was not checked`;
    problems.push({ anomaly: "missing-id", what, events: [result.missingAt] });
  } else if (result.valid === "unknown") {
    const what = `none of ${result.attemptedCount} requests returned an id`;
    problems.push({ anomaly: "nothing-generated", what, events: [] });
  }
  return {
    valid: result.valid,
    results: {
      "valid?": result.valid,
      "attempted-count": result.attemptedCount,
      "acknowledged-count": result.acknowledgedCount,
      "duplicated-count": result.duplicatedCount,
      duplicated: Object.fromEntries(result.duplicated.map(({ id, count }) => [keyOf(id), count])),
      range: result.range ?? [null, null],
    },
    problems,
  };
}

function problemOf(
  history: readonly HistoryEvent[],
  { id, count, operations }: DuplicatedId,
): Anomaly {
  const [first, second] = operations.map((at) => formatProcessAt(history, at));
  return {
    anomaly: "duplicated",
    what: `id ${quote(id)} was issued ${count} times, first to ${first}, then to ${second}`,
    // Truncate the list, which would otherwise contain every operation if a node always returns the
    // same ID.
    events: operations.slice(0, PROBLEMS_MAX),
    value: id,
  };
}
