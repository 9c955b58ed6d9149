/**
 * Register-like models, in which each call requires at most one state and produces at most one.
 * Knowing both in advance lets the search prune far more than it can for a user-defined model.
 *
 * @module
 */
import type { Json } from "../history.ts";
import { canonical } from "../json_values.ts";
import { type Effect, IMPOSSIBLE, type Machine } from "./machine.ts";

/**
 * An operation passed to a model. Calls that serialize to the same JSON must have the same effect.
 */
export interface Call {
  readonly f: string;
  /** The operation's result, or its argument if `known` is false. */
  readonly value: Json;
  /** Whether the operation completed. If so, `value` holds its result. */
  readonly known: boolean;
}

/**
 * Describes the effect of a call. `needs` is the state that the call requires; if omitted, any
 * state is allowed. `leaves` is the state after the call; if omitted, the state is unchanged.
 */
export interface Transition {
  readonly needs?: Json;
  readonly leaves?: Json;
}

/** Specifies an object's sequential behavior by mapping each call to a {@linkcode Transition}. */
export interface SequentialModel {
  readonly init: Json;
  /**
   * Returns the transition for a call.
   *
   * @throws RangeError if the model does not support the call.
   */
  transition(call: Call): Transition;
}

/**
 * Wildcard state. Matches any state when used as a precondition. Leaves the state unchanged when
 * used as an action's result.
 */
const ANY = -2;

/** Wraps a register-like model and interns its states and calls as integers. */
export class RegisterMachine implements Machine {
  /** Always false, because the search creates no new states. */
  readonly isFull = false;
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

  /** Returns the state that an action requires, or {@linkcode ANY}. */
  requiredState(action: number): number {
    return this.#needs[action]!;
  }

  /** Returns the state that an action produces, or {@linkcode ANY}. */
  resultingState(action: number): number {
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

  /** Returns the state after `action`, or {@linkcode IMPOSSIBLE}. */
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
