/**
 * Finds a few operations that prove a violation which the search has found.
 *
 * Deleting the other operations would not do, because any read is invalid without its write. They
 * become optional instead: each takes effect between its invocation and completion, or not at all.
 * If the history is still not linearizable, then no part of it that includes the proof is.
 *
 * @module
 */
import { type Budget, shrinkFromEnd } from "../shrink.ts";
import { isInfeasible } from "./feasibility.ts";
import type { Machine } from "./machine.ts";
import { RegisterMachine } from "./model.ts";
import { Search } from "./search.ts";
import type { TimedAction } from "./window.ts";

/** Search steps for one proof, which take a fraction of a second. A register's are the cheapest. */
const REGISTER_STEPS = 8_000_000;
const GENERAL_STEPS = 200_000;

/**
 * Returns the indexes of the operations in a proof. If the steps run out, the proof is larger than
 * necessary, and at worst has every operation that completed before `front`.
 *
 * @param front The operation with which the shortest nonlinearizable prefix ends.
 */
export function searchProof(
  machine: Machine,
  actions: readonly TimedAction[],
  front: number,
): number[] {
  const endAt = actions[front]!.completedAt;
  const relevant = [...actions.keys()].filter((index) => actions[index]!.invokedAt < endAt);
  const earlier = relevant
    .filter((index) => actions[index]!.completedAt < endAt)
    .sort((a, b) => actions[a]!.completedAt - actions[b]!.completedAt);
  const isProof = (indexes: readonly number[], budget: Budget): boolean => {
    const required = new Set([...indexes, front]);
    const relaxed = relevant.flatMap((index): TimedAction | [] => {
      const timed = actions[index]!;
      if (required.has(index)) return timed;
      if (machine.effectOf(timed.action) === "none") return [];
      // Cutting the history at `endAt` makes the operations that complete later indeterminate.
      return timed.completedAt > endAt
        ? { ...timed, completedAt: Infinity }
        : { ...timed, isOptional: true };
    });
    budget.steps -= relevant.length;
    if (machine instanceof RegisterMachine && isInfeasible(machine, relaxed, actions[front]!))
      return true;
    const limits = { stepsMax: budget.steps, configurationsMax: Infinity };
    const { kind, steps } = new Search(machine, relaxed, limits).run(Infinity)!;
    budget.steps -= steps;
    return kind === "stuck";
  };
  const steps = machine instanceof RegisterMachine ? REGISTER_STEPS : GENERAL_STEPS;
  return [...shrinkFromEnd(earlier, isProof, { steps }), front];
}
