/**
 * An exclusive, cross-process directory lock. Node has no file locking API, so this uses an SQLite
 * lock, which the operating system releases when the process exits, even after kill -9.
 *
 * @module
 */
import { join } from "node:path";

/**
 * Locks `directory` until the result is disposed. Returns `undefined` if it is already locked.
 *
 * @param name The empty file that holds the lock.
 */
export function lockDirectory(directory: string, name = ".lock"): Disposable | undefined {
  const { DatabaseSync } = process.getBuiltinModule("node:sqlite");
  const database = new DatabaseSync(join(directory, name));
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
    return database;
  } catch (error) {
    database.close();
    if (!String(error).includes("locked")) throw error;
    return undefined;
  }
}
