/**
 * Persists a CRDT in a journal and restores it after a restart. New entries must be saved before
 * they are sent or exposed. Under Maelstrom the disk is in memory, so nothing survives a restart.
 *
 * Each record is a list of length-prefixed entries. This works for every type in crdt/, because
 * merging entries is commutative and idempotent.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import type { Reconcilable } from "../reconcile/reconcilable.ts";
import { readEntries, writeEntries } from "../reconcile/entry_transfer.ts";
import { StorageCorruptError } from "../../lib/storage/errors.ts";
import type { Journal } from "../../lib/storage/journal_contract.ts";

/**
 * The journal is compacted once it has grown by this many bytes plus twice the size of the last
 * snapshot. Large snapshots are therefore rewritten less often. Without compaction, every counter
 * increment would stay on disk forever.
 */
const COMPACTION_THRESHOLD_BYTES = 64 * 1024;

/** Maximum entries per snapshot record, so that snapshots can be read and written in chunks. */
const ENTRIES_PER_RECORD = 1000;

export class EntryJournal {
  readonly #journal: Journal;
  readonly #state: Reconcilable;
  /** Slot indexes of the CRDT entries that have not been written to the journal yet. */
  readonly #unsavedSlots = new Set<number>();
  /** Bytes appended since the last snapshot. */
  #addedBytes = 0;
  /** Size of the last snapshot in bytes. */
  #snapshotBytes = 0;
  /** Number of entries loaded at startup, including superseded ones. */
  #loadedCount = 0;

  /**
   * Replays the journal into `state`.
   *
   * @throws StorageCorruptError if a record does not contain valid entries of this data type.
   */
  constructor(journal: Journal, state: Reconcilable) {
    this.#journal = journal;
    this.#state = state;
    for (const record of journal.records) this.#load(record);
    // Estimate the snapshot size, assuming that live and superseded entries have the same average
    // size.
    this.#snapshotBytes = (this.#addedBytes * state.index.count) / Math.max(1, this.#loadedCount);
    this.#addedBytes -= this.#snapshotBytes;
    state.index.subscribe({
      filled: (slot) => void this.#unsavedSlots.add(slot),
      emptied: (slot) => void this.#unsavedSlots.delete(slot),
    });
  }

  /**
   * Appends unsaved entries. With a `DiskJournal` they are durable on return; a file journal must
   * also be flushed.
   *
   * @throws Error if the disk fails. The caller must then stop acknowledging writes.
   */
  save(): void {
    if (this.#unsavedSlots.size === 0) return;
    const entries = Array.from(this.#unsavedSlots, (slot) => this.#state.entryAt(slot));
    const record = encodeRecord(entries);
    this.#journal.append(record);
    this.#unsavedSlots.clear();
    this.#addedBytes += record.length;
    if (this.#addedBytes > COMPACTION_THRESHOLD_BYTES + 2 * this.#snapshotBytes) this.#compact();
  }

  /** Replaces the journal with a snapshot of the state. */
  #compact(): void {
    this.#addedBytes = 0;
    this.#snapshotBytes = 0;
    void this.#journal.snapshot(this.#snapshotRecords());
  }

  /** Yields the state as records. Changes made during iteration are saved after the snapshot. */
  *#snapshotRecords(): Generator<Uint8Array, void> {
    const { entries: state } = this.#state;
    let entries: Uint8Array[] = [];
    for (const key of state.keys()) {
      const entry = state.entry(key);
      if (entry !== undefined) entries.push(entry);
      if (entries.length < ENTRIES_PER_RECORD) continue;
      yield this.#trackSize(encodeRecord(entries));
      entries = [];
    }
    yield this.#trackSize(encodeRecord(entries));
  }

  #trackSize(record: Uint8Array): Uint8Array {
    this.#snapshotBytes += record.length;
    return record;
  }

  #load(record: Uint8Array): void {
    const reader = new ByteReader(record);
    const entries = readEntries(reader);
    // Skip the future-timestamp check, because these entries were validated before they were saved.
    const isValid = reader.end && this.#state.merge(entries, Infinity).kind === "merged";
    if (!isValid)
      throw new StorageCorruptError(
        "cannot load journal: a record contains entries that are not valid for this data type",
      );
    this.#loadedCount += entries.length;
    this.#addedBytes += record.length;
  }
}

function encodeRecord(entries: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter();
  writeEntries(writer, entries);
  return writer.finish();
}
