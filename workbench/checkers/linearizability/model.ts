/**
 * Register-like models, in which each call requires at most one state and produces at most one.
 * Knowing both in advance lets the search prune far more than it can for a user-defined model.
 *
 * @module
 */
import type { Json } from "../history.ts";
import { identityOf } from "../json_values.ts";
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
  /** The name of the error, if the operation definitely failed. `value` is then its argument. */
  readonly error?: string;
}

/**
 * Describes the effect of a call. `needs` is the state that the call requires; if omitted, any
 * state is allowed except `excludes`. `leaves` is the state after the call; if omitted, the state
 * is unchanged.
 */
export interface Transition {
  readonly needs?: Json;
  readonly excludes?: Json;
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
export const ANY = -2;

/** More states than any history that fits in memory has. Its square is still a safe integer. */
const STATES_MAX = 2 ** 26;

/** Wraps a register-like model and interns its states and calls as integers. */
export class RegisterMachine implements Machine {
  /** Always 0, because the search creates no new states. */
  readonly load = 0;
  readonly #model: SequentialModel;
  readonly #states: Json[] = [];
  readonly #stateNumbers = new Map<string | number, number>();
  readonly #needs: number[] = [];
  readonly #excludes: number[] = [];
  readonly #leaves: number[] = [];
  readonly #actionNumbers = new Map<number, number>();

  constructor(model: SequentialModel) {
    this.#model = model;
    this.#stateOf(model.init);
  }

  stateAt(state: number): Json {
    return this.#states[state]!;
  }

  replay(actions: readonly number[], count: number): Json[] {
    const states = [0];
    for (const action of actions) states.push(this.step(states.at(-1)!, action));
    return states.slice(-count).map((state) => this.stateAt(state));
  }

  effectOf(action: number): Effect {
    if (this.#leaves[action] === ANY) return "none";
    return this.#needs[action] === ANY ? "overwrite" : "update";
  }

  /** Returns the state that an action requires, or {@linkcode ANY}. */
  requiredState(action: number): number {
    return this.#needs[action]!;
  }

  /** Returns the one state in which an action is illegal, or {@linkcode ANY}. */
  excludedState(action: number): number {
    return this.#excludes[action]!;
  }

  /** Returns whether an action is legal in every state. */
  isUnconditional(action: number): boolean {
    return this.#needs[action] === ANY && this.#excludes[action] === ANY;
  }

  /** Returns the state that an action produces, or {@linkcode ANY}. */
  resultingState(action: number): number {
    return this.#leaves[action]!;
  }

  actionOf(call: Call): number {
    const transition = this.#model.transition(call);
    const needs = this.#stateOf(transition.needs);
    const excludes = this.#stateOf(transition.excludes);
    const leaves = this.#stateOf(transition.leaves);
    // A transition that excludes a state is read-only and requires no state.
    const key = excludes === ANY ? (needs - ANY) * STATES_MAX + (leaves - ANY) : ANY - excludes;
    return this.#actionNumbers.getOrInsertComputed(key, () => {
      this.#needs.push(needs);
      this.#excludes.push(excludes);
      return this.#leaves.push(leaves) - 1;
    });
  }

  /** Returns the state after `action`, or {@linkcode IMPOSSIBLE}. */
  step(state: number, action: number): number {
    const needs = this.#needs[action]!;
    if (needs === ANY ? this.#excludes[action] === state : needs !== state) return IMPOSSIBLE;
    const leaves = this.#leaves[action]!;
    return leaves === ANY ? state : leaves;
  }

  #stateOf(state: Json | undefined): number {
    if (state === undefined) return ANY;
    const key = state === null ? "null" : identityOf(state);
    return this.#stateNumbers.getOrInsertComputed(key, () => this.#states.push(state) - 1);
  }
}
