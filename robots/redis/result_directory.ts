/**
 * Resolves a run's results directory from the directory name stored in Redis.
 *
 * @module
 */
import { resolve } from "node:path";
import type { RunName } from "./keys.ts";

/** Matches a single path segment, which prevents path traversal. */
const PLAIN_NAME = /^[A-Za-z0-9][\w.-]*$/;

/**
 * Returns the local results directory of a run.
 *
 * @param directory Untrusted name from Redis. It is ignored if it could escape `dir`.
 */
export function resultDirectory(dir: string, run: RunName, directory: string = run): string {
  return resolve(dir, PLAIN_NAME.test(directory) ? directory : run);
}
