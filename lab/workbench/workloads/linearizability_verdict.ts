/**
 * Converts the linearizability checker's output into problem descriptions.
 *
 * @module
 */
import type { Json } from "../../checkers/history.ts";
import type { KeyResult } from "../../checkers/linearizability/linearizability.ts";
import type { ReportedOperation } from "../../checkers/linearizability/report.ts";
import type { Anomaly } from "../workload.ts";
import { keyOf, limitProblems } from "./verdicts.ts";

/** Lists the keys that are not linearizable, followed by those whose search reached a limit. */
export function linearizabilityProblems(results: readonly KeyResult[]): Anomaly[] {
  return [...nonlinearizable(results), ...undecided(results)];
}

function nonlinearizable(results: readonly KeyResult[]): Anomaly[] {
  const anomaly = "nonlinearizable";
  const all = results.flatMap(({ key, failure }): Anomaly[] => {
    if (failure === undefined) return [];
    const { operation, states, fitsAfter, fitsAfterLater, prefix, explanation } = failure;
    const notes = [operation, fitsAfter, fitsAfterLater, ...states.map(({ leftBy }) => leftBy)];
    const events = notes.flatMap((note) => (note === null ? [] : [positionOf(note)]));
    return [{ anomaly, what: withKey(key, explanation), events: inOrder(events), prefix }];
  });
  return limitProblems(anomaly, all.length, all);
}

function undecided(results: readonly KeyResult[]): Anomaly[] {
  const anomaly = "undecided";
  const all = results.flatMap(({ key, reason }): Anomaly[] =>
    reason === undefined ? [] : [{ anomaly, what: withKey(key, reason), events: [] }],
  );
  return limitProblems(anomaly, all.length, all);
}

function positionOf({ completedAt, invokedAt }: ReportedOperation): number {
  return completedAt ?? invokedAt;
}

function inOrder(events: readonly number[]): number[] {
  return [...new Set(events)].toSorted((a, b) => a - b);
}

function withKey(key: Json, description: string): string {
  return key === null ? description : `key ${keyOf(key)}: ${description}`;
}
