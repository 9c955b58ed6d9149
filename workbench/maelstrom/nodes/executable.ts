/**
 * Resolves the `--bin` argument to an executable file.
 *
 * @module
 */
import { existsSync, realpathSync, statSync } from "node:fs";
import { basename, delimiter, resolve } from "node:path";
import { isExecutable } from "../../../lib/platform/executable.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { pathOperand, shellCommand } from "../../../lib/platform/shell_command.ts";

/**
 * Looks for `bin` in the working directory and then, if it is a bare name, on PATH. As in
 * Maelstrom, symlinks in a local path are resolved so that a script can find the files next to it.
 * A command found on PATH keeps its name, because some programs behave differently depending on how
 * they are invoked.
 *
 * @throws UserError with exit code 2 if the file is missing or not executable.
 */
export function resolveExecutable(bin: string, path: string = process.env["PATH"] ?? ""): string {
  if (bin === process.execPath) return bin;
  const localPath = resolve(bin);
  const local = filesNamed(localPath);
  const localProgram = local.find(canSpawn);
  if (localProgram !== undefined) return realpathSync(localProgram);
  if (isFile(localPath)) throw notExecutable(bin, localPath);
  const isCommand = basename(bin) === bin;
  const directories = isCommand ? path.split(delimiter).filter(Boolean) : [];
  const files = [...local, ...directories.flatMap((each) => filesNamed(resolve(each, bin)))];
  const program = files.find(canSpawn);
  if (program !== undefined) return program;
  if (process.platform === "win32" && files.length > 0) throw notExecutable(bin, files[0]!);
  if (isCommand && !existsSync(localPath))
    throw new UserError(`cannot run ${bin}: not found in the working directory or on PATH`, 2);
  if (!existsSync(localPath)) throw new UserError(`cannot run ${bin}: no such file`, 2);
  const reason = statSync(localPath).isDirectory() ? "is a directory" : "not a regular file";
  throw new UserError(`cannot run ${bin}: ${reason}`, 2);
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Lists the files that `path` can refer to. On Windows, a command may omit its extension. */
function filesNamed(path: string): string[] {
  const extensions = process.platform === "win32" ? [".com", ".exe", ".bat", ".cmd", ""] : [""];
  return extensions.map((extension) => path + extension).filter(isFile);
}

function canSpawn(file: string): boolean {
  return process.platform === "win32" ? /\.(com|exe)$/i.test(file) : isExecutable(file);
}

function notExecutable(bin: string, file: string): UserError {
  const launcher = /\.(bat|cmd)$/i.test(file) ? ["cmd", "--", "/c"] : ["INTERPRETER", "--"];
  const reason =
    process.platform === "win32"
      ? `Windows starts only .exe files; for a script, use ${shellCommand("--bin", launcher, file)}`
      : `file is not executable; try: ${shellCommand("chmod", "+x", pathOperand(bin))}`;
  return new UserError(`cannot run ${bin}: ${reason}`, 2);
}
