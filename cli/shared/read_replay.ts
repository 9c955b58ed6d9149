/**
 * Reads replay files. This is apart from read_input.ts, so that other commands do not load zod.
 *
 * @module
 */
import { existsSync, realpathSync } from "node:fs";
import { dirname, relative, resolve, sep } from "node:path";
import {
  parseReplay,
  REPLAY_BYTES_MAX,
  type ReplayFormat,
} from "../../lib/simulation/replay_file.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { readText } from "../../lib/platform/read_input.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/**
 * Reads a replay file.
 *
 * @throws UserError (exit code 2) if it is unreadable or does not match `format`.
 */
export function readReplay<T>(path: string, format: ReplayFormat<T>): T {
  const parsed = parseReplay(readText(path, "replay file", REPLAY_BYTES_MAX), format);
  if (parsed.ok) return parsed.replay;
  throw usageError(`cannot use the replay file ${path}: ${parsed.problem}`);
}

/**
 * Tells the user which file a replay is about to run. Call it before loading that file. A missing
 * file is left for the loader to report.
 *
 * @throws UserError (exit code 2) if the file, or the target of a link, is hidden or not named like
 *   code. Otherwise, code could arrive with a bug report under a name such as output.log.
 */
export function announceReplayedCode(replayPath: string, codePath: string): void {
  // The loaders remove `..` before they follow links, unlike the operating system.
  if (!existsSync(resolve(codePath))) return;
  const target = realpathSync(resolve(codePath));
  // The user has chosen these two, so a project may itself be inside a hidden directory.
  const directories = [dirname(replayPath), process.cwd()];
  for (const path of [codePath, target]) {
    if (CODE_EXTENSION.test(path) && directories.some((from) => !isHidden(path, from))) continue;
    throw usageError(
      `cannot replay ${replayPath}: it would run ${path}, which is not a visible JavaScript or TypeScript file; if you trust it, rename it and update the replay file`,
    );
  }
  printNotice(`this replay runs the code in ${codePath}`);
}

const CODE_EXTENSION = /\.[cm]?[jt]sx?$/;

/** Returns whether the way from a directory to a file includes a name that starts with a dot. */
function isHidden(path: string, from: string): boolean {
  return relative(from, path)
    .split(sep)
    .some((name) => name.startsWith(".") && name !== "..");
}
