/**
 * A durable, append-only list of records in a file. See disk_journal.ts for a variant backed by a
 * node's `Disk`, which may be simulated.
 *
 * Records appended during a write share the next fsync (group commit: DeWitt et al. 1984,
 * "Implementation Techniques for Main Memory Database Systems").
 *
 * @module
 */
import { existsSync, fstatSync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ByteWriter } from "../crdt/bytes.ts";
import { UserError } from "../platform/user_error.ts";
import { lockDirectory } from "./directory_lock.ts";
import { StorageUnavailableError } from "./errors.ts";
import { makeDirectories } from "./make_directories.ts";
import {
  encodeFile,
  FRAME_BYTES,
  encodeFrame,
  RecordFile,
  TRAILER_BYTES,
  encodeTrailer,
} from "./record_file.ts";
import { syncDirectory } from "./write_atomically.ts";

export interface Journal {
  /**
   * The stored records: the last snapshot, followed by later appends. Read them once, before the
   * first append. They are views into large buffers, so copy any that you retain.
   */
  readonly records: Iterable<Uint8Array>;
  /** Queues a record for writing. The queue is unbounded, so a fast writer must flush regularly. */
  append(record: Uint8Array): void;
  /**
   * Resolves once all previously appended records are durable. After a write failure, every flush
   * rejects until a snapshot succeeds. Records appended since the last successful flush may then be
   * lost.
   */
  flush(): Promise<void>;
  /**
   * Atomically replaces all previously appended records. Appends may continue in the meantime.
   * `records` is consumed incrementally, so it must not change unless record order is irrelevant.
   * If a snapshot is already running, this only waits for it. A snapshot that fails on a full disk
   * leaves the journal unchanged; a successful one repairs a failed journal.
   */
  snapshot(records: Iterable<Uint8Array>): Promise<void>;
  /** Flushes and closes the journal. */
  close(): Promise<void>;
}

/** Permissions that make the directory accessible only to its owner. */
const DIRECTORY_MODE = 0o700;
/** Owner-only file permissions. */
const FILE_MODE = 0o600;

/**
 * Opens the journal `name` in `directory`, creating both if necessary, and locks the directory.
 *
 * @param name File name made of a-z, 0-9, _ and -.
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
export async function openJournal(directory: string, name = "journal"): Promise<Journal> {
  let lock: Disposable | undefined;
  try {
    makeDirectories(directory, DIRECTORY_MODE);
    lock = lockDirectory(directory);
    const path = join(directory, name);
    return new FileJournal(path, await openFile(path), lock);
  } catch (error) {
    lock?.[Symbol.dispose]();
    if (error instanceof UserError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw new StorageUnavailableError(`cannot use ${directory} as a data directory: ${reason}`);
  }
}

/** Returns a view of `journal` with empty `records`, for a caller that has already loaded them. */
export function withoutRecords(journal: Journal): Journal {
  return {
    records: [],
    append: (record) => journal.append(record),
    flush: () => journal.flush(),
    snapshot: (records) => journal.snapshot(records),
    close: () => journal.close(),
  };
}

class FileJournal implements Journal {
  readonly #path: string;
  readonly #lock: Disposable;
  #opened: OpenFile;
  /** Records that are waiting for the current write to finish. */
  #batch: ByteWriter | undefined;
  /** The most recent write. After a failure, all writes reject until a snapshot succeeds. */
  #lastWrite: Promise<void> = Promise.resolve();
  #isClosed = false;
  #snapshot: Promise<void> | undefined;
  /** Encoded batches of records that were appended since the current snapshot started. */
  #sinceSnapshot: Uint8Array[] | undefined;

  constructor(path: string, opened: OpenFile, lock: Disposable) {
    this.#path = path;
    this.#opened = opened;
    this.#lock = lock;
  }

