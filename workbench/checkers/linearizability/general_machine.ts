/**
 * Adapts a model with arbitrary states to the search, discovering the states as the search reaches
 * them.
 *
 * @module
 */
import type { Json, Operation } from "../history.ts";
import { type Effect, IMPOSSIBLE, type Machine } from "./machine.ts";

/** Returned by {@linkcode StateAction.step} if the operation is illegal in the given state. */
export const ILLEGAL: unique symbol = Symbol("illegal");

/** The sequential behavior of an object whose states cannot be listed in advance. */
export interface StateModel<State = unknown> {
  readonly init: State;
  /** Returns the effect of an operation, or `undefined` if it neither changes nor reveals anything. */
  actionOf(operation: Operation): StateAction<State> | undefined;
  /** Returns a primitive that only equivalent states share. */
  identityOf(state: State): unknown;
  /** Returns a state as it appears in reports. */
  describe(state: State): Json;
  /**
   * Returns a model that accepts the same orders of these operations, but has fewer states, because
   * it knows which values will be observed.
   */
  withLookahead?(operations: readonly Operation[]): StateModel<State>;
  /**
   * Decides a history without a search, if it can.
   *
   * @param operations The operations that have an action.
   * @param all Those and the others, such as failed updates.
   */
  solve?(operations: readonly Operation[], all: readonly Operation[]): Solution | undefined;
}

/** A linearization of all operations, or the longest valid prefix and the violation that ends it. */
export interface Solution {
  readonly order: readonly Operation[];
  readonly violation?: KeyViolation;
}

export interface KeyViolation {
  /** The operation with which the shortest nonlinearizable prefix ends. */
  readonly offending: Operation;
  /** Every part of the history that includes these operations is invalid. */
  readonly proof: readonly Operation[];
  /** States the reason as a clause. `name` returns the words for an operation. */
  readonly explain?: (name: (operation: Operation) => string) => string;
}

export interface StateAction<State> {
  /** Actions with the same identity must have the same effect. */
  readonly identity: string;
  /** Whether the action leaves every state unchanged. @default false */
  readonly isReadOnly?: boolean;
  /** Returns the next state without modifying `state`. */
  step(state: State): State | typeof ILLEGAL;
}

/** Creates a read-only action that is legal in the states that `accepts` selects. */
export function query<State>(
  identity: string,
  accepts: (state: State) => boolean,
): StateAction<State> {
  return { identity, isReadOnly: true, step: (state) => (accepts(state) ? state : ILLEGAL) };
}

/** Maximum total size of the states, in characters. It limits a search to a few hundred megabytes. */
const SIZE_MAX = 2 ** 27;

/** Size of a state, not counting its identity. */
const STATE_SIZE = 64;

/**
 * Number of states whose transitions are memoized. A model with few states repeats its transitions
 * all the time, whereas one with many hardly ever does.
 */
const MEMOIZED_STATES = 32;

/** Interns a model's states and actions as integers. */
export class GeneralMachine implements Machine {
  readonly #model: StateModel;
  readonly #states: unknown[] = [];
  readonly #stateNumbers = new Map<unknown, number>();
  readonly #actions: StateAction<unknown>[] = [];
  readonly #actionNumbers = new Map<string, number>();
  /** For each action, the resulting state for the first states, where it has been evaluated. */
  readonly #transitions: (number | undefined)[][] = [];
  #size = 0;

  constructor(model: StateModel) {
    this.#model = model;
    this.#stateOf(model.init);
  }

  get load(): number {
    return this.#size / SIZE_MAX;
  }

  /** Does not intern the states, because those of a long history need not fit in memory together. */
  replay(actions: readonly number[], count: number): Json[] {
    const states = [this.#model.init];
    for (const action of actions) {
      states.push(this.#actions[action]!.step(states.at(-1)));
      if (states.length > count) states.shift();
    }
    return states.map((state) => this.#model.describe(state));
  }

  effectOf(action: number): Effect {
    return this.#actions[action]!.isReadOnly === true ? "none" : "update";
  }

  actionOf(operation: Operation): number | undefined {
    const action = this.#model.actionOf(operation);
    if (action === undefined) return undefined;
    return this.#actionNumbers.getOrInsertComputed(action.identity, () => {
      this.#transitions.push([]);
      return this.#actions.push(action) - 1;
    });
  }

  step(state: number, action: number): number {
    const transitions = this.#transitions[action]!;
    const known = state < MEMOIZED_STATES ? transitions[state] : undefined;
    if (known !== undefined) return known;
    const before = this.#states[state];
    const after = this.#actions[action]!.step(before);
    let next = state;
    if (after === ILLEGAL) next = IMPOSSIBLE;
    else if (!Object.is(after, before)) next = this.#stateOf(after);
    if (state < MEMOIZED_STATES) transitions[state] = next;
    return next;
  }

  #stateOf(state: unknown): number {
    const identity = this.#model.identityOf(state);
    const known = this.#stateNumbers.get(identity);
    if (known !== undefined) return known;
    this.#size += STATE_SIZE + (typeof identity === "string" ? identity.length : 0);
    this.#stateNumbers.set(identity, this.#states.length);
    return this.#states.push(state) - 1;
  }
}
