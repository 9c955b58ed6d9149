/**
 * Which optional operations are worth a try: those that leave the state that a required operation needs,
 * and those that leave the state that one of these needs, and so on. Others are overwritten unseen.
 *
 * @module
 */
import { listAt } from "./fit.ts";
import type { Machine } from "./model.ts";
import type { Optional } from "./optional.ts";

/** What optional operations can be of use for. */
export class Prospects {
  readonly #machine: Machine;
  readonly #optional: Optional;
  /** Kinds by the state that they leave. */
  readonly #leaving = new Map<number, number[]>();

  constructor(machine: Machine, optional: Optional) {
    this.#machine = machine;
    this.#optional = optional;
    for (const [kind, action] of optional.actions.entries()) {
      listAt(this.#leaving, machine.leavesOf(action)).push(kind);
    }
  }

  /** Kinds, ascending, that may be of use before `frontAt`; `waiting` are the actions to come that need a state. */
  of(waiting: readonly number[], frontAt: number): number[] {
    const needed = new Set(waiting.map((action) => this.#machine.needsOf(action)));
    const kinds: number[] = [];
    // The list grows during the loop.
    for (const state of needed) {
      for (const kind of this.#leaving.get(state) ?? []) {
        if (this.#optional.firstAt(kind) >= frontAt) continue;
        kinds.push(kind);
        needed.add(this.#machine.needsOf(this.#optional.actions[kind]!));
      }
    }
    return kinds.sort((a, b) => a - b);
  }
}
