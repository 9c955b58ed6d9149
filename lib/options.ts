/**
 * Validation of options objects.
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "./errors.ts";
import { quote } from "./format.ts";

/**
 * Rejects unknown options, so that a misspelled name does not silently select the default.
 *
 * @throws InvalidValueError if `options` has a property that is not in `names`.
 */
export function checkOptionNames(options: object, names: readonly string[]): void {
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  throw new InvalidValueError(
    `option name must be one of ${names.join(", ")}, got ${quote(unknown)}`,
  );
}

/** The allowed results of `typeof` (separated by `|`), the requirement in words, and its check. */
export type OptionRule = readonly [
  types: string,
  requirement: string,
  isValid?: (value: never) => boolean,
];

/**
 * Validates an options object. An option whose value is `undefined` counts as absent.
 *
 * @throws InvalidTypeError if `options` or one of its values has the wrong type.
 * @throws InvalidValueError if an option is unknown or fails its check.
 */
export function checkOptions(options: unknown, rules: Readonly<Record<string, OptionRule>>): void {
  if (typeof options !== "object" || options === null || Array.isArray(options))
    throw new InvalidTypeError(`options must be an object, got ${quote(options)}`);
  checkOptionNames(options, Object.keys(rules));
  for (const [name, rule] of Object.entries(rules)) {
    const value = (options as Record<string, unknown>)[name];
    if (value !== undefined) checkValue(name, value, rule);
  }
}

/**
 * Validates and returns an option or argument.
 *
 * @throws InvalidTypeError if `value` has the wrong type.
 * @throws InvalidValueError if it fails the rule's check.
 */
export function checkValue<T>(
  name: string,
  value: T,
  [types, requirement, isValid]: OptionRule,
): T {
  const hasType = types.split("|").includes(typeof value);
  if (hasType && isValid?.(value as never) !== false) return value;
  const message = `${name} must be ${requirement}, got ${quote(value)}`;
  throw hasType ? new InvalidValueError(message) : new InvalidTypeError(message);
}
