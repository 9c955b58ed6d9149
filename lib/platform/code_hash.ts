/**
 * Identifies the code of a run or an experiment. A clone, the package and the container image of one
 * commit have the same hash on every operating system, so they can work together.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";
import { RUNS_FROM_SOURCE } from "./paths.ts";

/** The directories whose code can change the values in a row, or a message between machines. */
export const HASHED_DIRECTORIES = [
  "cli/run",
  "coordinator",
  "lab",
  "lib",
  "proto",
  "redis",
  "results",
  "robots",
];

/** The file in which the build stores the hash, because the package has no sources. */
export const CODE_HASH_FILE = "sources.sha256";

/** Returns the SHA-256 hash of the sources that are on disk now, in hexadecimal. */
export function readCodeHash(): string {
  const cwd = join(import.meta.dirname, "../..");
  if (!RUNS_FROM_SOURCE) return readFileSync(join(cwd, CODE_HASH_FILE), "utf8");
  // `globSync` would take longer than reading the files.
  const paths = HASHED_DIRECTORIES.flatMap((directory) =>
    readdirSync(join(cwd, directory), { recursive: true, encoding: "utf8" })
      .map((path) => `${directory}/${path.replaceAll(sep, "/")}`)
      .filter((path) => /\.ts$|^proto\/gen\/[^/]+\.js$/.test(path) && !path.includes("/.")),
  );
  const hash = createHash("sha256");
  for (const path of paths.sort())
    hash.update(readFileSync(join(cwd, path), "utf8").replaceAll("\r\n", "\n"));
  return hash.digest("hex");
}
