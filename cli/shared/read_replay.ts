/**
 * Reads replay files. This is apart from read_input.ts, so that other commands do not load zod.
 *
 * @module
 */
import { parseReplay, type ReplayFormat } from "../../lib/simulation/replay_file.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { readText } from "../../lib/platform/read_input.ts";

/**
 * Reads a replay file.
 *
 * @throws UserError (exit code 2) if it is unreadable or does not match `format`.
 */
export function readReplay<T>(path: string, format: ReplayFormat<T>): T {
  const parsed = parseReplay(readText(path, "replay file"), format);
  if (parsed.ok) return parsed.replay;
  throw new UserError(`cannot use the replay file ${path}: ${parsed.problem}`, 2);
}
