/**
 * Installs a program into the cache either completely or not at all.
 *
 * @module
 */
import { renameSync, statSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

import { removeAfterExit } from "./tool.ts";

/** A function that creates a program in the new directory `root`, with scratch files in `work`. */
export type ProgramInstaller = (root: string, work: string) => Promise<unknown>;

/** Age at which a work directory must be left over from a crash of the whole machine. */
const ABANDONED_MS = 2 * 3_600_000;

/**
 * Installs a program in a work directory, verifies it and renames it to `destination`. If two calls
 * race, the first to finish wins.
 *
 * @param verify Rejects if the program in the given directory does not work on this machine.
 */
export async function installInCache(
  destination: string,
  install: ProgramInstaller,
  verify: (root: string) => Promise<void>,
): Promise<void> {
  const prefix = `${destination}.part-`;
  await mkdir(dirname(destination), { recursive: true });
  await removeAbandoned(prefix);
  const work = await mkdtemp(prefix);
  const cancelCleanup = removeAfterExit(work);
  try {
    const root = join(work, "root");
    await install(root, work);
    await verify(root);
    const inode = (): number | undefined => statSync(destination, { throwIfNoEntry: false })?.ino;
    const existing = inode();
    if (existing !== undefined) {
      // Move a broken copy aside, unless another call has replaced it in the meantime.
      await verify(destination).catch(() => {
        if (inode() === existing) renameUnlessRaced(destination, join(work, "broken"));
      });
    }
    renameUnlessRaced(root, destination);
  } finally {
    await rm(work, { recursive: true, force: true, maxRetries: 3 });
    cancelCleanup();
  }
}

function renameUnlessRaced(from: string, to: string): void {
  try {
    renameSync(from, to);
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (!["ENOENT", "ENOTEMPTY", "EEXIST"].includes(code)) throw error;
  }
}

async function removeAbandoned(prefix: string): Promise<void> {
  for (const name of await readdir(dirname(prefix))) {
    if (!name.startsWith(basename(prefix))) continue;
    const directory = join(dirname(prefix), name);
    const changedMs = statSync(directory, { throwIfNoEntry: false })?.mtimeMs;
    if (changedMs === undefined || Date.now() - changedMs < ABANDONED_MS) continue;
    await rm(directory, { recursive: true, force: true });
  }
}
