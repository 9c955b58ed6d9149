/**
 * The disk of a node as journals (record_file.ts) in one folder. Each change is synced before the
 * call returns, so that it survives a power failure, too. Only one process may use a folder.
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
import { makeDirectories } from "./make_folders.ts";
import { bodyOf, fileOf, frameOf, RecordFile, trailerOf } from "./record_file.ts";

/**
 * The environment variable with the folder of a node. `hearsay test` sets it for each node of a run
 * and removes the folder at the end.
 */
export const DISK_VARIABLE = "HEARSAY_DISK";

/** Readable only by its owner, because it is among the temporary files of all users. */
const DIRECTORY_MODE = 0o700;

/** A file to which frames are appended, and the end of the last one. */
interface Opened {
  readonly file: number;
  end: number;
}

export class FileDisk implements Disk {
  readonly #directory: string;
  readonly #open = new Map<string, Opened>();

  /** @param folder It is made when something is written. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  append(name: string, ...records: readonly DiskRecord[]): void {
    this.#change(name, (path) => {
      if (records.length === 0) return;
      const opened = this.#open.get(name) ?? this.#openAtEnd(name, path);
      const frame = frameOf(bodyOf(records), opened.end);
      appendFileSync(opened.file, frame);
      fdatasyncSync(opened.file);
      opened.end += frame.length;
    });
  }

  /** A new file takes the place of the old one in one step. */
  write(name: string, records: Iterable<DiskRecord>): void {
    this.#change(name, (path) => {
      makeDirectories(this.#directory, DIRECTORY_MODE);
      this.#close(name);
      const fresh = `${path}.new`;
      const file = openSync(fresh, "w");
      try {
        for (const piece of fileOf(records)) appendFileSync(file, piece);
        fsyncSync(file);
      } finally {
        closeSync(file);
      }
      renameSync(fresh, path);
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
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw inWords(error, "read", path);
    } finally {
      if (file !== undefined) closeSync(file);
    }
  }

  texts(name: string): Iterable<string> {
    return asTexts(this.records(name));
  }

  /** Closes its files. It can still be used. */
  close(): void {
    for (const [name, { file, end }] of this.#open) {
      try {
        appendFileSync(file, trailerOf(end));
        fdatasyncSync(file);
      } catch {
        // All records are durable, so a full disk must not fail the close.
      }
      this.#close(name);
    }
  }

  #change(name: string, act: (path: string) => void): void {
    const path = this.#pathOf(name);
    try {
      act(path);
    } catch (error) {
      // Opening it again cuts off a frame that was written in part.
      this.#close(name);
      throw inWords(error, "write", path);
    }
  }

  #openAtEnd(name: string, path: string): Opened {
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

  /** A name is lasting only when its folder is. Windows has no such call and needs none. */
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

/** A failure of the system as one line. This is a problem of the machine, so there is no stack. */
function inWords(error: unknown, verb: "read" | "write", path: string): unknown {
  if (!(error instanceof Error) || !("code" in error)) return error;
  const rule = `the folder of ${DISK_VARIABLE} must be this node's to read and write`;
  return new UserError(`cannot ${verb} ${path} because ${rule}: ${error.message}`);
}
