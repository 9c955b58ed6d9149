/**
 * Encoding of mesh keys and values in the replicated map.
 *
 * ```text
 * value   JSON text, prefixed with a space if ephemeral
 *         or bytes, prefixed with a flag byte: 1 if ephemeral, otherwise 0
 * key     collection kind, collection name, NUL, key within the collection
 * ```
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "../errors.ts";
import { utf8 } from "../crdt/bytes.ts";
import type { KvValue } from "../crdt/kv_write.ts";
import { parseJson, stringifyJson } from "../engine/json.ts";

/** A JSON value. Integers beyond 2^53 are represented as `bigint`. */
export type Json =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly Json[]
  | { readonly [key: string]: Json };

/** A stored value: JSON or bytes. */
export type Value = Json | Uint8Array;

/**
 * A value that can be written to the mesh. The type includes `object` because interface types are
 * not assignable to `Json`.
 */
export type MeshInput = Value | object;

/** Maximum value size (100 KiB). A value must fit in one message. */
export const VALUE_BYTES_MAX = 100 * 1024;

/** Maximum key length, chosen so that the longest key and the largest value fit in one message. */
const KEY_LENGTH_MAX = 8000;

const JSON_TYPES = new Set(["string", "boolean", "bigint"]);

/** Prefix that marks a stored value as ephemeral. It is a space, which JSON parsers ignore. */
const EPHEMERAL_PREFIX = " ";

/**
 * Encodes a value for storage.
 *
 * @throws InvalidTypeError if it is neither JSON nor bytes.
 * @throws InvalidValueError if it is too large.
 */
export function encodeValue(value: MeshInput, ephemeral = false): KvValue {
  const isBytes = value instanceof Uint8Array;
  const text = isBytes ? "" : serialize(value);
  // `text` is undefined if the value's `toJSON()` returns undefined.
  const nonJson = isBytes
    ? undefined
    : (findNonJson(value) ?? (text === undefined ? "undefined" : undefined));
  if (nonJson !== undefined)
    throw new InvalidTypeError(`value must be JSON-serializable or a Uint8Array, got ${nonJson}`);
  const length = isBytes ? value.length : lengthOf(text);
  if (length > VALUE_BYTES_MAX)
    throw new InvalidValueError(`value must be at most ${VALUE_BYTES_MAX} bytes, got ${length}`);
  if (!isBytes) return ephemeral ? EPHEMERAL_PREFIX + text : text;
  const bytes = new Uint8Array(1 + length);
  bytes[0] = Number(ephemeral);
  bytes.set(value, 1);
  return bytes;
}

/**
 * Serializes a caller's value as JSON.
 *
 * @throws InvalidTypeError if serialization fails, for example on a circular reference.
 */
export function serialize(value: unknown): string {
  try {
    return stringifyJson(value);
  } catch (cause) {
    if (!(cause instanceof TypeError)) throw cause;
    const [reason] = cause.message.split("\n");
    throw new InvalidTypeError(`cannot serialize value: ${reason}`, { cause });
  }
}

/** Describes the type of a value for an error message, without revealing the value. */
export function describeType(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (Array.isArray(value)) return "an array";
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

/** Describes the first part of `value` that JSON serialization would drop or alter, if any. */
function findNonJson(value: unknown): string | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (typeof value !== "object") return JSON_TYPES.has(typeof value) ? undefined : typeof value;
  // Objects such as dates define their own JSON representation.
  if (value === null || "toJSON" in value) return undefined;
  if (Array.isArray(value)) return findFirstNonJson(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null)
    return `a ${value.constructor.name}`;
  return findFirstNonJson(Object.values(value).filter((field) => field !== undefined));
}

function findFirstNonJson(values: readonly unknown[]): string | undefined {
  for (const value of values) {
    const nonJson = findNonJson(value);
    if (nonJson !== undefined) return nonJson;
  }
  return undefined;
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
export function decodeValue(value: KvValue): Value | undefined {
  if (typeof value !== "string") return new Uint8Array(value.subarray(1));
  try {
    return parseJson(value) as Json;
  } catch {
    return undefined;
  }
}

export function isEphemeral(value: KvValue): boolean {
  return typeof value === "string" ? value.startsWith(EPHEMERAL_PREFIX) : value[0] === 1;
}

/** Key prefix for each kind of collection. */
export const KIND = { map: "m", merged: "g", counter: "c", set: "s", log: "l" } as const;

const SEPARATOR = "\0";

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
    collection.startsWith(KIND.merged) || collection.startsWith(KIND.counter);
  const parts = [collection.slice(1), ...(hasGenerationSuffix ? rest.slice(0, -1) : rest)];
  return parts.filter((part) => part !== "").join("/");
}
