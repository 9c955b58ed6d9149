/**
 * Locates executables.
 *
 * @module
 */
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, join } from "node:path";

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/**
 * Returns the path of the first executable called `name` on `env.PATH`, if any. On Windows, it looks
 * for `name.exe`, because the scripts that PATHEXT also lists cannot be started without a shell.
 */
export function findOnPath(
  name: string,
  env: NodeJS.ProcessEnv,
  platform: NodeJS.Platform = process.platform,
): string | undefined {
  const file = platform === "win32" ? `${name}.exe` : name;
  // Windows spells the variable `Path`, and a copy of `process.env` is case-sensitive.
  const directories = (env["PATH"] ?? env["Path"] ?? "").split(delimiter).filter(Boolean);
  return directories.map((directory) => join(directory, file)).find(isExecutable);
}
