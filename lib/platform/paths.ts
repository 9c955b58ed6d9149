/**
 * Locates the package root and cache directory, both in a source checkout and in an installed
 * package.
 *
 * @module
 */
import { homedir } from "node:os";
import { join } from "node:path";

/** Whether hearsay is running from a source checkout rather than an installed package. */
export const RUNS_FROM_SOURCE: boolean = import.meta.filename.endsWith(".ts");

/** The directory that contains package.json. Compiled modules are one level deeper, in dist/. */
export const PACKAGE_ROOT: string = join(
  import.meta.dirname,
  RUNS_FROM_SOURCE ? "../.." : "../../..",
);

/**
 * Returns the directory for cached files. A source checkout uses its own `.cache` directory. An
 * installed package may be read-only, so it uses the user's cache directory.
 */
export function cacheDirectory(env: NodeJS.ProcessEnv = process.env): string {
  if (RUNS_FROM_SOURCE) return join(PACKAGE_ROOT, ".cache");
  return join(env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "hearsay");
}
