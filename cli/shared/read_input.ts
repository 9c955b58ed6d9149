/**
 * Files that are named on the command line.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import {
  parseReplay,
  type ReplayFormat,
} from "../../coordinator/simulator/experiment/replay_file.ts";
import { UserError } from "../../robots/platform/user_error.ts";

const REASONS: Record<string, string> = {
  ENOENT: "there is no such file",
  EACCES: "permission denied",
  EISDIR: "it is a folder",
};

/**
 * Reads a file.
 *
 * @param what What it is to be, such as `secret`.
 * @throws UserError (2) when it cannot be read.
 */
export function readInput(path: string, what: string): Buffer {
  if (path === "") {
    throw new UserError(`cannot read the ${what} because its file must have a name: got ""`, 2);
  }
  try {
    return readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UserError(`cannot read the ${what} ${path}: ${REASONS[code ?? ""] ?? message}`, 2);
  }
}

/**
 * Reads a replay file.
 *
 * @throws UserError (2) when it cannot be read or is none of this kind.
 */
export function readReplay<T>(path: string, format: ReplayFormat<T>): T {
  const parsed = parseReplay(readInput(path, "replay file").toString("utf8"), format);
  if (parsed.ok) return parsed.replay;
  throw new UserError(`cannot use the replay file ${path}: ${parsed.problem}`, 2);
}
