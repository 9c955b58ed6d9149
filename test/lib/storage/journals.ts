/**
 * Factories that open each journal implementation in a given directory.
 *
 * @module
 */
import { MemoryDisk } from "../../../lib/storage/disk.ts";
import { DiskJournal } from "../../../lib/storage/disk_journal.ts";
import { FileDisk } from "../../../lib/storage/file_disk.ts";
import { openJournal } from "../../../lib/storage/journal.ts";
import type { Journal } from "../../../lib/storage/journal_contract.ts";

type Open = (directory: string) => Promise<Journal>;

/** Implementations that store their records in a file named `journal`. */
export const FILE_JOURNALS: Readonly<Record<string, Open>> = {
  file: openJournal,
  disk: async (directory) => {
    const disk = new FileDisk(directory);
    const journal = new DiskJournal(disk, "journal");
    return Object.assign(journal, { close: async () => disk.close() });
  },
};

const memories = new Map<string, MemoryDisk>();

function memoryOf(directory: string): MemoryDisk {
  const disk = memories.get(directory) ?? new MemoryDisk();
  memories.set(directory, disk);
  return disk;
}

export const JOURNALS: Readonly<Record<string, Open>> = {
  ...FILE_JOURNALS,
  memory: async (directory) => new DiskJournal(memoryOf(directory), "journal"),
};
