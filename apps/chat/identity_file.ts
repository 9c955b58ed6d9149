/**
 * Stores a participant's private key in its data directory.
 *
 * @module
 */
import { dirname, join } from "node:path";
import { type FileSystem, hasErrorCode } from "../../lib/platform/file_system.ts";
import type { Platform } from "../../lib/platform/platform.ts";
import { StorageCorruptError, StorageUnavailableError } from "../../lib/storage/errors.ts";
import { Identity } from "./core/identity.ts";

/** File name of the private key. */
export const KEY_FILE = "identity.pem";

/**
 * Loads the stored identity, or creates and stores a new one. The caller must hold the lock on
 * `directory`.
 *
 * @throws StorageCorruptError if the file does not contain a valid key.
 * @throws StorageUnavailableError if the file cannot be read or written.
 */
export async function loadIdentity(directory: string, platform: Platform): Promise<Identity> {
  const path = join(directory, KEY_FILE);
  const pem = await readOrCreateKey(path, platform).catch(({ message }: Error) => {
    throw new StorageUnavailableError(`cannot access private key ${path}: ${message}`);
  });
  try {
    return Identity.from(pem);
  } catch (error) {
    throw new StorageCorruptError(
      `cannot load private key ${path}: ${(error as Error).message}; restore it from a backup, or move it aside to get a new identity`,
    );
  }
}

async function readOrCreateKey(
  path: string,
  { fileSystem, randomBytes }: Platform,
): Promise<string> {
  try {
    return (await fileSystem.readFile(path)).toString();
  } catch (error) {
    if (!hasErrorCode(error, "ENOENT")) throw error;
  }
  const { pem } = Identity.create(randomBytes);
  await writeKey(fileSystem, path, pem);
  return pem;
}

/** Writes through a temporary file, so that a crash cannot leave a partial key. */
async function writeKey(fileSystem: FileSystem, path: string, pem: string): Promise<void> {
  const temporary = `${path}.new`;
  await fileSystem.remove(temporary);
  const file = await fileSystem.create(temporary);
  try {
    await file.write(0, Buffer.from(pem));
    await file.sync();
  } finally {
    await file.close();
  }
  fileSystem.renameSync(temporary, path);
  await fileSystem.syncDirectory(dirname(path));
}
