/**
 * A durable, append-only list of records in a file. See disk_journal.ts for a variant backed by a
 * node's `Disk`, which may be simulated.
 *
 * Records appended during a write share the next fsync (group commit: DeWitt et al. 1984,
 * "Implementation Techniques for Main Memory Database Systems").
 *
 * @module
 */
import { join } from "node:path";
import { isError } from "../errors.ts";
import { type FileSystem, hasErrorCode, NODE_FILE_SYSTEM } from "../platform/file_system.ts";
import { UserError } from "../platform/user_error.ts";
import { StorageLockedError, StorageUnavailableError } from "./errors.ts";
import { FrameQueue } from "./frame_queue.ts";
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

/** Limit on the records held for a retry, so that a long disk outage cannot exhaust memory. */
const RETRY_BYTES_MAX = 16 * 2 ** 20;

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
 * await first.flush(); // Now it survives a kill.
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
  /** Records that are not yet durable, or `undefined` if they exceeded the retry limit. */
  #unwritten: FrameQueue | undefined = new FrameQueue();
  /** Records appended since the running snapshot started. */
  #sinceSnapshot: FrameQueue | undefined;
  /** A complete snapshot whose rename over the file may take effect at any moment. */
  #incoming: { readonly file: JournalFile; readonly unwritten: FrameQueue } | undefined;
  /** The most recent write error. */
  #error: unknown;
  #isFailing = false;
  /** The end of the chain that serializes access to the file. It never rejects. */
  #lastTask: Promise<void> = Promise.resolve();
  /** A write that has not started yet, so it will include any record appended now. */
  #nextWrite: Promise<void> | undefined;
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
    this.#sinceSnapshot?.push(record);
    if (this.#unwritten === undefined) return;
    this.#unwritten.push(record);
    // While the disk is failing, only flush() retries, so the caller controls the retry rate.
    if (!this.#isFailing) void this.#scheduleWrite();
    else if (this.#unwritten.sizeBytes > RETRY_BYTES_MAX) this.#unwritten = undefined;
  }

  flush(): Promise<void> {
    return this.#closing === undefined ? this.#scheduleWrite() : this.#rejectClosed();
  }

  flushSync(): void {
    // It is unknown which of the two files a restart will find, so both get the records.
    const incoming = this.#incoming;
    incoming?.file.appendSync(incoming.unwritten);
    if (incoming !== undefined && this.#file.isReleased) return;
    if (this.#unwritten === undefined) throw this.#error;
    if (this.#unwritten.sizeBytes === 0) return;
    this.#file.appendSync(this.#unwritten);
    if (incoming === undefined) this.#file.checkNotRemoved();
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
    try {
      await this.#scheduleWrite();
    } finally {
      await this.#file.close();
      this.#lock[Symbol.dispose]();
    }
  }

  #scheduleWrite(): Promise<void> {
    this.#nextWrite ??= this.#enqueue(() => this.#write());
    return this.#nextWrite;
  }

  async #write(): Promise<void> {
    this.#nextWrite = undefined;
    if (this.#unwritten === undefined) throw this.#error;
    if (this.#unwritten.sizeBytes === 0 && !this.#isFailing) return;
    try {
      await this.#file.append(this.#unwritten);
      await this.#file.syncName();
      this.#isFailing = false;
    } catch (error) {
      this.#fail(error);
    }
  }

  async #replace(records: Iterable<Uint8Array>): Promise<void> {
    const sinceSnapshot = new FrameQueue();
    this.#sinceSnapshot = sinceSnapshot;
    try {
      const replacement = await this.#file.createReplacement(records);
      await this.#enqueue(() => this.#switchTo(replacement, sinceSnapshot));
    } finally {
      this.#snapshot = undefined;
      this.#sinceSnapshot = undefined;
    }
  }

  async #switchTo(replacement: JournalFile, sinceSnapshot: FrameQueue): Promise<void> {
    this.#incoming = { file: replacement, unwritten: sinceSnapshot };
    try {
      // These records may have been acknowledged, so they must be durable before the rename.
      await replacement.append(sinceSnapshot);
      await replacement.replace(this.#file);
    } catch (error) {
      this.#incoming = undefined;
      await replacement.discard();
      throw error;
    }
    this.#incoming = undefined;
    const previous = this.#file;
    this.#file = replacement;
    this.#unwritten = sinceSnapshot;
    this.#sinceSnapshot = undefined;
    this.#isFailing = false;
    if (sinceSnapshot.sizeBytes > 0) void this.#scheduleWrite();
    await previous.close();
    await replacement.syncName().catch((error: unknown) => this.#fail(error));
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => {});
    return result;
  }

  #fail(error: unknown): never {
    this.#error = error;
    this.#isFailing = true;
    throw error;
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
