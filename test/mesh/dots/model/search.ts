/**
 * Breadth-first search of all cluster states up to a depth.
 *
 * @module
 */
import { AssertionError } from "node:assert";

import { ClusterState, type Scope, type Step } from "./cluster_state.ts";
import type { Replica } from "./replica.ts";

export interface SearchResult {
  /** Number of distinct states visited. */
  readonly states: number;
  /** A shortest counterexample, if there is one. */
  readonly violation?: { readonly steps: readonly string[]; readonly message: string };
}

/** Checks every state that is reachable in at most `depth` steps. */
export function search(implementation: typeof Replica, scope: Scope, depth: number): SearchResult {
  const initial = ClusterState.initial(implementation);
  const visited = new Set([initial.key]);
  const synced = new Set<string>();
  const queue = [{ state: initial, path: [] as Step[] }];
  for (const { state, path } of queue) {
    for (const step of state.steps(scope)) {
      try {
        const next = state.after(step);
        if (next === state || !addIfNew(visited, next.key)) continue;
        next.checkContexts();
        next.checkResumedPulls();
        if (addIfNew(synced, next.replicasKey)) next.checkFullSync();
        if (path.length + 1 < depth) queue.push({ state: next, path: [...path, step] });
      } catch (error) {
        if (!(error instanceof AssertionError)) throw error;
        const steps = [...path, step].map(describeStep);
        return { states: visited.size, violation: { steps, message: error.message } };
      }
    }
  }
  return { states: visited.size };
}

function addIfNew(set: Set<string>, key: string): boolean {
  return set.size < set.add(key).size;
}

function describeStep({ replica, action, source }: Step): string {
  return `${"ABC"[replica]}: ${action}${source === undefined ? "" : ` from step ${source}`}`;
}
