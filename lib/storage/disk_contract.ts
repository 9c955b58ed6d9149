/**
 * The interface to a node's persistent storage. Implemented by disk.ts (memory) and file_disk.ts.
 *
 * @module
 */

/**
 * Storage that survives restarts, organized as named lists of records. Each change is atomic and
 * durable when the call returns, so a node can persist a decision before it responds.
 *
 * Data lasts for one `hearsay test` run, or as long as the directory in `HEARSAY_DISK` exists.
 * Otherwise, for example under Maelstrom, it is held in memory and lost on exit.
 *
 * Names are 1 to 64 characters from a-z, 0-9, _ and -. Methods throw `InvalidValueError` for an
 * invalid name, `StorageUnavailableError` on I/O failure and `StorageCorruptError` for a corrupt
 * file.
 */
export interface Disk {
  /** Appends records atomically: after a crash, either all or none of them are present. */
  append(name: string, ...records: readonly DiskRecord[]): void;
  /** Replaces all records atomically: after a crash, either the old or the new list is present. */
  write(name: string, records: Iterable<DiskRecord>): void;
  /**
   * Iterates over all records in order. They are read in chunks, so they need not all fit in
   * memory.
   */
  records(name: string): Iterable<Uint8Array>;
  /** Iterates over all records in order, decoded as UTF-8 strings. */
  texts(name: string): Iterable<string>;
}

/** A record to store. Strings are encoded as UTF-8. */
export type DiskRecord = string | Uint8Array;
