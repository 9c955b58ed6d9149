/**
 * Crash-safe atomic file writes.
 *
 * @module
 */
import { createHash, randomInt } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { NODE_FILE_SYSTEM, syncFile } from "../platform/file_system.ts";
import { syncAncestors } from "./ancestors.ts";

const OWNER_ONLY = 0o600;

export function sha256(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

/**
 * Writes a file atomically and durably: write a temporary file, fsync it, rename it, then fsync every
 * directory in `path`, since whoever created one may not have synced it. Removes temporary files left
 * by a previous process of the same `writer`. Only the owner can read the file, because it may hold a
 * secret. If such a file already has the same content, it is only made durable.
 *
 * @param halfway Called when half of the bytes are written, so that a crash can be injected there.
 * @throws Error from node:fs if the directory is not writable.
 */
export async function writeAtomically(
  path: string,
  bytes: Uint8Array,
  writer: string,
  halfway?: () => Promise<void>,
): Promise<void> {
  const directory = dirname(path);
  await mkdir(directory, { recursive: true });
  if (await syncIfInPlace(path, bytes)) return;
  const prefix = `.${basename(path)}.${writer}.`;
  for (const name of await readdir(directory)) {
    if (name.startsWith(prefix) && /^\d+\.tmp$/.test(name.slice(prefix.length)))
      await rm(join(directory, name), { force: true });
  }
  // A process ID would not be unique, because containers can share the directory.
  const temporary = join(directory, `${prefix}${randomInt(2 ** 47)}.tmp`);
  const file = await open(temporary, "wx", OWNER_ONLY);
  try {
    const half = halfway === undefined ? 0 : bytes.length >>> 1;
    await file.writeFile(bytes.subarray(0, half));
    await halfway?.();
    await file.writeFile(bytes.subarray(half));
    await syncFile(file);
    await file.close();
    await rename(temporary, path);
  } catch (error) {
    await file.close().finally(() => rm(temporary, { force: true }));
    throw error;
  }
  await syncAncestors(NODE_FILE_SYSTEM, resolve(path));
}

/**
 * Removes temporary files that crashed writers left next to `path`. Call it only after all writers
 * have stopped.
 */
export async function removeTemporaryFiles(path: string): Promise<void> {
  const directory = dirname(path);
  for (const name of await readdir(directory)) {
    if (name.startsWith(`.${basename(path)}.`) && name.endsWith(".tmp")) {
      await rm(join(directory, name), { force: true });
    }
  }
}

/**
 * Returns whether the file needs no rewriting. If so, syncs it, because the process that wrote it may
 * have been killed before its own sync.
 */
async function syncIfInPlace(path: string, bytes: Uint8Array): Promise<boolean> {
  try {
    // Windows has no permission bits. A file inherits the access rights of its directory.
    const isOwnerOnly = process.platform === "win32" || ((await stat(path)).mode & 0o077) === 0;
    if (!isOwnerOnly || !(await readFile(path)).equals(bytes)) return false;
    const existing = await open(path, "r+");
    await syncFile(existing).finally(() => existing.close());
  } catch {
    return false;
  }
  await syncAncestors(NODE_FILE_SYSTEM, resolve(path));
  return true;
}
