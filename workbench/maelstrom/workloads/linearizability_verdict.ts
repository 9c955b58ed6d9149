/**
 * Converts the linearizability checker's output into problem descriptions.
 *
 * @module
 */
import type { Json } from "../../checkers/history.ts";
import type { KeyResult } from "../../checkers/linearizability/linearizability.ts";
import type { Anomaly } from "../workload.ts";
import { keyOf, limitProblems, positionsOf } from "./verdicts.ts";

/** Lists the keys that are not linearizable, followed by those whose search reached a limit. */
export function linearizabilityProblems(results: readonly KeyResult[]): Anomaly[] {
  return [...nonlinearizable(results), ...undecided(results)];
}

function nonlinearizable(results: readonly KeyResult[]): Anomaly[] {
  const anomaly = "nonlinearizable";
  const all = results.flatMap(({ key, failure }): Anomaly[] => {
    if (failure === undefined) return [];
    const { proof, prefix, explanation } = failure;
    const what = withKey(key, explanation);
    return [{ anomaly, what, events: positionsOf(proof), ...(prefix && { prefix }) }];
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

function withKey(key: Json, description: string): string {
  return key === null ? description : `key ${keyOf(key)}: ${description}`;
}
