/**
 * Validation of options objects.
 *
 * @module
 */
import { InvalidValueError } from "./errors.ts";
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
