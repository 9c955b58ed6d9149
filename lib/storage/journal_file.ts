/**
 * One open journal file on a `FileSystem`: recovery, durable appends and atomic replacement.
 *
 * @module
 */
import { dirname } from "node:path";
import { type FileSystem, hasErrorCode, type OpenFile } from "../platform/file_system.ts";
import { syncAncestors } from "./ancestors.ts";
import { StorageUnavailableError } from "./errors.ts";
import { FrameQueue } from "./frame_queue.ts";
import { RecordFile } from "./record_file.ts";
import { executeSync, RecordWriter, type WriteStep } from "./record_writer.ts";

/** Limit on the frames held for a retry, so that a long disk outage cannot exhaust memory. */
const RETRY_BYTES_MAX = 16 * 2 ** 20;

export class JournalFile {
  readonly path: string;
  readonly #fileSystem: FileSystem;
  #file: OpenFile;
  /**
   * Whether the file was closed to make way for a replacement. If the rename still fails, for
   * example because a virus scanner has the file open, the next commit reopens it.
   */
  #isReleased = false;
  #writer = new RecordWriter();
  #isNameDurable = false;
  /** The frames that are not synced yet. A failed sync may discard dirty pages, so they are kept. */
  #queue = new FrameQueue(0);
  #writtenLength = 0;
  #syncedLength = 0;
  /** The error of the latest write or commit, if it failed. */
  #failure: { readonly error: unknown } | undefined;
  /** Whether frames are lost that the file needs, so that only a snapshot can repair the journal. */
  #hasGap = false;

  private constructor(fileSystem: FileSystem, path: string, file: OpenFile) {
    this.#fileSystem = fileSystem;
    this.path = path;
    this.#file = file;
  }

