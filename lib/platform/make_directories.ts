/**
 * Recursive directory creation. Node's recursive `mkdir` hangs on file systems that report ENOENT
 * for names that cannot be created, such as /proc.
 *
 * @module
 */
import { existsSync, mkdirSync } from "node:fs";
import { dirname } from "node:path";

/**
 * Creates a directory and any missing parents. Does nothing if the path exists.
 *
 * @param mode Permissions for newly created directories.
 * @throws Error from node:fs if a directory cannot be created.
 */
export function makeDirectories(path: string, mode?: number): void {
  try {
    makeDirectory(path, mode);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT" || dirname(path) === path) throw error;
    makeDirectories(dirname(path), mode);
    makeDirectory(path, mode);
  }
}

/** Creates one directory. Ignores EEXIST, since another process may create it concurrently. */
function makeDirectory(path: string, mode: number | undefined): void {
  try {
    mkdirSync(path, mode);
  } catch (error) {
    // Windows and macOS report other codes for the root of a drive.
    if ((error as NodeJS.ErrnoException).code !== "EEXIST" && !existsSync(path)) throw error;
  }
}
