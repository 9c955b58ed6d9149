/**
 * Chooses which indeterminate operations (those with an unknown outcome) the search should try. An
 * operation is worth trying only if it helps produce a state that a pending operation requires. Any
 * other effect would be overwritten before a client could observe it.
 *
 * @module
 */
import { ANY, type RegisterMachine } from "./model.ts";
import { type IndeterminateOperations, NONE_USED } from "./indeterminate.ts";

/** Finds indeterminate operations that could produce the state required by a pending operation. */
export class Candidates {
  readonly #machine: RegisterMachine;
  readonly #indeterminate: IndeterminateOperations;
  /** Maps each state to the kinds of indeterminate operation that produce it. */
  readonly #byResultingState = new Map<number, number[]>();

  constructor(machine: RegisterMachine, indeterminate: IndeterminateOperations) {
    this.#machine = machine;
    this.#indeterminate = indeterminate;
    for (const [kind, action] of indeterminate.actions.entries()) {
      this.#byResultingState.getOrInsert(machine.resultingState(action), []).push(kind);
    }
  }

  /**
   * Returns the kinds of indeterminate operation that could produce a state required by one of the
   * `waiting` actions. Only operations invoked before `frontAt` are considered. The result is
   * sorted.
   */
  of(waiting: readonly number[], frontAt: number): number[] {
    // Any change of state can make an action legal that only excludes the current one.
    if (waiting.some((action) => this.#machine.excludedState(action) !== ANY))
      return this.#indeterminate.availableKinds(NONE_USED, frontAt);
    const needed = new Set(waiting.map((action) => this.#machine.requiredState(action)));
    const kinds: number[] = [];
    // The loop also visits the states that it adds to `needed`, so it computes the transitive
    // closure.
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