  /** Opens and verifies the file without modifying it, or creates it if it is missing. */
  static async open(fileSystem: FileSystem, path: string): Promise<JournalFile> {
    const existing = await fileSystem.open(path).catch((error: unknown) => {
      if (!hasErrorCode(error, "ENOENT")) throw error;
      return undefined;
    });
    const file = existing
      ? new JournalFile(fileSystem, path, existing)
      : await JournalFile.#createTemporary(fileSystem, path, []);
    try {
      await (existing ? file.#recover() : file.#installFirst());
      await file.#syncName();
      return file;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  static async #createTemporary(
    fileSystem: FileSystem,
    path: string,
    records: Iterable<Uint8Array>,
  ): Promise<JournalFile> {
    await fileSystem.remove(temporaryPath(path));
    const file = new JournalFile(fileSystem, path, await fileSystem.create(temporaryPath(path)));
    try {
      await file.#execute(file.#writer.initialize(records));
      file.#startAtEnd();
      return file;
    } catch (error) {
      await file.discard();
      throw error;
    }
  }

  records(): Iterable<Uint8Array> {
    return new RecordFile(this.path, this.#file).records();
  }

  append(record: Uint8Array): void {
    if (this.#failure !== undefined && this.#queue.sizeBytes + record.length > RETRY_BYTES_MAX)
      this.#hasGap = true;
    if (!this.#hasGap) this.#queue.push(record);
  }

  /** See `Journal.write()`. It is safe during a commit, because both write the same bytes. */
  write(): boolean {
    if (this.#failure !== undefined) return false;
    try {
      this.#writeNow();
    } catch (error) {
      this.#failure = { error };
      return false;
    }
    return true;
  }

  /** See `Journal.flushSync()`. It leaves the slots to the commit that may be in progress. */
  syncNow(): void {
    this.#checkNoGap();
    if (this.#syncedLength === this.#queue.end) return;
    this.#writeNow();
    this.#file.blocking.sync();
    this.#checkNotRemoved();
  }

  /** Makes all appended records durable. Calls must not overlap. */
  async commit(): Promise<void> {
    this.#checkNoGap();
    if (this.#isCommitted) return;
    try {
      if (this.#isReleased) await this.#reopen();
      await this.commitFrames();
      await this.#syncName();
      this.#checkNoGap();
      this.#failure = undefined;
    } catch (error) {
      this.#failure = { error };
      this.#writtenLength = this.#syncedLength;
      throw error;
    }
  }

  /** Like {@linkcode commit}, for a replacement that does not have the journal's name yet. */
  async commitFrames(): Promise<void> {
    this.#repair();
    await this.#execute(this.#commitSteps());
  }

  /** Commits and closes the file. Unless the disk has failed, no turn of the event loop passes. */
  async commitAndClose(): Promise<void> {
    try {
      if (this.#failure !== undefined || this.#isReleased) await this.commit();
      else if (!this.#isCommitted) {
        this.#repair();
        executeSync(this.#file.blocking, this.#commitSteps());
        this.#checkNotRemoved();
      }
    } finally {
      this.#file.blocking.close();
    }
  }

  /** Writes `records` to a temporary file, which the caller must put in place or discard. */
  createReplacement(records: Iterable<Uint8Array>): Promise<JournalFile> {
    return JournalFile.#createTemporary(this.#fileSystem, this.path, records);
  }

  /** Writes this replacement's records and renames it over the journal. A commit must follow. */
  replace(current: JournalFile): void {
    this.#writeNow();
    try {
      return this.#install();
    } catch (error) {
      if (!hasErrorCode(error, "EPERM", "EBUSY")) throw error;
    }
    // Windows cannot replace a file that is open. Other systems keep it open, because only its
    // handle reveals whether a rename that failed with an I/O error took effect.
    current.#file.blocking.close();
    current.#isReleased = true;
    this.#install();
  }

  /** Closes and removes this replacement. If removal fails, the next snapshot retries. */
  async discard(): Promise<void> {
    await this.close();
    await this.#fileSystem.remove(temporaryPath(this.path)).catch(() => {});
  }

  /** Closes the file. Ignores errors, since every acknowledged write has been synced. */
  async close(): Promise<void> {
    await this.#file.close().catch(() => {});
  }

  get #isCommitted(): boolean {
    const hasNewFrames = this.#queue.end > this.#writer.state.committedLength;
    return !hasNewFrames && this.#isNameDurable && this.#failure === undefined;
  }

  #writeNow(): void {
    const offset = this.#writtenLength;
    if (offset === this.#queue.end) return;
    this.#repair();
    this.#file.blocking.write(offset, this.#queue.from(offset));
    this.#writtenLength = this.#queue.end;
  }

  /** Blocks, because a truncation in the thread pool could overtake a write. It runs at most once. */
  #repair(): void {
    if (this.#writer.state.hasTornTail) executeSync(this.#file.blocking, this.#writer.repair());
  }

  *#commitSteps(): Generator<WriteStep, void> {
    const offset = this.#writtenLength;
    const { end } = this.#queue;
    if (end === this.#writer.state.committedLength) return;
    if (offset < end) yield { kind: "write", offset, bytes: this.#queue.from(offset) };
    this.#writtenLength = Math.max(this.#writtenLength, end);
    yield { kind: "sync" };
    this.#syncedLength = end;
    this.#queue.dropBefore(end);
    yield* this.#writer.commit(end);
  }

  /** Ensures that a restart will find this file under the journal's name. */
  async #syncName(): Promise<void> {
    this.#checkNotRemoved();
    if (this.#isNameDurable) return;
    await this.#fileSystem.syncDirectory(dirname(this.path));
    this.#isNameDurable = true;
  }

  /** Writes to a removed file succeed, but the data is lost when the file is closed. */
  #checkNotRemoved(): void {
    if (this.#file.isRemoved())
      throw new StorageUnavailableError("cannot write journal: the file was removed");
  }

  #checkNoGap(): void {
    if (this.#hasGap) throw this.#failure!.error;
  }

  #startAtEnd(): void {
    const { length } = this.#writer.state;
    this.#queue = new FrameQueue(length);
    this.#writtenLength = this.#syncedLength = length;
  }

  async #recover(): Promise<void> {
    this.#writer = new RecordWriter(new RecordFile(this.path, this.#file).verify());
    this.#startAtEnd();
    // The previous process may have been killed before a sync. If it left an unfinished snapshot,
    // that stays until the next one, because the caller may yet refuse this directory's records.
    await this.#file.sync();
  }

  /** Installs the first file of a journal, whose directory may be new. */
  async #installFirst(): Promise<void> {
    await syncAncestors(this.#fileSystem, dirname(this.path));
    this.#install();
  }

  #install(): void {
    this.#fileSystem.renameSync(temporaryPath(this.path), this.path);
  }

  async #reopen(): Promise<void> {
    this.#file = await this.#fileSystem.open(this.path);
    this.#isReleased = false;
  }

  async #execute(steps: Iterable<WriteStep>): Promise<void> {
    for (const step of steps) {
      if (step.kind === "write") await this.#file.write(step.offset, step.bytes);
      else if (step.kind === "truncate") this.#file.blocking.truncate(step.length);
      else await this.#file.sync();
    }
  }
}

function temporaryPath(path: string): string {
  return `${path}.new`;
}
