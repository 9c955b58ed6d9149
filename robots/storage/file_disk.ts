/**
 * A `Disk` backed by journal files (record_file.ts) in one directory. Every change is fsynced
 * before the call returns, so it survives a power failure. Only one process may use a directory.
 *
 * @module
 */
import {
  appendFileSync,
  closeSync,
  existsSync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  renameSync,
} from "node:fs";
import { join } from "node:path";
import { UserError } from "../platform/user_error.ts";
import { asTexts, checkName } from "./disk.ts";
import type { Disk, DiskRecord } from "./disk_contract.ts";
import { StorageUnavailableError } from "./errors.ts";
import { makeDirectories } from "./make_directories.ts";
import {
  encodeFrameBody,
  encodeFile,
  encodeFrame,
  RecordFile,
  encodeTrailer,
} from "./record_file.ts";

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

/** A file open for appending, and the offset at which its last frame ends. */
interface OpenFile {
  readonly file: number;
  end: number;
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
      const opened = this.#open.get(name) ?? this.#openAtEnd(name, path);
      const frame = encodeFrame(encodeFrameBody(records), opened.end);
      appendFileSync(opened.file, frame);
      fdatasyncSync(opened.file);
      opened.end += frame.length;
    });
  }

  /** Writes a temporary file and atomically renames it over the old one. */
  write(name: string, records: Iterable<DiskRecord>): void {
    this.#change(name, (path) => {
      makeDirectories(this.#directory, DIRECTORY_MODE);
      this.#close(name);
      const temporary = `${path}.new`;
      const file = openSync(temporary, "w");
      try {
        for (const chunk of encodeFile(records)) appendFileSync(file, chunk);
        fsyncSync(file);
      } finally {
        closeSync(file);
      }
      renameSync(temporary, path);
      this.#syncDirectory();
    });
  }

  *records(name: string): Generator<Uint8Array, void> {
    const path = this.#pathOf(name);
    let file: number | undefined;
    try {
      file = openSync(path, "r");
      yield* new RecordFile(path, file).records();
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
    for (const [name, { file, end }] of this.#open) {
      try {
        appendFileSync(file, encodeTrailer(end));
        fdatasyncSync(file);
      } catch {
        // Ignore the error. All records are already durable, so a full disk should not make close()
        // fail.
      }
      this.#close(name);
    }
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
    const opened = { file: openSync(path, "a+"), end: 0 };
    this.#open.set(name, opened);
    opened.end = new RecordFile(path, opened.file).end();
    ftruncateSync(opened.file, opened.end);
    return opened;
  }

  #close(name: string): void {
    const opened = this.#open.get(name);
    if (opened === undefined) return;
    this.#open.delete(name);
    closeSync(opened.file);
  }

  /** Syncs the directory to make a rename durable. Windows neither supports nor needs this. */
  #syncDirectory(): void {
    if (process.platform === "win32") return;
    const directory = openSync(this.#directory, "r");
    try {
      fsyncSync(directory);
    } finally {
      closeSync(directory);
    }
  }

  #pathOf(name: string): string {
    return join(this.#directory, checkName(name));
  }
}

/** Wraps a system error so that it is printed as one line without a stack trace. */
function toStorageError(error: unknown, verb: "read" | "write", path: string): unknown {
  if (error instanceof UserError || !(error instanceof Error) || !("code" in error)) return error;
  const rule = `${DISK_VARIABLE} must be a readable and writable directory`;
  return new StorageUnavailableError(`cannot ${verb} ${path}: ${error.message} (${rule})`);
}
