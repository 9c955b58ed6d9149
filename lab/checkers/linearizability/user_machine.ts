/**
 * Adapts a user-defined model to the search, discovering its states as the search reaches them.
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "../../../lib/errors.ts";
import type { Json } from "../history.ts";
import { type Effect, IMPOSSIBLE, type Machine } from "./machine.ts";
import { fingerprint, toJson, typeName } from "./plain_data.ts";
import type { Model, ModelOperation } from "./user_model.ts";

/**
 * Maximum total size of the evaluated transitions, in fingerprint characters. It limits a search to
 * a million calls of `step` and a few hundred megabytes.
 */
const SIZE_MAX = 2 ** 26;

/** Size of a transition, not counting its resulting state. */
const TRANSITION_SIZE = 64;

interface Action {
  readonly operation: ModelOperation;
  /** The resulting state for each state in which the action has been evaluated. */
  readonly transitions: Map<number, number>;
}

/** Memoizes a model's transitions. The model sees only copies, so it cannot corrupt the search. */
export class UserMachine implements Machine {
  readonly #model: Model;
  readonly #states: unknown[] = [];
  readonly #stateNumbers = new Map<string, number>();
  readonly #actions: Action[] = [];
  readonly #actionNumbers = new Map<string, number>();
  #size = 0;

  constructor(model: Model) {
    this.#model = model;
    const initial = model.init();
    if (initial === undefined)
      throw new InvalidTypeError("model.init must return a state, got undefined");
    this.#stateOf(initial);
  }

  get isFull(): boolean {
    return this.#size >= SIZE_MAX;
  }

  stateAt(state: number): Json {
    return toJson(this.#states[state]);
  }

  /** Returns the most general effect, because any step may both read and change the state. */
  effectOf(): Effect {
    return "update";
  }

  actionOf(operation: ModelOperation): number {
    const key = fingerprint(operation, `the value of ${operation.f}`);
    const known = this.#actionNumbers.get(key);
    if (known !== undefined) return known;
    this.#actionNumbers.set(key, this.#actions.length);
    return this.#actions.push({ operation, transitions: new Map() }) - 1;
  }

  step(state: number, action: number): number {
    const { operation, transitions } = this.#actions[action]!;
    const known = transitions.get(state);
    if (known !== undefined) return known;
    const next = this.#evaluate(state, operation);
    // Repeating each action's first step exposes most models that hold state in a closure.
    if (transitions.size === 0 && this.#evaluate(state, operation) !== next) {
      throw new InvalidValueError(
        `model.step must depend only on its arguments, got two results for the same ${operation.f}`,
      );
    }
    transitions.set(state, next);
    return next;
  }

  #evaluate(state: number, operation: ModelOperation): number {
    this.#size += TRANSITION_SIZE;
    const copies = structuredClone([this.#states[state], operation] as const);
    const result: unknown = this.#model.step(...copies);
    if (!Array.isArray(result) || result.length !== 2 || typeof result[0] !== "boolean") {
      const given = Array.isArray(result)
        ? `[${result.map(typeName).join(", ")}]`
        : typeName(result);
      throw new InvalidTypeError(
        `model.step must return [boolean, state] for ${operation.f}, got ${given}`,
      );
    }
    if (result[0]) return this.#stateOf(result[1]);
    if (operation.output !== undefined) return IMPOSSIBLE;
    // A model that overlooks the missing output would otherwise reject valid histories.
    throw new InvalidValueError(
      `model.step rejected an indeterminate ${operation.f}: when output is undefined, return [true, next], or [true, state] if the operation cannot take effect`,
    );
  }

  #stateOf(state: unknown): number {
    const key = fingerprint(state, "a model's state");
    this.#size += key.length;
    const known = this.#stateNumbers.get(key);
    if (known !== undefined) return known;
    this.#stateNumbers.set(key, this.#states.length);
    return this.#states.push(structuredClone(state)) - 1;
  }
}
