/**
 * Reads encryption key files, which contain one key per line. The first key is used for encryption,
 * and all keys are accepted for decryption.
 *
 * @module
 */
import { UserError } from "../../robots/platform/user_error.ts";
import { PASSPHRASE_LENGTH_MIN } from "../../robots/transport/datagrams/keyring.ts";
import { readInput } from "./read_input.ts";

/**
 * Reads the encryption keys from a file.
 *
 * @throws UserError (exit code 2) if the file is unreadable, is empty or contains a key that is too
 *   short.
 */
export function readKeys(path: string): string[] {
  const lines = readInput(path, "key file").toString("utf8").split("\n");
  const keys = lines.map((line) => line.trim()).filter((line) => line !== "");
  if (keys.length === 0)
    throw new UserError(`cannot use the key file ${path}: the file contains no keys`, 2);
  const short = keys.find((key) => key.length < PASSPHRASE_LENGTH_MIN);
  if (short === undefined) return keys;
  throw new UserError(
    `cannot use the key file ${path}: a key must have at least ${PASSPHRASE_LENGTH_MIN} characters, got ${short.length}`,
    2,
  );
}
