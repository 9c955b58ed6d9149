/**
 * Models: what an object does when operations happen one after the other. A machine turns a model's
 * states and calls into small integers, so that a search can keep millions of configurations.
 *
 * @module
 */
import type { Json } from "../history.ts";
import { canonical } from "../json_values.ts";

/** An operation as a model sees it. Calls that are equal as JSON have the same effect. */
export interface Call {
  readonly f: string;
  /** The argument with the result. The argument alone, when `known` is false. */
  readonly value: Json;
  /** Whether the operation completed, so that `value` has the result. */
  readonly known: boolean;
}

/** What a call does: it fits one state (`needs`) or every state; it leaves one state or changes nothing. */
export interface Transition {
  readonly needs?: Json;
  readonly leaves?: Json;
}

/** Whether calls change nothing, fit every state and leave one, or depend on the state. */
export type Effect = "none" | "overwrite" | "update";

/** A sequential object whose calls are {@linkcode Transition}s. */
export interface SequentialModel {
  readonly init: Json;
  /** @throws RangeError when the model has no such call. */
  transition(call: Call): Transition;
}

/** What `step` of a machine returns for a call that cannot happen in that state. */
export const IMPOSSIBLE = -1;

/** What `needsOf` and `leavesOf` return for a call that fits every state, and that changes nothing. */
export const ANY = -2;

/** One model's states and actions by number. State 0 is the initial one; calls that do the same are one action. */
export class Machine {
  readonly #model: SequentialModel;
  readonly #states: Json[] = [];
  readonly #stateNumbers = new Map<string | number, number>();
  readonly #needs: number[] = [];
  readonly #leaves: number[] = [];
  readonly #actionNumbers = new Map<string, number>();

  constructor(model: SequentialModel) {
    this.#model = model;
    this.#stateOf(model.init);
  }

  stateAt(state: number): Json {
    return this.#states[state]!;
  }

  effectOf(action: number): Effect {
    if (this.#leaves[action] === ANY) return "none";
    return this.#needs[action] === ANY ? "overwrite" : "update";
  }

  /** The one state that an action fits, or {@linkcode ANY}. */
  needsOf(action: number): number {
    return this.#needs[action]!;
  }

  /** The one state that an action leaves, or {@linkcode ANY}. */
  leavesOf(action: number): number {
    return this.#leaves[action]!;
  }

  actionOf(call: Call): number {
    const key = canonical([call.f, call.value, call.known]);
    const known = this.#actionNumbers.get(key);
    if (known !== undefined) return known;
    const { needs, leaves } = this.#model.transition(call);
    this.#actionNumbers.set(key, this.#needs.length);
    this.#needs.push(needs === undefined ? ANY : this.#stateOf(needs));
    return this.#leaves.push(leaves === undefined ? ANY : this.#stateOf(leaves)) - 1;
  }

  /** The state after `action`, or {@linkcode IMPOSSIBLE}. */
  step(state: number, action: number): number {
    const needs = this.#needs[action]!;
    if (needs !== ANY && needs !== state) return IMPOSSIBLE;
    const leaves = this.#leaves[action]!;
    return leaves === ANY ? state : leaves;
  }

  #stateOf(state: Json): number {
    const key = typeof state === "number" ? state : canonical(state);
    const known = this.#stateNumbers.get(key);
    if (known !== undefined) return known;
    this.#stateNumbers.set(key, this.#states.length);
    return this.#states.push(state) - 1;
  }
}
