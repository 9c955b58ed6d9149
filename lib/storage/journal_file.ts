/**
 * One open journal file on a `FileSystem`: recovery, durable appends and atomic replacement.
 *
 * @module
 */
import { dirname } from "node:path";
import { type FileSystem, hasErrorCode, type OpenFile } from "../platform/file_system.ts";
import { syncAncestors } from "./ancestors.ts";
import { StorageUnavailableError } from "./errors.ts";
import type { FrameQueue } from "./frame_queue.ts";
import { RecordFile } from "./record_file.ts";
import { executeSync, RecordWriter, type WriteStep } from "./record_writer.ts";

export class JournalFile {
  readonly path: string;
  readonly #fileSystem: FileSystem;
  #file: OpenFile;
  /**
   * Whether the file was closed to make way for a replacement. If the rename still fails, for
   * example because a virus scanner has the file open, the next write reopens it.
   */
  #isReleased = false;
  #writer = new RecordWriter();
  #isNameDurable = false;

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
      await file.syncName();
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
      return file;
    } catch (error) {
      await file.discard();
      throw error;
    }
  }

  get isReleased(): boolean {
    return this.#isReleased;
  }

  records(): Iterable<Uint8Array> {
    return new RecordFile(this.path, this.#file).records();
  }

  /** Moves the queued frames to the file durably. After a failure, pass the same queue again. */
  append(queue: FrameQueue): Promise<void> {
    // A frame leaves the queue in the step that commits it, so `appendSync` never writes it twice.
    return this.#execute(queue.drain().flatMap((body) => this.#writer.append(body)));
  }

  /** Writes the queued frames before it returns, even while `append` is writing the same queue. */
  appendSync(queue: FrameQueue): void {
    executeSync(this.#file.blocking, this.#writer.appendAhead(queue.peek()));
  }

  /** Writes `records` to a temporary file, which the caller must put in place or discard. */
  createReplacement(records: Iterable<Uint8Array>): Promise<JournalFile> {
    return JournalFile.#createTemporary(this.#fileSystem, this.path, records);
  }

  /** Renames this replacement over the journal. The rename is durable after `syncName`. */
  async replace(current: JournalFile): Promise<void> {
    try {
      return await this.#install();
    } catch (error) {
      if (!hasErrorCode(error, "EPERM", "EBUSY")) throw error;
    }
    // Windows cannot replace a file that is open. Other systems keep it open, because only its
    // handle reveals whether a rename that failed with an I/O error took effect.
    await current.close();
    current.#isReleased = true;
    await this.#install();
  }

  /** Closes and removes this replacement. If removal fails, the next snapshot retries. */
  async discard(): Promise<void> {
    await this.close();
    await this.#fileSystem.remove(temporaryPath(this.path)).catch(() => {});
  }

  /** Ensures that a restart will find this file under the journal's name. */
  async syncName(): Promise<void> {
    if (this.#isReleased) await this.#reopen();
    this.checkNotRemoved();
    if (this.#isNameDurable) return;
    await this.#fileSystem.syncDirectory(dirname(this.path));
    this.#isNameDurable = true;
  }

  /** Writes to a removed file succeed, but the data is lost when the file is closed. */
  checkNotRemoved(): void {
    if (this.#file.isRemoved())
      throw new StorageUnavailableError("cannot write journal: the file was removed");
  }

  /** Closes the file. Ignores errors, since every acknowledged write has been synced. */
  async close(): Promise<void> {
    await this.#file.close().catch(() => {});
  }

  async #recover(): Promise<void> {
    this.#writer = new RecordWriter(new RecordFile(this.path, this.#file).verify());
    // The previous process may have been killed during a commit. If it left an unfinished snapshot,
    // that stays until the next one, because the caller may yet refuse this directory's records.
    await this.#file.sync();
  }

  /** Installs the first file of a journal, whose directory may be new. */
  async #installFirst(): Promise<void> {
    await syncAncestors(this.#fileSystem, dirname(this.path));
    await this.#install();
  }

  #install(): Promise<void> {
    return this.#fileSystem.rename(temporaryPath(this.path), this.path);
  }

  async #reopen(): Promise<void> {
    this.#file = await this.#fileSystem.open(this.path);
    this.#isReleased = false;
  }

  async #execute(steps: Iterable<WriteStep>): Promise<void> {
    if (this.#isReleased) await this.#reopen();
    for (const step of steps) {
      if (step.kind === "write") await this.#file.write(step.offset, step.bytes);
      else if (step.kind === "truncate") await this.#file.truncate(step.length);
      else await this.#file.sync();
    }
  }
}

function temporaryPath(path: string): string {
  return `${path}.new`;
}
