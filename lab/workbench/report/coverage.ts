/**
 * Finds what a run was asked to test but did not. Checkers accept an empty history, so the absence
 * of anomalies alone is not a pass.
 *
 * @module
 */
import { describeRule } from "../../../lib/faults/describe.ts";
import type { NemesisKind } from "../plan.ts";
import type { RunRecord } from "../record/record.ts";
import type { Anomaly } from "../workload.ts";

/** Anomaly name for a run that lacked its operations or faults. */
export const UNTESTED = "untested";

const EVENT_OF = { partition: "cut", "one-way": "cut", kill: "kill", pause: "pause" } as const;

/**
 * Returns the reasons why a run without anomalies is inconclusive.
 *
 * @param unchecked Names of operations that the workload's checker ignores.
 */
export function coverageProblems(
  { plan, history, idleRules }: RunRecord,
  unchecked: readonly string[],
): Anomaly[] {
  const reasons = idleRules
    .filter(({ afterMs = 0 }) => afterMs >= plan.timeLimitMs)
    .map((rule) => `this fault starts after --time-limit and never fired: ${describeRule(rule)}`);
  const hasOperations = history.some(
    ({ type, f, final }) => type === "ok" && final !== true && !unchecked.includes(f),
  );
  if (!hasOperations)
    reasons.unshift("no operation succeeded in the main phase; check --rate and --time-limit");
  return reasons.map((what) => ({ anomaly: UNTESTED, what, events: [] }));
}

/** Returns the `--nemesis` faults that had no effect, such as a partition of a single node. */
export function idleNemeses({ plan, faultEvents }: RunRecord): NemesisKind[] {
  const fired = new Set(faultEvents.filter(({ cuts }) => cuts?.length !== 0).map(({ f }) => f));
  return plan.nemesis.faults.filter((kind) => !fired.has(EVENT_OF[kind]));
}

/** Describes every requested fault that never fired. */
export function neverFired(record: RunRecord): string[] {
  return [...idleNemeses(record), ...record.idleRules.map(describeRule)];
}
