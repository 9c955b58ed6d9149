/**
 * Reads key and token files. Both contain one secret per line and may contain `#` comments.
 *
 * @module
 */
import { usageError, type UserError } from "../../lib/platform/user_error.ts";
import {
  parseSecrets,
  PASSPHRASE_LENGTH_MIN,
} from "../../mesh/transport/datagrams/cluster_secret.ts";
import { CREDENTIAL_BYTES_MAX, readText } from "../../lib/platform/read_input.ts";

type SecretKind = "key" | "token";

/**
 * Reads the encryption keys from a file, primary key first.
 *
 * @throws UserError (exit code 2) if the file is unreadable, has no keys or has an invalid line.
 */
export function readKeys(path: string): string[] {
  const keys = readSecrets(path, "key");
  const short = keys.find((key) => key.length < PASSPHRASE_LENGTH_MIN);
  if (short === undefined) return keys;
  const problem = `a key must have at least ${PASSPHRASE_LENGTH_MIN} characters, got ${short.length}`;
  throw invalidFileError(path, "key", problem);
}

/**
 * Reads a bearer token from a file.
 *
 * @throws UserError (exit code 2) if the file is unreadable or does not contain exactly one token.
 */
export function readToken(path: string): string {
  const tokens = readSecrets(path, "token");
  if (tokens.length === 1) return tokens[0]!;
  throw invalidFileError(path, "token", `expected one token, got ${tokens.length}`);
}

function readSecrets(path: string, kind: SecretKind): string[] {
  const text = readText(path, `${kind} file`, CREDENTIAL_BYTES_MAX);
  try {
    const secrets = parseSecrets(text);
    if (secrets.length > 0) return secrets;
  } catch (error) {
    const advice = `generate a ${kind} with 'hearsay mesh keygen'`;
    throw invalidFileError(path, kind, `${(error as Error).message}; ${advice}`);
  }
  throw invalidFileError(path, kind, `the file contains no ${kind}s`);
}

function invalidFileError(path: string, kind: SecretKind, problem: string): UserError {
  return usageError(`cannot use the ${kind} file ${path}: ${problem}`);
}
