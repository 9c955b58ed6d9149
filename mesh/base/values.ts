/**
 * Encoding of mesh keys and values in the replicated map.
 *
 * ```text
 * value   JSON text or bytes
 * key     collection kind, collection name, NUL, key within the collection
 * ```
 *
 * @module
 */
import { isUint8Array } from "node:util/types";
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { utf8 } from "../../lib/bytes.ts";
import type { EntryValue } from "../dots/delta.ts";
import { isObject, type Json, parseJson, stringifyJson, tryParseJson } from "../../lib/json.ts";
import { checkOptionNames } from "../../lib/options.ts";

export type { Json };

/**
 * A stored value: JSON or bytes. Writing anything that would be read back as another type throws,
 * such as a `Date`, nested bytes, or a `bigint` that is a safe integer.
 */
export type Value = Json | Uint8Array;

/** A JSON value to write. The type includes `object`, because interfaces are not assignable to `Json`. */
export type JsonInput = Json | object;

/** A value to write: JSON or bytes. */
export type MeshInput = JsonInput | Uint8Array;

/** The type accepted by a collection of `V`. An untyped collection also accepts interfaces. */
export type InputOf<V> = V | (Json extends V ? object : never);

/** Maximum value size (100 KiB). A value must fit in one message. */
const VALUE_BYTES_MAX = 100 * 1024;

/** Maximum key length, chosen so that the longest key and the largest value fit in one message. */
const KEY_LENGTH_MAX = 8000;

/** Maximum nesting of arrays and objects. Much deeper values overflow the stack when serialized. */
const DEPTH_MAX = 256;

/**
 * Encodes a value for storage or for a message.
 *
 * @throws InvalidTypeError if it is neither JSON nor bytes.
 * @throws InvalidValueError if it is too large.
 */
export function encodeValue(value: MeshInput, bytesMax: number = VALUE_BYTES_MAX): EntryValue {
  const encoded = isUint8Array(value)
    ? new Uint8Array(value)
    : encodeJson(value, "JSON or a Uint8Array");
  const length = typeof encoded === "string" ? lengthOf(encoded) : encoded.length;
  if (length <= bytesMax) return encoded;
  throw new InvalidValueError(`value must be at most ${bytesMax} bytes, got ${length}`);
}

/**
 * Returns the size that counts toward the limit of 100 KiB per value. Use it to validate input
 * before writing anything, or to apply a lower limit.
 *
 * @throws InvalidTypeError if the value is neither JSON nor a Uint8Array.
 * @throws InvalidValueError if the value is too large or nested too deeply to be stored.
 */
export function valueSizeBytes(value: MeshInput): number {
  return Buffer.byteLength(encodeValue(value));
}

/**
 * Returns a deep copy of a value, as a peer would receive it.
 *
 * @throws InvalidTypeError if it is not JSON.
 */
export function copyJson<V extends JsonInput>(value: V): V {
  return parseJson(encodeJson(value, "JSON")) as V;
}

/**
 * Serializes a value so that the result does not depend on the order of object fields.
 *
 * @throws InvalidTypeError if it is not JSON.
 */
export function canonicalJson(value: JsonInput): string {
  return stringifyJson(sortFields(copyJson(value)));
}

function sortFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortFields);
  if (!isObject(value)) return value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, sortFields(value[name])]));
}

function encodeJson(value: unknown, expected: string): string {
  const nonJson = findNonJson(value, []);
  if (nonJson === undefined) return stringifyJson(value);
  throw new InvalidTypeError(`value must be ${expected}, got ${nonJson}`);
}

/** Checks for an `AbortSignal`, including one of Node's if jsdom has replaced the global class. */
export function isAbortSignal(value: unknown): value is AbortSignal {
  return isObject(value) && Reflect.get(value, Symbol.toStringTag) === "AbortSignal";
}

/** Describes the type of a value for an error message, without revealing the value. */
export function describeType(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (Array.isArray(value)) return "an array";
  if (isAbortSignal(value)) return "an AbortSignal";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

/**
 * Returns `value` after checking its type.
 *
 * @throws InvalidTypeError if it is not a string.
 */
export function checkString(name: string, value: unknown): string {
  if (typeof value === "string") return value;
  throw new InvalidTypeError(`${name} must be a string, got ${describeType(value)}`);
}

/**
 * Returns `value` after checking that it is a finite number.
 *
 * @throws InvalidTypeError if it is not a number.
 * @throws InvalidValueError if it is infinite or NaN.
 */
export function checkFinite(name: string, value: unknown): number {
  if (typeof value !== "number")
    throw new InvalidTypeError(`${name} must be a number, got ${describeType(value)}`);
  if (Number.isFinite(value)) return value;
  throw new InvalidValueError(`${name} must be a finite number, got ${value}`);
}

/**
 * Validates an optional options object against the allowed names and their types.
 *
 * @throws InvalidTypeError if `options` is not a plain object or an option has the wrong type.
 * @throws InvalidValueError if an option is unknown.
 */
export function checkOptionTypes(
  options: unknown,
  types: Readonly<Record<string, "boolean" | "number" | "string" | "any">>,
): void {
  if (options === undefined) return;
  if (!isObject(options) || isAbortSignal(options))
    throw new InvalidTypeError(
      `options must be an object such as { ${Object.keys(types)[0]} }, got ${describeType(options)}`,
    );
  checkOptionNames(options, Object.keys(types));
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && types[name] !== "any" && typeof value !== types[name])
      throw new InvalidTypeError(`${name} must be a ${types[name]}, got ${describeType(value)}`);
  }
}

