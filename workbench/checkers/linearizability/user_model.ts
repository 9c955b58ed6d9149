/**
 * User-defined models for the linearizability checker, in the style of Porcupine
 * (https://github.com/anishathalye/porcupine).
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "../../../lib/errors.ts";
import type { Json, Operation } from "../history.ts";
import { copyOf, fingerprint, toJson, typeName } from "./plain_data.ts";
import { ILLEGAL, type StateModel } from "./general_machine.ts";

/** An operation as passed to a model. */
export interface ModelOperation<Input = Json, Output = Json> {
  /** The operation name, such as `enqueue`. */
  readonly f: string;
  /** The `key` field of the events, if they have one. */
  readonly key?: Json;
  /** The value of the `invoke` event. */
  readonly input: Input;
  /** The value of the `ok` event, or `undefined` if the operation is indeterminate. */
  readonly output: Output | undefined;
}

/**
 * The behavior of an object whose operations run one at a time. States may contain primitives,
 * arrays, plain objects, Maps and Sets. Hooks must be synchronous and depend only on their
 * arguments.
 */
export interface Model<State = unknown, Input = unknown, Output = unknown> {
  /** Returns the initial state of the object, or of each partition. */
  init(): State;
  /**
   * Returns whether the operation can produce its output in `state`, and the next state. `state` is
   * a copy that the hook may modify.
   *
   * An indeterminate operation has no output to contradict, so it is always legal. Return its
   * effect, or the unchanged state if it cannot take effect.
   */
  step(
    state: State,
    operation: ModelOperation<Input, Output>,
  ): readonly [isLegal: boolean, next: State];
  /**
   * Returns the key that an operation accesses. Each key is checked independently. Events with a
   * `key` field are partitioned by it even without this hook.
   */
  partition?(operation: Omit<ModelOperation<Input>, "output">): string | number | bigint;
}

const HOOKS = ["init", "step", "partition"];

/**
 * Checks the shape of a model.
 *
 * @throws InvalidTypeError if a hook is missing, unknown or async.
 */
export function validateModel(model: Model): void {
  const unknown = propertyNames(model).find((name) => !HOOKS.includes(name));
  if (unknown !== undefined)
    throw new InvalidTypeError(`unknown model hook "${unknown}" (hooks: ${HOOKS.join(", ")})`);
  for (const name of HOOKS) {
    const hook: unknown = Reflect.get(model, name);
    if (name === "partition" && hook === undefined) continue;
    if (typeof hook !== "function")
      throw new InvalidTypeError(`model.${name} must be a function, got ${typeName(hook)}`);
    if (hook.constructor.name === "AsyncFunction")
      throw new InvalidTypeError(`model.${name} must be synchronous, got an async function`);
  }
}

/**
 * Returns an operation's partition key, or `undefined` if there are no partitions.
 *
 * @throws InvalidTypeError if the hook does not return a key.
 */
export function partitionKey(model: Model, { f, key, argument }: Operation): Json | undefined {
  if (model.partition === undefined) return key;
  const given = copyOf({ f, ...(key !== undefined && { key }), input: argument });
  const result: unknown = model.partition(given);
  if (typeof result === "string" || typeof result === "number" || typeof result === "bigint")
    return result;
  throw new InvalidTypeError(
    `model.partition must return a string or number for ${f}, got ${typeName(result)}`,
  );
}

/**
 * Adapts a user's model to the search. The model sees only copies, so it cannot corrupt the search.
 *
 * @throws InvalidTypeError or InvalidValueError, also later, if it breaks the contract of {@linkcode Model}.
 */
export function stateModelOf(model: Model): StateModel {
  const init = model.init();
  if (init === undefined)
    throw new InvalidTypeError("model.init must return a state, got undefined");
  return {
    init: snapshotOf(init),
    identityOf: stateIdentity,
    describe: (state) => toJson(valueOf(state)),
    actionOf({ f, key, type, argument, value }) {
      if (type === "fail") return undefined;
      const output = type === "ok" ? value : undefined;
      const operation = { f, ...(key !== undefined && { key }), input: argument, output };
      const isFlat = [key, argument, output].every((each) => !isReference(each));
      const evaluate = (state: unknown) =>
        stepOnce(model, state, isFlat ? { ...operation } : copyOf(operation));
      let isFirst = true;
      return {
        identity: fingerprint(operation, `the value of ${f}`),
        step(state) {
          const next = evaluate(state);
          // Repeating each action's first step exposes most models that hold state in a closure.
          if (isFirst && stateIdentity(evaluate(state)) !== stateIdentity(next)) {
            throw new InvalidValueError(
              `model.step must depend only on its arguments, got two results for the same ${f}`,
            );
          }
          isFirst = false;
          return next;
        },
      };
    },
  };
}

function stepOnce(model: Model, state: unknown, operation: ModelOperation): unknown {
  const { f, output } = operation;
  const result: unknown = model.step(copyOf(valueOf(state)), operation);
  if (!Array.isArray(result) || result.length !== 2 || typeof result[0] !== "boolean") {
    const given = Array.isArray(result) ? `[${result.map(typeName).join(", ")}]` : typeName(result);
    throw new InvalidTypeError(`model.step must return [boolean, state] for ${f}, got ${given}`);
  }
  if (result[0]) return snapshotOf(result[1]);
  if (output !== undefined) return ILLEGAL;
  // A model that overlooks the missing output would otherwise reject valid histories.
  throw new InvalidValueError(
    `model.step rejected an indeterminate ${f}: when output is undefined, return [true, next], or [true, state] if the operation cannot take effect`,
  );
}

/** A copy of a mutable state, with the fingerprint that identifies it. */
class Snapshot {
  readonly value: unknown;
  readonly identity: string;

  constructor(state: unknown) {
    this.identity = SNAPSHOT_PREFIX + fingerprint(state, "a model's state");
    this.value = copyOf(state);
  }
}

/** Distinguishes a fingerprint from a state that is a string. */
const SNAPSHOT_PREFIX = "\0";

/** Returns a state in the form that the search stores. Most primitives are their own identity. */
function snapshotOf(state: unknown): unknown {
  const isAmbiguous =
    typeof state === "string" ? state.startsWith(SNAPSHOT_PREFIX) : Object.is(state, -0);
  return isAmbiguous || isReference(state) ? new Snapshot(state) : state;
}

function valueOf(stored: unknown): unknown {
  return stored instanceof Snapshot ? stored.value : stored;
}

function stateIdentity(stored: unknown): unknown {
  return stored instanceof Snapshot ? stored.identity : stored;
}

function isReference(value: unknown): boolean {
  return Object(value) === value || typeof value === "symbol";
}

/** Lists an object's own properties and the methods of its class. */
function propertyNames(object: object): string[] {
  const prototype = Reflect.getPrototypeOf(object);
  const isPlain = prototype === null || Reflect.getPrototypeOf(prototype) === null;
  const own = Object.getOwnPropertyNames(object).filter((name) => name !== "constructor");
  return isPlain ? own : [...own, ...propertyNames(prototype)];
}
