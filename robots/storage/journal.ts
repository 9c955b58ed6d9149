/**
 * A journal: a list of records that survives its process. This one is a file; disk_journal.ts keeps
 * one on the disk of a node, which may be simulated.
 *
 * Records that are appended during a write are written together, with one fsync (DeWitt et al.
 * 1984, "Implementation Techniques for Main Memory Database Systems": group commit).
 *
 * @module
 */
import { existsSync, fstatSync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ByteWriter } from "../crdt/bytes.ts";
import { UserError } from "../platform/user_error.ts";
import { lockDirectory } from "./folder_lock.ts";
import { makeDirectories } from "./make_folders.ts";
import {
  fileOf,
  FRAME_BYTES,
  frameOf,
  RecordFile,
  TRAILER_BYTES,
  trailerOf,
} from "./record_file.ts";
import { syncDirectory } from "./write_atomically.ts";

export interface Journal {
  /**
   * The records of earlier processes: those of the last snapshot, then those after it. Read them
   * once, before the first append. They are views of large buffers: copy those that you keep.
   */
  readonly records: Iterable<Uint8Array>;
  /**
   * Adds a record and begins to write it. Until it is written it takes memory, so a fast writer must
   * flush regularly.
   */
  append(record: Uint8Array): void;
  /**
   * Resolves when all records appended before are durable. After a failure it rejects until a snapshot
   * has replaced all records, and those since the last success may be lost.
   */
  flush(): Promise<void>;
  /**
   * Replaces all records appended before by these, atomically. Records may be appended meanwhile.
   * `records` is read in parts, so it must stay the same unless the order of records is irrelevant.
   * A call during another snapshot only waits for that one. If a snapshot fails because the disk is
   * full, the journal is unchanged. One that succeeds mends a journal that had failed.
   */
  snapshot(records: Iterable<Uint8Array>): Promise<void>;
  /** Flushes and closes the journal. */
  close(): Promise<void>;
}

/** Readable only by its owner. */
const DIRECTORY_MODE = 0o700;
const FILE_MODE = 0o600;

