/**
 * Resolves a run's results directory from the directory name stored in Redis, and examines it.
 *
 * @module
 */
import { access, constants, readFile, stat, statfs } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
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

/** Name of the file that holds the reconstructed secret. */
export const RESULT_FILE = "secret.txt";

/** How long a file operation may take. A USB stick writes the largest secret in this time. */
const DISK_TIMEOUT_SECONDS = 10;

/** Thrown when a file operation hangs, as it does on a network drive whose server is gone. */
export class DiskStalledError extends Error {}

/**
 * Settles with the result of a file operation.
 *
 * @throws DiskStalledError if it takes too long. It cannot be canceled and may still complete.
 */
export function waitForDisk<T>(operation: Promise<T>): Promise<T> {
  return new Promise((fulfill, reject) => {
    // Count timer ticks instead of time, so that a pause of this process is not blamed on the disk.
    let seconds = 0;
    const timer = setInterval(() => {
      if (++seconds < DISK_TIMEOUT_SECONDS) return;
      clearInterval(timer);
      reject(new DiskStalledError(`the disk has not responded for ${seconds} s`));
    }, 1000);
    operation.then(fulfill, reject).finally(() => clearInterval(timer));
  });
}

/** Checks whether `directory` is the coordinator's results directory, as on a shared volume. */
export async function isCoordinatorDirectory(
  directory: string,
  runId: string | undefined,
): Promise<boolean> {
  try {
    const json = await waitForDisk(readFile(join(directory, "run.json"), "utf8"));
    return (JSON.parse(json) as { id?: string }).id === runId;
  } catch {
    return false;
  }
}

/**
 * Returns why a result of `bytes` bytes could not be written to `directory`, or `undefined` if no
 * reason is apparent. The directory need not exist, and nothing is created.
 */
export async function findWriteProblem(
  directory: string,
  bytes: number,
): Promise<string | undefined> {
  try {
    if (!(await stat(directory)).isDirectory()) return `${directory} is not a directory`;
    await access(directory, constants.W_OK | constants.X_OK);
    const space = await statfs(directory).catch(() => undefined);
    // Some network file systems report a size of zero.
    return space?.blocks && space.bavail * space.bsize < bytes ? "the disk is full" : undefined;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const parent = dirname(directory);
    const isMissing = (code === "ENOENT" || code === "ENOTDIR") && parent !== directory;
    return isMissing ? findWriteProblem(parent, bytes) : message;
  }
}
