/**
 * Validates a user-supplied system definition.
 *
 * @module
 */

const FUNCTIONS = ["create", "operation", "invariants", "converged"] as const;

/** Returns the reason why `value` is not a {@linkcode System}, or `undefined` if it is valid. */
export function validateSystem(value: unknown): string | undefined {
  const fields = value as Readonly<Record<string, unknown>> | undefined | null;
  const missing = FUNCTIONS.find((name) => typeof fields?.[name] !== "function");
  if (missing === undefined) return undefined;
  if (value === undefined) return "the module has no default export";
  return `property "${missing}" of the default export must be a function, got ${typeof fields?.[missing]}`;
}
