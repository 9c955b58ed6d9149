/**
 * Where a run's results lie, as its processes agree on through Redis.
 *
 * @module
 */
import { resolve } from "node:path";
import type { RunName } from "./keys.ts";

/** Names below the folder for results, and nowhere else. */
const PLAIN_NAME = /^[A-Za-z0-9][\w.-]*$/;

/**
 * Where the results of a run are on this machine.
 *
 * @param folder From Redis, so it must not lead outside of `dir`.
 */
export function resultDirectory(dir: string, run: RunName, directory: string = run): string {
  return resolve(dir, PLAIN_NAME.test(directory) ? directory : run);
}
