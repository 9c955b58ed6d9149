/**
 * Makes `sim.redis` in a child process use a chosen server.
 *
 * @module
 */
import { realpathSync, symlinkSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import type { RedisBinary } from "../../../../redis/server/binary.ts";
import { tempDirectory } from "../../../support/hearsay.ts";

/**
 * Returns the variables that put a server first on PATH.
 *
 * @param write Creates the executable instead of a link to `binary`.
 */
export function firstOnPath(
  binary: RedisBinary,
  write = (path: string): void => symlinkSync(binary.path, path),
): Record<string, string> {
  const directory = tempDirectory();
  // This name is preferred, wherever another server is on PATH.
  write(join(directory, "valkey-server"));
  const libraries = binary.libraryPath ?? join(dirname(realpathSync(binary.path)), "../lib");
  return { PATH: directory + delimiter + process.env["PATH"], LD_LIBRARY_PATH: libraries };
}
