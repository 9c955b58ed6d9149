/**
 * User-defined models for the linearizability checker, in the style of Porcupine
 * (https://github.com/anishathalye/porcupine).
 *
 * @module
 */
import { InvalidTypeError } from "../../../lib/errors.ts";
import type { Json } from "../history.ts";
import { typeName } from "./plain_data.ts";

/** An operation as passed to a model. */
export interface ModelOperation<Input = Json, Output = Json> {
  /** The operation name, such as `enqueue`. */
  readonly f: string;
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
  /** Returns the key that an operation accesses. Each key is checked independently. */
  partition?(operation: { readonly f: string; readonly input: Input }): string | number | bigint;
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
 * Returns an operation's partition key, or null if the model has no partitions.
 *
 * @throws InvalidTypeError if the hook does not return a key.
 */
export function partitionKey(model: Model, f: string, input: Json): Json {
  if (model.partition === undefined) return null;
  const key: unknown = model.partition({ f, input: structuredClone(input) });
  if (typeof key === "string" || typeof key === "number" || typeof key === "bigint") return key;
  throw new InvalidTypeError(
    `model.partition must return a string or number for ${f}, got ${typeName(key)}`,
  );
}

/** Lists an object's own properties and the methods of its class. */
function propertyNames(object: object): string[] {
  const prototype = Reflect.getPrototypeOf(object);
  const isPlain = prototype === null || Reflect.getPrototypeOf(prototype) === null;
  const own = Object.getOwnPropertyNames(object).filter((name) => name !== "constructor");
  return isPlain ? own : [...own, ...propertyNames(prototype)];
}
