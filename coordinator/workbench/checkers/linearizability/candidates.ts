/**
 * Selects the indeterminate operations worth trying: those that produce a state required by a
 * pending operation, directly or transitively. Any other would be overwritten without being
 * observed.
 *
 * @module
 */
import { listAt } from "./feasibility.ts";
import type { Machine } from "./model.ts";
import type { IndeterminateOperations } from "./indeterminate.ts";

/** Finds the indeterminate operations that could enable a pending operation. */
export class Candidates {
  readonly #machine: Machine;
  readonly #indeterminate: IndeterminateOperations;
  /** Maps each state to the kinds of indeterminate operation that produce it. */
  readonly #byResultingState = new Map<number, number[]>();

  constructor(machine: Machine, indeterminate: IndeterminateOperations) {
    this.#machine = machine;
    this.#indeterminate = indeterminate;
    for (const [kind, action] of indeterminate.actions.entries()) {
      listAt(this.#byResultingState, machine.resultingState(action)).push(kind);
    }
  }

  /**
   * Returns the kinds of indeterminate operation that were invoked before `frontAt` and could make
   * one of the `waiting` actions legal, in sorted order.
   */
  of(waiting: readonly number[], frontAt: number): number[] {
    const needed = new Set(waiting.map((action) => this.#machine.requiredState(action)));
    const kinds: number[] = [];
    // `needed` grows during iteration, which computes the transitive closure.
    for (const state of needed) {
      for (const kind of this.#byResultingState.get(state) ?? []) {
        if (this.#indeterminate.firstAt(kind) >= frontAt) continue;
        kinds.push(kind);
        needed.add(this.#machine.requiredState(this.#indeterminate.actions[kind]!));
      }
    }
    return kinds.sort((a, b) => a - b);
  }
}
