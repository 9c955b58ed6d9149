/**
 * Files with cluster keys, one a line: the first encrypts, all of them decrypt.
 *
 * @module
 */
import { UserError } from "../../robots/platform/user_error.ts";
import { TEXT_LENGTH_MIN } from "../../robots/transport/datagrams/keyring.ts";
import { readInput } from "./read_input.ts";

/** @throws UserError (2) when the file cannot be read, is empty or has a key that is too short. */
export function readKeys(path: string): string[] {
  const lines = readInput(path, "key file").toString("utf8").split("\n");
  const keys = lines.map((line) => line.trim()).filter((line) => line !== "");
  if (keys.length === 0)
    throw new UserError(`cannot use the key file ${path}: there is no key in it`, 2);
  const short = keys.find((key) => key.length < TEXT_LENGTH_MIN);
  if (short === undefined) return keys;
  throw new UserError(
    `cannot use the key file ${path}: a key must have at least ${TEXT_LENGTH_MIN} characters, and one has ${short.length}`,
    2,
  );
}