/**
 * Rejects options that are passed to a method that has none. Methods read them from `arguments`, so
 * that their signatures stay exact. Other extra arguments are allowed, as in `keys.map(map.get, map)`.
 *
 * @throws InvalidValueError if `options` is an object that sets any option.
 */
export function rejectOptions(method: string, options: unknown): void {
  if (!isObject(options)) return;
  const name = isAbortSignal(options)
    ? "signal"
    : Object.keys(options).find((each) => options[each] !== undefined);
  if (name === undefined) return;
  const reason =
    name === "ttlMs" ? "only durable map entries and log entries expire" : "it has no options";
  throw new InvalidValueError(`cannot use ${name} with ${method}: ${reason}`);
}

/**
 * Checks the types of an array argument and its items.
 *
 * @throws InvalidTypeError if `value` is not an array or an item fails `isItem`.
 */
export function checkArray(
  requirement: string,
  value: unknown,
  isItem: (item: unknown) => boolean,
): void {
  if (!Array.isArray(value))
    throw new InvalidTypeError(`${requirement}, got ${describeType(value)}`);
  const index = value.findIndex((item) => !isItem(item));
  if (index !== -1)
    throw new InvalidTypeError(
      `${requirement}, got ${describeType(value[index])} at index ${index}`,
    );
}

/**
 * Returns the size of `text` in UTF-8 bytes. As a shortcut, returns `text.length` if the string is
 * too short to exceed the size limit.
 */
function lengthOf(text: string): number {
  // A UTF-16 code unit encodes to at most three bytes.
  return text.length <= VALUE_BYTES_MAX / 3 ? text.length : utf8(text).length;
}

/**
 * Describes the first part of `value` that would not be read back as it was written, if any.
 *
 * @param ancestors The arrays and objects that contain `value`.
 * @throws InvalidValueError if `value` is nested too deeply.
 */
function findNonJson(value: unknown, ancestors: object[]): string | undefined {
  if (value === null || typeof value === "string" || typeof value === "boolean") return undefined;
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (typeof value === "bigint")
    return Number.isSafeInteger(Number(value)) ? "a bigint that fits in a number" : undefined;
  if (typeof value !== "object") return typeof value;
  if (!isPlain(value)) return `a ${value.constructor?.name || "class instance"}`;
  if ("toJSON" in value && typeof value.toJSON === "function") return "an object with toJSON()";
  if (ancestors.length === DEPTH_MAX) {
    if (new Set(ancestors).size < DEPTH_MAX) return "a circular structure";
    throw new InvalidValueError(`value must be nested at most ${DEPTH_MAX} levels deep`);
  }
  const isArray = Array.isArray(value);
  ancestors.push(value);
  for (const child of isArray ? (value as unknown[]) : Object.values(value)) {
    // An undefined field is omitted, so it still reads as undefined. An array item would be null.
    const nonJson = child === undefined && !isArray ? undefined : findNonJson(child, ancestors);
    if (nonJson !== undefined) return nonJson;
  }
  ancestors.pop();
  return undefined;
}

/**
 * Returns whether `value` is a plain object or array. It counts prototypes instead of comparing
 * them, so that values from another realm, such as a Jest test, are accepted.
 */
function isPlain(value: object): boolean {
  let prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== null && Array.isArray(value)) prototype = Object.getPrototypeOf(prototype);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Validates a key, including its collection prefix.
 *
 * @throws InvalidValueError if it is too long or not valid Unicode.
 */
export function checkKey(key: string): void {
  if (!key.isWellFormed())
    throw new InvalidValueError("key must be valid Unicode, got a lone surrogate");
  if (key.length > KEY_LENGTH_MAX)
    throw new InvalidValueError(
      `key must be at most ${KEY_LENGTH_MAX} characters, got ${key.length}`,
    );
}

/** Decodes a stored value, or returns `undefined` if it is malformed. */
export function decodeValue(value: EntryValue): Value | undefined {
  if (typeof value !== "string") return new Uint8Array(value);
  const parsed = tryParseJson(value) as Json | undefined;
  return isWithinLimits(parsed) ? parsed : undefined;
}

/** Checks parsed JSON for excessive nesting and for numbers that overflowed, such as `1e999`. */
function isWithinLimits(value: unknown, depth = 0): boolean {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object" || value === null) return true;
  const children: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  return depth < DEPTH_MAX && children.every((child) => isWithinLimits(child, depth + 1));
}

/** Key prefix for each kind of collection. */
export const KIND = {
  last: "m",
  max: "x",
  sum: "u",
  custom: "g",
  counter: "c",
  set: "s",
  log: "l",
} as const;

/** Separates the parts of a stored key. */
export const SEPARATOR = "\0";

/**
 * Returns the key prefix of a collection.
 *
 * @throws InvalidValueError if `name` contains NUL, which separates names from keys.
 */
export function prefixOf(kind: (typeof KIND)[keyof typeof KIND], name: string): string {
  checkString("collection name", name);
  if (!name.includes(SEPARATOR)) return `${kind}${name}${SEPARATOR}`;
  throw new InvalidValueError("collection name must not contain a NUL character");
}

/** Returns the collection prefix of a stored key. */
export function collectionOf(key: string): string {
  return key.slice(0, key.indexOf(SEPARATOR) + 1);
}

/** Formats a stored key for display as `collection/key`, without any generation suffix. */
export function labelOf(key: string): string {
  const [collection = "", ...rest] = key.split(SEPARATOR);
  const hasGenerationSuffix =
    collection.startsWith(KIND.sum) || collection.startsWith(KIND.counter);
  const parts = [collection.slice(1), ...(hasGenerationSuffix ? rest.slice(0, -1) : rest)];
  return parts.filter((part) => part !== "").join("/");
}
