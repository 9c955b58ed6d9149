/**
 * A durable, append-only list of records in a file. See disk_journal.ts for a variant backed by a
 * node's `Disk`, which may be simulated.
 *
 * Records appended during a flush share the next fsync (group commit: DeWitt et al. 1984,
 * "Implementation Techniques for Main Memory Database Systems").
 *
 * @module
 */
import { join } from "node:path";
import { isError } from "../errors.ts";
import { type FileSystem, hasErrorCode, NODE_FILE_SYSTEM } from "../platform/file_system.ts";
import { UserError } from "../platform/user_error.ts";
import { StorageLockedError, StorageUnavailableError } from "./errors.ts";
import type { Journal } from "./journal_contract.ts";
import { JournalFile } from "./journal_file.ts";

interface JournalOptions {
  /**
   * File name made of a-z, 0-9, _ and -.
   *
   * @default "journal"
   */
  readonly name?: string;
  /** @default NODE_FILE_SYSTEM */
  readonly fileSystem?: FileSystem;
}

/**
 * Opens the journal `name` in `directory`, creating both if necessary, and locks the directory.
 *
 * @throws StorageVersionError if the journal has another format version.
 * @throws StorageLockedError if the directory is already in use.
 * @throws StorageCorruptError if the journal is corrupt.
 * @throws StorageUnavailableError if the directory is not writable.
 *
 * @example
 * ```ts
 * import { mkdtempSync } from "node:fs";
 * import { openJournal } from "./journal.ts";
 * const directory = mkdtempSync("/tmp/journal-");
 * const first = await openJournal(directory);
 * first.append(new TextEncoder().encode("hello"));
 * await first.flush(); // Now it survives a power cut.
 * await first.close();
 * const second = await openJournal(directory);
 * for (const record of second.records) console.log(new TextDecoder().decode(record)); // hello
 * await second.close();
 * ```
 */
export async function openJournal(
  directory: string,
  { name = "journal", fileSystem = NODE_FILE_SYSTEM }: JournalOptions = {},
): Promise<Journal> {
  let lock: Disposable | undefined;
  try {
    await fileSystem.makeDirectories(directory);
    lock = await fileSystem.lockDirectory(directory);
    if (lock === undefined)
      throw new StorageLockedError(
        `cannot lock ${directory}: already in use; each process needs its own directory`,
      );
    return new FileJournal(await JournalFile.open(fileSystem, join(directory, name)), lock);
  } catch (error) {
    lock?.[Symbol.dispose]();
    if (error instanceof UserError) throw error;
    // See shared_directory.ts for the layout that causes this error.
    if (name === "journal" && hasErrorCode(error, "EISDIR"))
      throw new StorageUnavailableError(
        `cannot use ${directory} as a data directory: its journal is a directory; if workers wrote it, open it with the peer "workers"`,
      );
    const reason = isError(error) ? error.message : String(error);
    throw new StorageUnavailableError(`cannot use ${directory} as a data directory: ${reason}`);
  }
}

class FileJournal implements Journal {
  readonly #lock: Disposable;
  #file: JournalFile;
  /** Records appended since the running snapshot started, which its file has yet to get. */
  #sinceSnapshot: Uint8Array[] | undefined;
  /** The end of the chain that serializes commits. It never rejects. */
  #lastTask: Promise<void> = Promise.resolve();
  /** A commit that has not started yet, so it will include any record appended now. */
  #nextCommit: Promise<void> | undefined;
  #snapshot: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(file: JournalFile, lock: Disposable) {
    this.#file = file;
    this.#lock = lock;
  }

  get records(): Iterable<Uint8Array> {
    return this.#file.records();
  }

  append(record: Uint8Array): void {
    if (this.#closing !== undefined) return;
    this.#sinceSnapshot?.push(new Uint8Array(record));
    this.#file.append(record);
  }

  write(): boolean {
    return this.#file.write();
  }

  flush(): Promise<void> {
    if (this.#closing !== undefined) return this.#rejectClosed();
    this.#nextCommit ??= this.#enqueue(() => {
      this.#nextCommit = undefined;
      return this.#file.commit();
    });
    return this.#nextCommit;
  }

  flushSync(): void {
    this.#file.syncNow();
  }

  snapshot(records: Iterable<Uint8Array>): Promise<void> {
    if (this.#closing !== undefined) return this.#rejectClosed();
    this.#snapshot ??= markHandled(this.#replace(records));
    return this.#snapshot;
  }

  close(): Promise<void> {
    this.#closing ??= this.#flushAndRelease();
    return this.#closing;
  }

  async #flushAndRelease(): Promise<void> {
    await this.#snapshot?.catch(() => {});
    await this.#lastTask;
    try {
      await this.#file.commitAndClose();
    } finally {
      this.#lock[Symbol.dispose]();
    }
  }

  async #replace(records: Iterable<Uint8Array>): Promise<void> {
    const sinceSnapshot: Uint8Array[] = [];
    this.#sinceSnapshot = sinceSnapshot;
    try {
      const replacement = await this.#file.createReplacement(records);
      await this.#enqueue(() => this.#switchTo(replacement, sinceSnapshot));
    } finally {
      this.#snapshot = undefined;
      this.#sinceSnapshot = undefined;
    }
  }

  async #switchTo(replacement: JournalFile, sinceSnapshot: Uint8Array[]): Promise<void> {
    const previous = this.#file;
    try {
      // These records may have been acknowledged, so they must be durable before the rename.
      for (const record of sinceSnapshot.splice(0)) replacement.append(record);
      await replacement.commitFrames();
      // No turn passes from here on, so the file under the journal's name always has every record.
      for (const record of sinceSnapshot) replacement.append(record);
      replacement.replace(previous);
    } catch (error) {
      await replacement.discard();
      throw error;
    }
    this.#file = replacement;
    this.#sinceSnapshot = undefined;
    await previous.close();
    await replacement.commit();
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => {});
    return result;
  }

  #rejectClosed(): Promise<void> {
    const error = new StorageUnavailableError(
      `cannot write ${this.#file.path}: the journal is closed`,
    );
    return markHandled(Promise.reject(error));
  }
}

/** Prevents an unhandled rejection when the caller does not wait for the promise. */
function markHandled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}