  get records(): Iterable<Uint8Array> {
    return new RecordFile(this.#path, this.#opened.file.fd).records();
  }

  append(record: Uint8Array): void {
    this.#batch ??= this.#startBatch();
    this.#batch.bytes(record);
    if (this.#batch.length >= FRAME_BYTES) this.#batch = undefined;
  }

  flush(): Promise<void> {
    return this.#lastWrite;
  }

  snapshot(records: Iterable<Uint8Array>): Promise<void> {
    if (this.#isClosed) return this.#lastWrite;
    this.#snapshot ??= markHandled(this.#replace(records));
    return this.#snapshot;
  }

  async close(): Promise<void> {
    await this.#snapshot?.catch(() => {});
    const last = this.#lastWrite;
    this.#isClosed = true;
    this.#lastWrite = markHandled(
      Promise.reject(new Error(`cannot write ${this.#path}: the journal is closed`)),
    );
    try {
      await last;
      // Ignore errors. All records are already durable, so a full disk should not make close()
      // fail.
      await writeTrailer(this.#opened).catch(() => {});
    } finally {
      await this.#opened.file.close();
      this.#lock[Symbol.dispose]();
    }
  }

  /** Starts a batch that is written after all previous writes. */
  #startBatch(): ByteWriter {
    const batch = new ByteWriter();
    const sinceSnapshot = this.#sinceSnapshot;
    const end = (): Uint8Array => {
      if (this.#batch === batch) this.#batch = undefined;
      const body = batch.finish();
      sinceSnapshot?.push(body);
      return body;
    };
    this.#lastWrite = markHandled(
      this.#lastWrite.then(
        () => writeFrame(this.#opened, end()),
        (error: unknown) => {
          // Close this batch even though the previous write failed, because a snapshot in progress
          // may still persist its records.
          end();
          throw error;
        },
      ),
    );
    return batch;
  }

  async #replace(records: Iterable<Uint8Array>): Promise<void> {
    this.#batch = undefined;
    const sinceSnapshot: Uint8Array[] = [];
    this.#sinceSnapshot = sinceSnapshot;
    try {
      const fresh = await writeTemporary(this.#path, records);
      const swapFiles = async (): Promise<void> => {
        if (sinceSnapshot.length > 0) await writeFrame(fresh, Buffer.concat(sinceSnapshot));
        await this.#opened.file.close();
        this.#opened = fresh;
        await commitTemporary(this.#path);
      };
      // Install the snapshot even if earlier writes failed, because it includes the data from those
      // writes.
      const replaced = this.#lastWrite.then(swapFiles, swapFiles);
      this.#lastWrite = markHandled(replaced);
      await replaced.catch(async (error: unknown) => {
        await fresh.file.close();
        throw error;
      });
    } finally {
      this.#snapshot = undefined;
      this.#sinceSnapshot = undefined;
    }
  }
}

/** An open file and the end offset of its last frame. */
interface OpenFile {
  readonly file: FileHandle;
  end: number;
  hasTrailer: boolean;
}

async function openFile(path: string): Promise<OpenFile> {
  if (!existsSync(path)) {
    const fresh = await writeTemporary(path, []);
    await commitTemporary(path);
    return fresh;
  }
  // Remove the temporary file of an interrupted snapshot.
  await rm(temporaryPath(path), { force: true });
  const file = await open(path, "a+");
  try {
    const reader = new RecordFile(path, file.fd);
    const end = reader.end();
    const hasTrailer = reader.hasTrailerAt(end);
    if (!hasTrailer) await file.truncate(end);
    // The previous process may have written records without syncing them.
    await file.datasync();
    return { file, end, hasTrailer };
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function writeFrame(opened: OpenFile, body: Uint8Array): Promise<void> {
  const frame = encodeFrame(body, opened.end);
  if (opened.hasTrailer) await opened.file.truncate(opened.end);
  opened.hasTrailer = false;
  await opened.file.appendFile(frame);
  await opened.file.datasync();
  // Check that the file still exists. Writes to a deleted file succeed, but the data is lost when
  // the file is closed.
  if (fstatSync(opened.file.fd).nlink === 0)
    throw new StorageUnavailableError("cannot write journal: the file was removed");
  opened.end += frame.length;
}

async function writeTrailer({ file, end, hasTrailer }: OpenFile): Promise<void> {
  if (hasTrailer) return;
  await file.appendFile(encodeTrailer(end));
  await file.datasync();
}

/** Writes `records` to a temporary file, which the caller then renames over the journal. */
async function writeTemporary(path: string, records: Iterable<Uint8Array>): Promise<OpenFile> {
  await rm(temporaryPath(path), { force: true });
  // Open in append mode, so that writes continue at the new end of the file after it is truncated.
  const file = await open(temporaryPath(path), "a+", FILE_MODE);
  try {
    let end = 0;
    for (const chunk of encodeFile(records)) {
      await file.appendFile(chunk);
      end += chunk.length;
    }
    await file.datasync();
    return { file, end: end - TRAILER_BYTES, hasTrailer: true };
  } catch (error) {
    await file.close();
    await rm(temporaryPath(path), { force: true });
    throw error;
  }
}

async function commitTemporary(path: string): Promise<void> {
  await rename(temporaryPath(path), path);
  await syncDirectory(dirname(path));
}

function temporaryPath(path: string): string {
  return `${path}.new`;
}

/** Prevents an unhandled rejection when the caller does not wait for the promise. */
function markHandled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}
