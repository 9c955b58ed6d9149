/**
 * A file that is whole or not there, whatever happens to its writer.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

const OWNER_ONLY = 0o600;

export function sha256(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

/**
 * Writes a file so that it is either whole or not there: temporary file, fsync, rename, fsync of the
 * folder. What an earlier life of the same `writer` left half-written is removed. A file that is
 * there already with the same bytes is left alone.
 *
 * @param stillMay Asked just before the file takes its place; if not, nothing is left of it.
 * @param halfway Called when half of the bytes stand in the temporary file, which stays as it is if
 *   the process ends there.
 * @returns Whether the file stands there.
 * @throws Error of node:fs when the folder cannot be written.
 */
export async function writeAtomically(
  path: string,
  bytes: Uint8Array,
  writer: string,
  stillMay: () => boolean = () => true,
  halfway?: () => Promise<void>,
): Promise<boolean> {
  const directory = dirname(path);
  await mkdir(directory, { recursive: true });
  if (await holds(path, bytes)) return true;
  const mine = `.${basename(path)}.${writer}.`;
  for (const name of await readdir(directory)) {
    if (name.startsWith(mine) && /^\d+\.tmp$/.test(name.slice(mine.length)))
      await rm(join(directory, name), { force: true });
  }
  const temporary = join(directory, `${mine}${process.pid}.tmp`);
  // A secret is its owner's, unless the file that it replaces was shared.
  const mode = ((await stat(path).catch(() => undefined))?.mode ?? OWNER_ONLY) & 0o777;
  const file = await open(temporary, "wx", mode);
  try {
    const half = halfway === undefined ? 0 : bytes.length >>> 1;
    await file.writeFile(bytes.subarray(0, half));
    await halfway?.();
    await file.writeFile(bytes.subarray(half));
    await file.sync();
  } finally {
    await file.close();
  }
  if (!stillMay()) {
    await rm(temporary, { force: true });
    return false;
  }
  await rename(temporary, path);
  await syncDirectory(directory);
  return true;
}

/** A name is lasting only when its folder is. Windows has no such call and needs none. */
export async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === "win32") return;
  const dir = await open(directory, "r");
  try {
    await dir.sync();
  } finally {
    await dir.close();
  }
}

/** Removes what writers that died left half-written beside `path`. Call it when nobody writes there any more. */
export async function removeHalfWritten(path: string): Promise<void> {
  const directory = dirname(path);
  for (const name of await readdir(directory)) {
    if (name.startsWith(`.${basename(path)}.`) && name.endsWith(".tmp")) {
      await rm(join(directory, name), { force: true });
    }
  }
}

async function holds(path: string, bytes: Uint8Array): Promise<boolean> {
  try {
    return (await readFile(path)).equals(bytes);
  } catch {
    return false;
  }
}
