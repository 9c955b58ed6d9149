/**
 * Field checks for user-supplied objects. They are written by hand because `hearsay/simulation`
 * must not load a validation library.
 *
 * @module
 */
import { quote } from "../../../../lib/format.ts";
import { isObject } from "../../../../lib/json.ts";
import { InvalidTypeError } from "../../../../lib/errors.ts";

/** Creates the error for a value that is not what `subject` must be. */
export function mismatchError(subject: string, expected: string, value: unknown): InvalidTypeError {
  // Objects may be circular, so name only their type.
  const actual = typeof value === "object" && value !== null ? typeOf(value) : quote(value);
  return new InvalidTypeError(`${subject} must be ${expected}, got ${actual}`);
}

/** Describes the type of a value, such as `a string` or `an array`. */
export function typeOf(value: unknown): string {
  if (value === undefined) return "undefined";
  if (value === null) return "null";
  if (Number.isNaN(value)) return "NaN";
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

/**
 * Verifies that `value` is an object whose fields `names` are functions, and returns it.
 *
 * @throws InvalidTypeError otherwise.
 */
export function checkObject(
  subject: string,
  value: unknown,
  names: readonly string[] = [],
): Readonly<Record<string, unknown>> {
  if (!isObject(value)) throw mismatchError(subject, "an object", value);
  for (const name of names)
    checkType(`property "${name}" of ${subject}`, "a function", value[name]);
  return value;
}

/** @throws InvalidTypeError unless {@linkcode typeOf} describes `value` as `expected`. */
export function checkType(subject: string, expected: string, value: unknown): void {
  if (typeOf(value) !== expected) throw mismatchError(subject, expected, value);
}

/** @throws InvalidTypeError if one of `names` is not in `known`. */
export function checkKnown(
  subject: string,
  names: readonly string[],
  known: readonly string[],
): void {
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw new InvalidTypeError(
    `${subject} has the unknown property ${quote(unknown)}; expected one of ${known.join(", ")}`,
  );
}
