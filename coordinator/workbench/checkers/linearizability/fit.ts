/**
 * Whether an operation could fit at all, whatever the order.
 *
 * @module
 */
import { IMPOSSIBLE, type Machine } from "./model.ts";
import type { TimedAction } from "./window.ts";

/**
 * Those of `actions` that leave, in some state that can be reached by them, a state in which `wanted`
 * fits, as if each could happen at any time and again and again.
 */
export function leadingTo(
  machine: Machine,
  actions: Iterable<number>,
  wanted: number,
): Set<number> {
  const reached = new Set([0]);
  const leading = new Set<number>();
  const take = (action: number): void => {
    const next = machine.leavesOf(action);
    if (machine.step(next, wanted) !== IMPOSSIBLE) leading.add(action);
    reached.add(next);
  };
  const fitting = new Map<number, number[]>();
  for (const action of new Set(actions)) {
    const effect = machine.effectOf(action);
    if (effect === "overwrite") take(action);
    else if (effect === "update") listAt(fitting, machine.needsOf(action)).push(action);
  }
  for (const state of reached) for (const action of fitting.get(state) ?? []) take(action);
  return leading;
}

/**
 * Whether no state in which `front` fits can exist before it, so that no search is needed: each
 * operation that could leave such a state was invoked too late, or was certainly followed by
 * another one that took effect before `front` began.
 */
export function isHopeless(
  machine: Machine,
  actions: readonly TimedAction[],
  front: TimedAction,
): boolean {
  let lastAt = -Infinity;
  const inTime: TimedAction[] = [];
  for (const one of actions) {
    if (one === front || one.invokedAt > front.completedAt) continue;
    if (machine.effectOf(one.action) === "none") continue;
    inTime.push(one);
    if (one.completedAt < front.invokedAt) lastAt = Math.max(lastAt, one.invokedAt);
  }
  if (lastAt === -Infinity && machine.step(0, front.action) !== IMPOSSIBLE) return false;
  const leading = leadingTo(
    machine,
    inTime.map(({ action }) => action),
    front.action,
  );
  return !inTime.some(({ action, completedAt }) => completedAt > lastAt && leading.has(action));
}

export function listAt<Key>(lists: Map<Key, number[]>, key: Key): number[] {
  const known = lists.get(key);
  if (known !== undefined) return known;
  const list: number[] = [];
  lists.set(key, list);
  return list;
}
