/**
 * Reads switches from environment variables.
 *
 * @module
 */
import { UserError } from "./user_error.ts";

/**
 * Returns true for `1` or `true`, false for `0` or `false`, and `defaultValue` if the variable is
 * empty or unset.
 *
 * @throws UserError (exit code 2) for any other value.
 */
export function booleanFromEnv(
  name: string,
  defaultValue = false,
  env: NodeJS.ProcessEnv = process.env,
): boolean {
  const value = env[name] || String(defaultValue);
  if (["1", "true"].includes(value)) return true;
  if (["0", "false"].includes(value)) return false;
  throw new UserError(`${name} must be 1, true, 0 or false, got "${value}"`, 2);
}
