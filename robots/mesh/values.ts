/**
 * Values and keys of a mesh as its replicated map holds them.
 *
 * ```text
 * value   JSON as its text, after a space when it is ephemeral
 *         bytes after another one: 1 when they are ephemeral, or 0
 * key     kind of the collection, its name, 0, the key in it
 * ```
 *
 * @module
 */
import { utf8 } from "../crdt/bytes.ts";
import type { KvValue } from "../crdt/kv_write.ts";
import { parseJson, stringifyJson } from "../engine/json.ts";

/** What JSON can say. Integers beyond 2^53 are a `bigint`. */
export type Json =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly Json[]
  | { readonly [key: string]: Json };

/** JSON, or bytes. */
export type Value = Json | Uint8Array;

/** What can be written: also objects of an interface, which TypeScript does not take for JSON. */
export type Writable = Value | object;

/** Largest value, bytes: 100 KiB. A message has to hold it. */
export const VALUE_BYTES_MAX = 100 * 1024;

/** Longest key. With the largest value it fits into a message, whatever its characters are. */
export const KEY_LENGTH_MAX = 8000;

const JSON_TYPES = new Set(["string", "boolean", "bigint"]);

/** JSON may begin with it. */
const EPHEMERAL = " ";

/**
 * Encodes a value.
 *
 * @throws TypeError when it is neither JSON nor bytes, RangeError when it is too large.
 */
export function encodeValue(value: Writable, ephemeral = false): KvValue {
  const isBytes = value instanceof Uint8Array;
  // Throws for circles.
  const text = isBytes ? "" : stringifyJson(value);
  // An object may say that it is nothing in JSON.
  const flaw = isBytes
    ? undefined
    : (flawOf(value) ?? (text === undefined ? "nothing" : undefined));
  if (flaw !== undefined)
    throw new TypeError(`cannot keep a value because it must be JSON or bytes: got ${flaw}`);
  const length = isBytes ? value.length : lengthOf(text);
  if (length > VALUE_BYTES_MAX)
    throw new RangeError(
      `cannot keep a value because it must have at most ${VALUE_BYTES_MAX} bytes: got ${length}`,
    );
  if (!isBytes) return ephemeral ? EPHEMERAL + text : text;
  const bytes = new Uint8Array(1 + length);
  bytes[0] = Number(ephemeral);
  bytes.set(value, 1);
  return bytes;
}

/** In bytes, for texts that may be too long. */
function lengthOf(text: string): number {
  // A character has at most three.
  return text.length <= VALUE_BYTES_MAX / 3 ? text.length : utf8(text).length;
}

/** What JSON would leave out or make something else of. */
function flawOf(value: unknown): string | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (typeof value !== "object") return JSON_TYPES.has(typeof value) ? undefined : typeof value;
  // A date says itself what it is in JSON.
  if (value === null || "toJSON" in value) return undefined;
  if (Array.isArray(value)) return flawIn(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null)
    return `a ${value.constructor.name}`;
  return flawIn(Object.values(value).filter((field) => field !== undefined));
}

/** Of the first value that has one. */
function flawIn(values: readonly unknown[]): string | undefined {
  for (const value of values) {
    const flaw = flawOf(value);
    if (flaw !== undefined) return flaw;
  }
  return undefined;
}

/**
 * @param key With the prefix of its collection.
 * @throws RangeError when it is too long, or no text.
 */
export function checkKey(key: string): void {
  if (!key.isWellFormed())
    throw new RangeError("cannot keep a value because its key must be valid Unicode");
  if (key.length > KEY_LENGTH_MAX)
    throw new RangeError(
      `cannot keep a value because its key must have at most ${KEY_LENGTH_MAX} characters: got ${key.length}`,
    );
}

/** `undefined` for what no member of ours can have written. */
export function decodeValue(value: KvValue): Value | undefined {
  if (typeof value !== "string") return new Uint8Array(value.subarray(1));
  try {
    return parseJson(value) as Json;
  } catch {
    return undefined;
  }
}

export function isEphemeral(value: KvValue): boolean {
  return typeof value === "string" ? value.startsWith(EPHEMERAL) : value[0] === 1;
}

/** Kinds of collections. */
export const KIND = { map: "m", merged: "g", counter: "c", set: "s", log: "l" } as const;

const SEPARATOR = "\0";

/**
 * What all keys of a collection begin with.
 *
 * @throws RangeError for a name with a character that separates names from keys.
 */
export function prefixOf(kind: (typeof KIND)[keyof typeof KIND], name: string): string {
  if (!name.includes(SEPARATOR)) return `${kind}${name}${SEPARATOR}`;
  throw new RangeError(
    "cannot open a collection because its name must not contain the character 0",
  );
}

/** The prefix of the collection that a key is in. */
export function collectionOf(key: string): string {
  return key.slice(0, key.indexOf(SEPARATOR) + 1);
}

/** A key as people read it: after the name of its collection, without the name of the life that has a share. */
export function labelOf(key: string): string {
  const [collection = "", ...rest] = key.split(SEPARATOR);
  const isShared = collection.startsWith(KIND.merged) || collection.startsWith(KIND.counter);
  const parts = [collection.slice(1), ...(isShared ? rest.slice(0, -1) : rest)];
  return parts.filter((part) => part !== "").join("/");
}
