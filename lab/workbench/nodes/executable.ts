/**
 * Resolves the `--bin` argument to an executable file.
 *
 * @module
 */
import { accessSync, constants, realpathSync, statSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { UserError } from "../../../lib/platform/user_error.ts";

/**
 * Looks for `bin` in the working directory and then, if it contains no `/`, on PATH. As in
 * Maelstrom, symlinks in a local path are resolved so that a script can find the files next to it.
 * A command found on PATH keeps its name, because some programs behave differently depending on how
 * they are invoked.
 *
 * @throws UserError with exit code 2 if the file is missing or not executable.
 */
export function resolveExecutable(bin: string, path: string = process.env["PATH"] ?? ""): string {
  const localPath = resolve(bin);
  if (isFile(localPath)) {
    if (!isExecutable(localPath))
      throw new UserError(`cannot run ${bin}: file is not executable (try chmod +x ${bin})`, 2);
    return realpathSync(localPath);
  }
  if (!bin.includes("/")) {
    for (const directory of path.split(delimiter)) {
      const file = join(directory, bin);
      if (directory !== "" && isFile(file) && isExecutable(file)) return resolve(file);
    }
    throw new UserError(`cannot run ${bin}: not found in the working directory or on PATH`, 2);
  }
  const reason =
    statSync(localPath, { throwIfNoEntry: false }) === undefined
      ? "no such file"
      : "is a directory";
  throw new UserError(`cannot run ${bin}: ${reason}`, 2);
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
