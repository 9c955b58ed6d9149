/**
 * Where hearsay keeps what it can make or fetch again.
 *
 * @module
 */
import { homedir } from "node:os";
import { join } from "node:path";

/** A clone runs from source and has a folder of its own. */
export const RUNS_FROM_SOURCE: boolean = import.meta.filename.endsWith(".ts");

/** `.cache` of a clone, or the user's: an installed package may not be writable. */
export function cacheDirectory(env: NodeJS.ProcessEnv = process.env): string {
  if (RUNS_FROM_SOURCE) return join(import.meta.dirname, "../../.cache");
  return join(env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "hearsay");
}
