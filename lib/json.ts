/**
 * JSON with lossless large integers. `JSON.parse` rounds 9007199254740993 to 9007199254740992,
 * which makes distinct IDs compare equal.
 *
 * Integer literals are parsed exactly: always as a `number` within the safe range and as a `bigint`
 * outside it, so `===` works. Literals with a fraction or exponent are doubles, as in most
 * languages: `1.0` is 1, and `1e20` stays a `number` and is serialized with its exponent.
 *
 * Parsed values round-trip. Input without 16 consecutive digits is processed at native `JSON`
 * speed.
 *
 * @module
 */

declare global {
  interface JSON {
    parse(
      text: string,
      reviver: (key: string, value: unknown, context: { readonly source?: string }) => unknown,
    ): unknown;
    /** Returns an object that `stringify` serializes verbatim as `text`. */
    rawJSON(text: string): object;
  }
}

/** A JSON number. Integers outside the safe range are `bigint`s. */
export type JsonNumber = number | bigint;

/** A JSON value. Integers beyond 2^53 are represented as `bigint`. */
export type Json =
  | null
  | boolean
  | JsonNumber
  | string
  | readonly Json[]
  | { readonly [key: string]: Json };

/** Minimum number of digits in an integer above `Number.MAX_SAFE_INTEGER`. */
const UNSAFE_INTEGER_DIGITS = 16;

const INTEGER = /^-?\d+$/;

/**
 * Parses JSON, returning unsafe integers as `bigint`s.
 *
 * @throws SyntaxError if `text` is not valid JSON.
 *
 * @example
 * ```ts
 * import { parseJson } from "./json.ts";
 * console.log(parseJson("[7, 9007199254740993]")); // [ 7, 9007199254740993n ]
 * ```
 */
export function parseJson(text: string): unknown {
  return hasLongNumber(text) ? JSON.parse(text, reviveBigInt) : JSON.parse(text);
}

/** Parses JSON as {@linkcode parseJson} does, or returns `undefined` if it is malformed. */
export function tryParseJson(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

/**
 * Like `JSON.stringify`, but serializes a `bigint` as an integer literal.
 *
 * @example
 * ```ts
 * import { stringifyJson } from "./json.ts";
 * console.log(stringifyJson({ id: 9007199254740993n })); // {"id":9007199254740993}
 * ```
 */
export function stringifyJson(value: unknown, indent?: number): string {
  if (typeof value === "bigint") return String(value);
  let text: string | undefined;
  try {
    text = JSON.stringify(value, undefined, indent);
  } catch {
    // `JSON.stringify` throws on bigints, so retry with a replacer that handles them. Any other
    // error will be thrown again.
    return JSON.stringify(value, replaceBigInt, indent);
  }
  return text !== undefined && hasLongNumber(text)
    ? JSON.stringify(value, replaceBigInt, indent)
    : text;
}

/**
 * Removes the control characters from the strings in JSON text, so that a file from someone else
 * cannot control the terminal, forge a line of output or reverse its text. Line breaks and tabs
 * become a space, and the others U+FFFD.
 */
export function replaceControls(json: string): string {
  return json.replaceAll(
    /(\\\\)|((?:\\[nrt])+)|\\[bf]|\\u(?:00[0189]\p{AHex}|007[fF]|202[a-eA-E]|206[6-9])|[\u007f-\u009f\u202a-\u202e\u2066-\u2069]/gu,
    (_, backslash?: string, spaces?: string) => backslash ?? (spaces ? " " : "\uFFFD"),
  );
}

/** Returns whether `value` is a non-null, non-array object. */
export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function isNumber(value: unknown): value is JsonNumber {
  return typeof value === "number" || typeof value === "bigint";
}

export function isInteger(value: unknown): value is JsonNumber {
  return typeof value === "bigint" || Number.isInteger(value);
}

export function greater(a: JsonNumber, b: JsonNumber): JsonNumber {
  return a < b ? b : a;
}

export function successor(integer: JsonNumber): JsonNumber {
  const approximate = Number(integer) + 1;
  return Number.isSafeInteger(approximate) ? approximate : BigInt(integer) + 1n;
}

function reviveBigInt(
  _: string,
  value: unknown,
  { source }: { readonly source?: string },
): unknown {
  if (typeof value !== "number" || Number.isSafeInteger(value)) return value;
  return source !== undefined && INTEGER.test(source) ? BigInt(source) : value;
}

/**
 * Serializes bigints as integer literals. Large `number` values are written in exponential
 * notation, so that they are not parsed back as bigints.
 */
function replaceBigInt(_: string, value: unknown): unknown {
  if (typeof value === "bigint") return JSON.rawJSON(String(value));
  if (typeof value !== "number" || !Number.isInteger(value) || Number.isSafeInteger(value))
    return value;
  return JSON.rawJSON(value.toExponential());
}

/**
 * Returns whether `text` contains 16 consecutive digits. For speed, it samples every 16th character
 * and scans outward from any digit it finds. A run of 16 digits always includes a sampled
 * character.
 */
function hasLongNumber(text: string): boolean {
  // A document that is a single string contains no number.
  if (text.charCodeAt(0) === 0x22) return false;
  for (let at = UNSAFE_INTEGER_DIGITS - 1; at < text.length; at += UNSAFE_INTEGER_DIGITS) {
    if (!isDigit(text, at)) continue;
    let first = at;
    let last = at;
    while (isDigit(text, first - 1)) first -= 1;
    while (isDigit(text, last + 1)) last += 1;
    if (last - first + 1 >= UNSAFE_INTEGER_DIGITS) return true;
  }
  return false;
}

function isDigit(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code >= 0x30 && code <= 0x39;
}
