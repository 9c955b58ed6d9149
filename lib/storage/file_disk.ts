/**
 * A `Disk` backed by journal files (record_file.ts) in one directory. Every change is fsynced
 * before the call returns, so it survives a power failure. Only one process may use a directory.
 *
 * @module
 */
import { closeSync, existsSync, fsyncSync, openSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { isError } from "../errors.ts";
import { blockingFile, ignoreOnWindows, readableFile } from "../platform/file_system.ts";
import { makeDirectories } from "../platform/make_directories.ts";
import { UserError } from "../platform/user_error.ts";
import { ancestorsOf, ignoreUnsyncable } from "./ancestors.ts";
import { asTexts, checkName } from "./disk.ts";
import type { Disk, DiskRecord } from "./disk_contract.ts";
import { StorageUnavailableError } from "./errors.ts";
import { RecordFile } from "./record_file.ts";
import { executeSync, frameBodies, RecordWriter } from "./record_writer.ts";

/**
 * Environment variable that holds a node's data directory. `hearsay test` sets it for each node and
 * removes the directory after the run.
 */
export const DISK_VARIABLE = "HEARSAY_DISK";

/**
 * Restricts access to the owner, because the data is usually stored under the system's shared
 * temporary directory.
 */
const DIRECTORY_MODE = 0o700;

/** A file open for appending. */
interface OpenFile {
  readonly file: number;
  readonly writer: RecordWriter;
}

export class FileDisk implements Disk {
  readonly #directory: string;
  readonly #open = new Map<string, OpenFile>();

  /** @param directory Data directory. It is created on the first write. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  append(name: string, ...records: readonly DiskRecord[]): void {
    this.#change(name, (path) => {
      if (records.length === 0) return;
      const { file, writer } = this.#open.get(name) ?? this.#openAtEnd(name, path);
      // A single frame makes the append atomic.
      for (const body of frameBodies(records, Infinity))
        executeSync(blockingFile({ fd: file }), writer.append(body));
    });
  }

  /** Writes a temporary file and atomically renames it over the old one. */
  write(name: string, records: Iterable<DiskRecord>): void {
    this.#change(name, (path) => {
      if (!existsSync(path)) makeDurableDirectory(this.#directory);
      this.#close(name);
      const temporary = `${path}.new`;
      const file = openSync(temporary, "w");
      try {
        executeSync(blockingFile({ fd: file }), new RecordWriter().initialize(records));
      } catch (error) {
        rmSync(temporary, { force: true });
        throw error;
      } finally {
        closeSync(file);
      }
      renameSync(temporary, path);
      syncDirectory(this.#directory);
    });
  }

  *records(name: string): Generator<Uint8Array, void> {
    const path = this.#pathOf(name);
    let file: number | undefined;
    try {
      file = openSync(path, "r");
      yield* new RecordFile(path, readableFile({ fd: file })).records();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT")
        throw toStorageError(error, "read", path);
    } finally {
      if (file !== undefined) closeSync(file);
    }
  }

  texts(name: string): Iterable<string> {
    return asTexts(this.records(name));
  }

  /** Closes all open files. They are reopened if the disk is used again. */
  close(): void {
    for (const name of this.#open.keys()) this.#close(name);
  }

  #change(name: string, action: (path: string) => void): void {
    const path = this.#pathOf(name);
    try {
      action(path);
    } catch (error) {
      // Close the file so that the next write reopens it, which removes any partially written
      // frame.
      this.#close(name);
      throw toStorageError(error, "write", path);
    }
  }

  #openAtEnd(name: string, path: string): OpenFile {
    if (!existsSync(path)) this.write(name, []);
    const file = openSync(path, "r+");
    try {
      const writer = new RecordWriter(new RecordFile(path, readableFile({ fd: file })).verify());
      // An earlier write may have been interrupted between its rename and the directory sync.
      syncDirectory(this.#directory);
      this.#open.set(name, { file, writer });
      return { file, writer };
    } catch (error) {
      closeSync(file);
      throw error;
    }
  }

  #close(name: string): void {
    const opened = this.#open.get(name);
    if (opened === undefined) return;
    this.#open.delete(name);
    closeSync(opened.file);
  }

  #pathOf(name: string): string {
    return join(this.#directory, checkName(name));
  }
}

function makeDurableDirectory(path: string): void {
  makeDirectories(path, DIRECTORY_MODE);
  for (const ancestor of ancestorsOf(path)) {
    try {
      syncDirectory(ancestor);
    } catch (error) {
      ignoreUnsyncable(error);
    }
  }
}

/** Makes the names in a directory durable. */
function syncDirectory(path: string): void {
  const directory = openSync(path, "r");
  try {
    fsyncSync(directory);
  } catch (error) {
    ignoreOnWindows(error);
  } finally {
    closeSync(directory);
  }
}

/** Wraps a system error so that it is printed as one line without a stack trace. */
function toStorageError(error: unknown, verb: "read" | "write", path: string): unknown {
  if (error instanceof UserError || !isError(error) || !("code" in error)) return error;
  const rule = `${DISK_VARIABLE} must be a readable and writable directory`;
  return new StorageUnavailableError(`cannot ${verb} ${path}: ${error.message} (${rule})`);
}
