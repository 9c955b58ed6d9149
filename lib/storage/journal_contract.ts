/**
 * The journal interface. It is separate from the implementations, so that the main entry point's
 * declarations do not need Node's types.
 *
 * @module
 */

export interface Journal {
  /**
   * The stored records: the last snapshot, followed by later appends. Read them once, before the
   * first append. They are views into large buffers, so copy any that you retain.
   */
  readonly records: Iterable<Uint8Array>;
  /**
   * Queues a copy of a record. The queue is unbounded, so a fast writer must flush regularly.
   */
  append(record: Uint8Array): void;
  /**
   * Hands the queued records to the operating system before it returns, so that they survive the end
   * of the process, but not yet a power cut. Returns false if that fails or the previous write has
   * failed. Only a flush then tries again, and reports the error.
   */
  write(): boolean;
  /**
   * Resolves once all previously appended records are durable. Rejects with the system error if a
   * write fails. A later flush retries the unwritten records in order. If more than 16 MiB of them
   * accumulate, they are dropped and every flush rejects until a snapshot succeeds.
   */
  flush(): Promise<void>;
  /**
   * Writes and syncs all previously appended records before it returns, for a process that is exiting.
   * It may interrupt a flush, a snapshot or `close()`. Throws the system error if a write fails.
   */
  flushSync(): void;
  /**
   * Atomically replaces all previously appended records. Appends may continue in the meantime.
   * `records` is consumed incrementally, so it must not change unless record order is irrelevant.
   * If a snapshot is already running, this only waits for it. A snapshot that fails on a full disk
   * leaves the journal unchanged; a successful one repairs a failed journal.
   */
  snapshot(records: Iterable<Uint8Array>): Promise<void>;
  /**
   * Flushes and closes the journal. Releases the file and the lock even if the flush fails. It waits
   * for a running flush or snapshot and does the rest synchronously, so flush large amounts first.
   */
  close(): Promise<void>;
}
