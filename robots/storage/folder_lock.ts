/**
 * Locks a folder for one process. Node has no file locks, but its SQLite has, and the operating system
 * releases them when the process ends, even after kill -9.
 *
 * @module
 */
import { join } from "node:path";
import { UserError } from "../platform/user_error.ts";

/** @throws UserError when the folder is in use, or the error of SQLite. */
export function lockDirectory(directory: string): Disposable {
  const { DatabaseSync } = loadSqlite();
  const database = new DatabaseSync(join(directory, ".lock"));
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
    return database;
  } catch (error) {
    database.close();
    if (!String(error).includes("locked")) throw error;
    throw new UserError(
      `cannot use ${directory} because it is in use: each process needs a folder of its own`,
    );
  }
}

/** Loads it only when needed, and without the warning of Node 22 that it is experimental. */
function loadSqlite(): typeof import("node:sqlite") {
  const emitWarning = Object.getOwnPropertyDescriptor(process, "emitWarning")!;
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule("node:sqlite");
  } finally {
    Object.defineProperty(process, "emitWarning", emitWarning);
  }
}
