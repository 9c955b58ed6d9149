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
  for (const [name, [types, requirement, isValid]] of Object.entries(rules)) {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined) continue;
    const message = `${name} must be ${requirement}, got ${quote(value)}`;
    if (!types.split("|").includes(typeof value)) throw new InvalidTypeError(message);
    if (isValid?.(value as never) === false) throw new InvalidValueError(message);
  }
}