/**
 * Opens the journal `name` in `folder`, and creates them if necessary. Only one process may use a
 * folder.
 *
 * @param name Of a-z, 0-9, _ and -.
 * @throws UserError when the folder is not writable or in use, or the journal is damaged.
 *
 * @example
 * ```ts
 * import { mkdtempSync } from "node:fs";
 * import { openJournal } from "./journal.ts";
 * const folder = mkdtempSync("/tmp/journal-");
 * const first = await openJournal(folder);
 * first.append(new TextEncoder().encode("hello"));
 * await first.flush(); // Now it survives a kill.
 * await first.close();
 * const second = await openJournal(folder);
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
    throw new UserError(
      `cannot use ${directory} because it must be a folder to write to: ${reason}`,
    );
  }
}

/** The same journal for somebody who has read its records. */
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
  #opened: Opened;
  /** Records that wait for the current write. */
  #batch: ByteWriter | undefined;
  /** The last write. After a failure it and all later ones reject, until a snapshot succeeds. */
  #last: Promise<void> = Promise.resolve();
  #isClosed = false;
  #snapshot: Promise<void> | undefined;
  /** Bodies that were appended since the current snapshot began. */
  #later: Uint8Array[] | undefined;

  constructor(path: string, opened: Opened, lock: Disposable) {
    this.#path = path;
    this.#opened = opened;
    this.#lock = lock;
  }

  get records(): Iterable<Uint8Array> {
    return new RecordFile(this.#path, this.#opened.file.fd).records();
  }

  append(record: Uint8Array): void {
    this.#batch ??= this.#begin();
    this.#batch.bytes(record);
    if (this.#batch.length >= FRAME_BYTES) this.#batch = undefined;
  }

  flush(): Promise<void> {
    return this.#last;
  }

  snapshot(records: Iterable<Uint8Array>): Promise<void> {
    if (this.#isClosed) return this.#last;
    this.#snapshot ??= handled(this.#replace(records));
    return this.#snapshot;
  }

  async close(): Promise<void> {
    await this.#snapshot?.catch(() => {});
    const last = this.#last;
    this.#isClosed = true;
    this.#last = handled(Promise.reject(new Error(`cannot write ${this.#path}: it is closed`)));
    try {
      await last;
      // All records are durable, so a full disk must not fail the close.
      await writeTrailer(this.#opened).catch(() => {});
    } finally {
      await this.#opened.file.close();
      this.#lock[Symbol.dispose]();
    }
  }

  /** Starts a batch that is written after all previous writes. */
  #begin(): ByteWriter {
    const batch = new ByteWriter();
    const later = this.#later;
    const end = (): Uint8Array => {
      if (this.#batch === batch) this.#batch = undefined;
      const body = batch.finish();
      later?.push(body);
      return body;
    };
    this.#last = handled(
      this.#last.then(
        () => writeFrame(this.#opened, end()),
        (error: unknown) => {
          // A snapshot may still save it.
          end();
          throw error;
        },
      ),
    );
    return batch;
  }

  async #replace(records: Iterable<Uint8Array>): Promise<void> {
    this.#batch = undefined;
    const later: Uint8Array[] = [];
    this.#later = later;
    try {
      const fresh = await writeBeside(this.#path, records);
      const takeOver = async (): Promise<void> => {
        if (later.length > 0) await writeFrame(fresh, Buffer.concat(later));
        await this.#opened.file.close();
        this.#opened = fresh;
        await takePlace(this.#path);
      };
      // Whether or not the records before could be written: all are in the snapshot.
      const replaced = this.#last.then(takeOver, takeOver);
      this.#last = handled(replaced);
      await replaced.catch(async (error: unknown) => {
        await fresh.file.close();
        throw error;
      });
    } finally {
      this.#snapshot = undefined;
      this.#later = undefined;
    }
  }
}

/** An open file, and the end of its last frame. */
interface Opened {
  readonly file: FileHandle;
  end: number;
  hasTrailer: boolean;
}

async function openFile(path: string): Promise<Opened> {
  if (!existsSync(path)) {
    const fresh = await writeBeside(path, []);
    await takePlace(path);
    return fresh;
  }
  // An interrupted snapshot.
  await rm(besides(path), { force: true });
  const file = await open(path, "a+");
  try {
    const reader = new RecordFile(path, file.fd);
    const end = reader.end();
    const hasTrailer = reader.hasTrailerAt(end);
    if (!hasTrailer) await file.truncate(end);
    // The last process may have written records without syncing them.
    await file.datasync();
    return { file, end, hasTrailer };
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function writeFrame(opened: Opened, body: Uint8Array): Promise<void> {
  const frame = frameOf(body, opened.end);
  if (opened.hasTrailer) await opened.file.truncate(opened.end);
  opened.hasTrailer = false;
  await opened.file.appendFile(frame);
  await opened.file.datasync();
  // Somebody has removed it, maybe with its folder: nobody could read this again.
  if (fstatSync(opened.file.fd).nlink === 0) throw new Error("the file of the journal was removed");
  opened.end += frame.length;
}

async function writeTrailer({ file, end, hasTrailer }: Opened): Promise<void> {
  if (hasTrailer) return;
  await file.appendFile(trailerOf(end));
  await file.datasync();
}

/** Writes a new file, which then has to take the place of the journal. */
async function writeBeside(path: string, records: Iterable<Uint8Array>): Promise<Opened> {
  await rm(besides(path), { force: true });
  // Append mode avoids a gap after the trailer is truncated.
  const file = await open(besides(path), "a+", FILE_MODE);
  try {
    let end = 0;
    for (const piece of fileOf(records)) {
      await file.appendFile(piece);
      end += piece.length;
    }
    await file.datasync();
    return { file, end: end - TRAILER_BYTES, hasTrailer: true };
  } catch (error) {
    await file.close();
    await rm(besides(path), { force: true });
    throw error;
  }
}

async function takePlace(path: string): Promise<void> {
  await rename(besides(path), path);
  await syncDirectory(dirname(path));
}

function besides(path: string): string {
  return `${path}.new`;
}

/** Prevents an unhandled rejection when the caller does not wait for the promise. */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}
