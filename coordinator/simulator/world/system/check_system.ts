/**
 * Checks whether a value is a system that can be simulated.
 *
 * @module
 */

const FUNCTIONS = ["create", "operation", "invariants", "converged"] as const;

/** Why a value is no {@linkcode System}; `undefined` when it is one. */
export function flawOfSystem(value: unknown): string | undefined {
  const given = value as Readonly<Record<string, unknown>> | undefined | null;
  const missing = FUNCTIONS.find((name) => typeof given?.[name] !== "function");
  if (missing === undefined) return undefined;
  const got = value === undefined ? "no default export" : typeof given?.[missing];
  return `its default export must have the functions ${FUNCTIONS.join(", ")}: got ${got} for ${missing}`;
}
