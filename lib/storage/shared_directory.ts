/**
 * A data directory that several processes of one machine share. Each locks the first free journal and
 * writes only to that one, but can read all of them. No journal is ever moved or deleted, so their
 * number follows the largest number of processes that have run at the same time.
 *
 * ```text
 * journal/0/journal   the records
 * journal/0/owner     the name of the process that locked this journal last
 * journal/1/...
 * ```
 *
 * An unshared directory has a file named `journal`. Neither kind can therefore be opened as the other,
 * which would show outdated data or none.
 *
 * @module
 */
import { closeSync, openSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { lockDirectory } from "../platform/directory_lock.ts";
import { type FileSystem, hasErrorCode, readableFile } from "../platform/file_system.ts";
import { UserError } from "../platform/user_error.ts";
import { StorageLockedError, StorageUnavailableError } from "./errors.ts";
import { openJournal } from "./journal.ts";
import type { Journal } from "./journal_contract.ts";
import { RecordFile } from "./record_file.ts";

/** The journal of another process, which may have exited. */
export interface OtherJournal {
  readonly directory: string;
  /** The process that had locked the journal last when it was listed, or "" if that is unknown. */
  readonly owner: string;
  /** Returns whether a process is using the journal now. */
  isLocked(): boolean;
  /** Yields the records that the journal has when the iteration begins. It needs no lock. */
  records(): Iterable<Uint8Array>;
}

export interface SharedDirectory {
  /** The journal of this process. */
  readonly journal: Journal;
  /** Lists all other journals. There are none if the directory has been removed. */
  others(): OtherJournal[];
}

/**
 * Locks and opens the first free journal in `directory`, or a new one. Throws like
 * {@linkcode openJournal}, but never `StorageLockedError`.
 *
 * @param owner A name for this process that is never reused.
 */
export async function openSharedDirectory(
  directory: string,
  owner: string,
  fileSystem: FileSystem,
): Promise<SharedDirectory> {
  const parent = resolve(directory, "journal");
  for (let index = 0; ; index++) {
    const ownName = String(index);
    let journal: Journal | undefined;
    try {
      if (statSync(parent, { throwIfNoEntry: false })?.isFile())
        throw new StorageUnavailableError(
          `cannot share ${directory} among workers: it belongs to a single node; use a new directory, and move this one to journal/0 in it`,
        );
      journal = await openJournal(join(parent, ownName), { fileSystem });
      // This file only describes running processes, so it need not survive a power cut.
      writeFileSync(join(parent, ownName, "owner"), owner);
      const others = (): OtherJournal[] =>
        (unlessMissing(() => readdirSync(parent)) ?? [])
          .filter((name) => /^\d+$/.test(name) && name !== ownName)
          .map((name) => otherJournalIn(join(parent, name)));
      return { journal, others };
    } catch (error) {
      if (error instanceof StorageLockedError) continue;
      await journal?.close().catch(() => {});
      if (error instanceof UserError) throw error;
      throw new StorageUnavailableError(
        `cannot use ${directory} as a data directory: ${(error as Error).message}`,
      );
    }
  }
}

function otherJournalIn(directory: string): OtherJournal {
  return {
    directory,
    owner: unlessMissing(() => readFileSync(join(directory, "owner"), "utf8")) ?? "",
    isLocked() {
      const lock = lockDirectory(directory);
      lock?.[Symbol.dispose]();
      return lock === undefined;
    },
    *records() {
      const path = join(directory, "journal");
      const fd = unlessMissing(() => openSync(path, "r"));
      if (fd === undefined) return;
      try {
        yield* new RecordFile(path, readableFile({ fd })).records();
      } finally {
        closeSync(fd);
      }
    },
  };
}

/** Ignores a file that has been removed, or that a starting or crashed process has not created. */
function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!hasErrorCode(error, "ENOENT")) throw error;
    return undefined;
  }
}
