/**
 * An exclusive, cross-process directory lock. Node has no file locking API, so this uses an SQLite
 * lock, which the operating system releases when the process exits, even after kill -9.
 *
 * @module
 */
import { join } from "node:path";
import { StorageLockedError } from "./errors.ts";

/**
 * Locks `directory` until the result is disposed.
 *
 * @throws StorageLockedError if it is already locked. Other SQLite errors are rethrown.
 */
export function lockDirectory(directory: string): Disposable {
  const { DatabaseSync } = loadSqlite();
  const database = new DatabaseSync(join(directory, ".lock"));
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
    return database;
  } catch (error) {
    database.close();
    if (!String(error).includes("locked")) throw error;
    throw new StorageLockedError(
      `cannot lock ${directory}: already in use; each process needs its own directory`,
    );
  }
}

/** Loads SQLite lazily and suppresses the experimental warning on Node 22. */
function loadSqlite(): typeof import("node:sqlite") {
  const emitWarning = Object.getOwnPropertyDescriptor(process, "emitWarning")!;
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule("node:sqlite");
  } finally {
    Object.defineProperty(process, "emitWarning", emitWarning);
  }
}
