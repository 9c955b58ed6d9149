/**
 * Quickly detects operations that cannot be linearized in any order, without running a full search.
 *
 * @module
 */
import { IMPOSSIBLE } from "./machine.ts";
import type { RegisterMachine } from "./model.ts";
import type { TimedAction } from "./window.ts";

/**
 * Returns the `actions` that can produce a state in which `target` is legal, assuming each action
 * can run at any time and any number of times.
 */
export function enablingActions(
  machine: RegisterMachine,
  actions: Iterable<number>,
  target: number,
): Set<number> {
  const reached = new Set([0]);
  const enabling = new Set<number>();
  const take = (action: number): void => {
    const next = machine.resultingState(action);
    if (machine.step(next, target) !== IMPOSSIBLE) enabling.add(action);
    reached.add(next);
  };
  const updatesByState = new Map<number, number[]>();
  for (const action of new Set(actions)) {
    const effect = machine.effectOf(action);
    if (effect === "overwrite") take(action);
    else if (effect === "update")
      updatesByState.getOrInsert(machine.requiredState(action), []).push(action);
  }
  for (const state of reached) for (const action of updatesByState.get(state) ?? []) take(action);
  return enabling;
}

/**
 * Returns true if the operation `front` can be ruled out without a search. Some write must produce
 * the state that `front` requires. That is impossible if every such write either started too late
 * or was overwritten before `front` began.
 */
export function isInfeasible(
  machine: RegisterMachine,
  actions: readonly TimedAction[],
  front: TimedAction,
): boolean {
  let lastAt = -Infinity;
  const candidates: TimedAction[] = [];
  for (const other of actions) {
    if (other === front || other.invokedAt > front.completedAt) continue;
    if (machine.effectOf(other.action) === "none") continue;
    candidates.push(other);
    if (other.completedAt < front.invokedAt && other.isOptional !== true)
      lastAt = Math.max(lastAt, other.invokedAt);
  }
  if (lastAt === -Infinity && machine.step(0, front.action) !== IMPOSSIBLE) return false;
  const enabling = enablingActions(
    machine,
    candidates.map(({ action }) => action),
    front.action,
  );
  return !candidates.some(
    ({ action, completedAt }) => completedAt > lastAt && enabling.has(action),
  );
}
