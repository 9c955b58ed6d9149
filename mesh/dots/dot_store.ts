/**
 * A replicated multi-value map that needs neither a member list nor permanent tombstones (Almeida,
 * Shoker and Baquero 2018, "Delta State Replicated Data Types").
 *
 * Every write and delete has a unique dot, and the causal context records which dots a replica has
 * seen. An entry whose dot is in the context but not in the store was overwritten or deleted, so it
 * is never accepted again. An entry whose dot is outside the context is new.
 *
 * A delta is merged only as a whole, and only after its dependencies (the paper's causal
 * delta-merging condition). A replica therefore never drops a value without also receiving the
 * write that replaced it, and replicas with equal contexts have equal entries.
 *
 * The robots' engine (robots/engine/) and crdt/ do not use this store. They merge any message at any
 * time, which makes them easy to teach and cheap to simulate in large numbers, but they can represent a
 * deletion only as a permanent tombstone. Long-running servers delete and expire keys, so the mesh must
 * be able to forget them. That needs causal delivery, for which every robot would otherwise have to pay.
 *
 * @module
 */
import type { HlcTimestamp } from "../../lib/hybrid_logical_clock.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";
import { CausalContext } from "./causal_context.ts";
import {
  countEntries,
  type Delta,
  type DeltaSection,
  type Entry,
  type EntryValue,
  type Expiry,
  requiredContext,
  type SeqRange,
} from "./delta.ts";
import { KeyIndex } from "./key_index.ts";
import { KeyTable } from "./key_table.ts";
import { ITEMS_PER_STEP, Pacer } from "./pacer.ts";
import { type AppliedSection, type Removals, Tombstones } from "./tombstones.ts";
import { findGaps, mergeRanges, rangesInclude, WriterEntries } from "./writer_entries.ts";

/** Typical encoded size of an entry without its key and value. */
const ENTRY_OVERHEAD_BYTES = 14;

/** Typical encoded size of a removed range. */
const REMOVAL_BYTES = 5;

export interface WriteOptions {
  readonly expiry?: Expiry | undefined;
  /** Selects the entries that the write replaces. The others remain as siblings. @default all */
  readonly replaces?: (sibling: Entry) => boolean;
}

/**
 * One replica of the map.
 *
 * @example
 * ```ts
 * import { DotStore } from "./dot_store.ts";
 * const a = new DotStore("a1");
 * const b = new DotStore("b1");
 * a.set("x", "hello", { era: 0, wallMs: 1, counter: 0, node: "a" });
 * const write = a.commit();
 * b.merge(write);
 * b.delete("x");
 * b.commit();
 * b.tombstones.trim(0);
 * b.merge(write); // The context shows that this write was deleted.
 * a.merge(b.deltaSince(a.context.versions));
 * console.log(a.size, b.size); // 0 0
 * ```
 */
export class DotStore {
  readonly writer: string;
  readonly index: KeyIndex;
  /** The dots seen so far. Local changes are added when they are committed. */
  readonly context = new CausalContext();
  readonly tombstones = new Tombstones();
  readonly #byWriter = new Map<string, WriterEntries>();
  readonly #heads = new Map<string, number>();
  readonly #pacer = new Pacer();
  /** The local removals since the last commit or save. */
  #recentRemovals: Removals = new Map();
  /** The local removals that have been saved, but not committed. */
  #savedRemovals: Removals = new Map();
  /** The sequence number of the last local change that has been saved or committed. */
  #savedSeq = 0;
  /** The latest save since the last commit. */
  #lastSave: Delta = [];
  #uncommittedBytes = 0;
  #lastSeq = 0;
  #size = 0;

  /**
   * @param writer Name for local writes. It must never be reused, even after a restart.
   * @param index Receives the entries. Stores that have no writer in common may share an index.
   */
  constructor(writer: string, index: KeyIndex = new KeyIndex()) {
    this.writer = writer;
    this.index = index;
  }

  /** Number of entries, including all siblings. */
  get size(): number {
    return this.#size;
  }

  /** The sequence number of the latest local change, which need not be committed. */
  get lastSeq(): number {
    return this.#lastSeq;
  }

  /** Approximate encoded size of the next commit. */
  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }

  /**
   * The heads: the latest dots, on which no other change in the context depends. A replica that has
   * seen them has seen the whole context, so they serve as a short summary of it.
   */
  get heads(): VersionVector {
    return this.#heads;
  }

  /** Returns the entry with the given dot, unless it has been removed or was never seen. */
  entryAt(writer: string, seq: number): Entry | undefined {
    return this.#entriesIn(writer, [seq, seq])[0];
  }

  /** Writes a value that replaces this store's entries for `key`. */
  set(
    key: string,
    value: EntryValue,
    { era, wallMs, counter, node }: HlcTimestamp,
    options?: WriteOptions,
  ): void {
    const { writer } = this;
    const entry: Entry = { era, wallMs, counter, node, writer, seq: ++this.#lastSeq, key, value };
    if (options?.expiry !== undefined) entry.expiry = options.expiry;
    this.#uncommittedBytes += estimateBytes(entry);
    this.#add(
      entry,
      (sibling) => (options?.replaces?.(sibling) ?? true) && this.#unlinkLocally(sibling),
    );
  }

  /** Removes this store's entries for `key` and returns whether there were any. */
  delete(key: string): boolean {
    const sizeBefore = this.#size;
    if (sizeBefore > 0) this.index.update(key, (sibling) => this.#unlinkLocally(sibling));
    if (this.#size === sizeBefore) return false;
    // A delete uses up a dot, so that contexts show which replicas have applied it.
    this.#lastSeq += 1;
    return true;
  }

  /**
   * Removes the entries that a section lists as removed, without recording a change for peers. Use
   * it only for expired entries: a peer that later syncs with this replica finds the entries
   * missing, and concludes that they were deleted.
   */
  evict({ writer, removed }: DeltaSection): void {
    for (const range of removed)
      for (const entry of this.#entriesIn(writer, range)) this.#remove(entry);
  }

  /** Returns the local changes since the last commit. The delta is empty if there are none. */
  commit(): Delta {
    const committedSeq = this.context.get(this.writer);
    if (this.#lastSeq === committedSeq) return [];
    // A dot must have the same dependencies in the journal as on peers, so later merges do not count.
    const heads = this.#lastSeq === this.#savedSeq ? requiredContext(this.#lastSave) : this.#heads;
    const removals = addRemovals(this.#recentRemovals, this.#savedRemovals);
    const delta = this.#localDelta(committedSeq, removals, heads);
    this.#lastSave = [];
    this.#recentRemovals = new Map();
    this.#savedRemovals = new Map();
    this.#savedSeq = this.#lastSeq;
    this.#uncommittedBytes = 0;
    this.#advance(delta);
    return delta;
  }

  /**
   * Returns the local changes since the last commit or save, and leaves them in the next commit too.
   * A journal can thus get every change at once, while peers get large commits. A replica that is
   * restored from only some of the saves can merge the commit on top of them. If such a replica
   * sends saved changes back, commit before merging them.
   */
  save(): Delta {
    if (this.#lastSeq === this.#savedSeq) return [];
    const delta = this.#localDelta(this.#savedSeq, this.#recentRemovals, this.#heads);
    this.#lastSave = delta;
    if (this.#recentRemovals.size > 0) {
      addRemovals(this.#savedRemovals, this.#recentRemovals);
      this.#recentRemovals = new Map();
    }
    this.#savedSeq = this.#lastSeq;
    return delta;
  }

  /**
   * Returns everything that a replica with the context `remote` is missing. Local changes must be
   * committed, and no merge may be in progress. Only a replica that has seen all of `remote` may
   * merge the result: {@linkcode canMerge} cannot check writers that the delta omits.
   */
  deltaSince(remote: VersionVector): Delta {
    const missed = this.tombstones.missedBy(remote);
    const delta: DeltaSection[] = [];
    for (const [writer, seq] of this.context.versions) {
      const removed =
        missed === undefined
          ? findGaps([1, seq], this.#entriesIn(writer, [1, seq]))
          : mergeRanges(missed.get(writer) ?? []);
      const requires = versionOf(remote, writer);
      if (requires < seq) {
        const entries = this.#entriesIn(writer, [requires + 1, seq]);
        delta.push({ writer, requires, seq, removed, entries });
      } else if (Iterator.from(removed).some(() => true))
        delta.push({ writer, requires: 0, seq: 0, removed, entries: [] });
    }
    return delta;
  }

  /** Returns whether this replica has seen everything that `delta` depends on. */
  canMerge(delta: Delta): boolean {
    return delta.every(({ writer, requires }) => requires <= this.context.get(writer));
  }

  /** Returns whether `delta` has any dots that this replica has not seen. */
  isNew(delta: Delta): boolean {
    return delta.some(({ writer, seq }) => seq > this.context.get(writer));
  }

  /** Merges a delta for which {@linkcode canMerge} is true. Merging it again has no effect. */
  merge(delta: Delta): void {
    Array.from(this.mergeInSteps(delta));
  }

  /**
   * Like {@linkcode merge}, but pauses regularly so that a large delta does not block the event
   * loop. During a pause, the caller may read, write and commit, but not start another merge.
   * Reads then show some keys before the merge and others after it.
   */
  *mergeInSteps(delta: Delta): Generator<void, void> {
    if (!this.isNew(delta)) return;
    const unseen: AppliedSection[] = [];
    for (const section of delta) unseen.push(yield* this.#unseenPart(section));
    // Advance the context before changing any entry, so that a commit that is made during a pause
    // depends on the entire delta.
    this.#advance(unseen);
    yield* this.#addEntries(unseen);
    yield* this.#applyRemovals(unseen);
    if (this.#pacer.endMerge()) yield;
  }

  /** Removes all entries from the index and returns them. The store must not be used afterward. */
  discard(): Entry[] {
    const entries = [...this.#byWriter.values()].flatMap((each) => each.within([1, Infinity]));
    for (const entry of entries) this.#remove(entry);
    return entries;
  }

  /** Returns the local changes after `requires`, which depend on `heads`. */
  #localDelta(requires: number, removals: Removals, heads: VersionVector): AppliedSection[] {
    const { writer } = this;
    const seq = this.#lastSeq;
    const entries = this.#entriesIn(writer, [requires + 1, seq]);
    const delta = [{ writer, requires, seq, removed: removedOf(removals, writer), entries }];
    const addOther = (other: string, head: number): void => {
      const removed = removedOf(removals, other);
      if (other !== writer)
        delta.push({ writer: other, requires: head, seq: 0, removed, entries: [] });
    };
    for (const [other, head] of heads) addOther(other, head);
    for (const other of removals.keys()) if (!heads.has(other)) addOther(other, 0);
    return delta;
  }

  /** Filters out the entries and removals that this replica has already applied. */
  *#unseenPart(section: DeltaSection): Generator<void, AppliedSection> {
    const { writer, requires, seq } = section;
    const seenSeq = this.context.get(writer);
    const removed: SeqRange[] = [];
    for (const range of section.removed) {
      if (range[1] > seenSeq || this.#entriesIn(writer, range).length > 0) removed.push(range);
      if (this.#pacer.shouldPause()) yield;
    }
    const start = section.entries.findIndex((entry) => entry.seq > seenSeq);
    const entries = start === -1 ? [] : section.entries.slice(start);
    return { writer, requires, seq: seq > seenSeq ? seq : 0, removed, entries };
  }

  /** Adds a delta's entries, and removes the old entries of their keys that the delta lists. */
  *#addEntries(delta: readonly AppliedSection[]): Generator<void, void> {
    const removals = new Map(delta.map(({ writer, removed }) => [writer, removed]));
    const unlinkIfRemoved = (sibling: Entry): boolean =>
      rangesInclude(removals.get(sibling.writer) ?? [], sibling.seq) && this.#unlink(sibling);
    const entryCount = countEntries(delta);
    if (entryCount < ITEMS_PER_STEP) {
      for (const { entries } of delta)
        for (const entry of entries) this.#add(entry, unlinkIfRemoved);
      if (this.#pacer.shouldPause(entryCount)) yield;
      return;
    }
    // Readers run during the pauses, so remove a key's old entries together with the arrival of its
    // last new entry. Removing them earlier could expose an outdated sibling, and removing them
    // later would show a false conflict.
    const lastByKey = new KeyTable<Entry>(this.index.hasher);
    if (this.#size > 0 && delta.some(({ removed }) => removed.length > 0)) {
      yield* forEachEntry(delta, this.#pacer, (entry) => {
        if (this.index.get(entry.key).length > 0) lastByKey.set(entry);
      });
    }
    yield* forEachEntry(delta, this.#pacer, (entry) =>
      this.#add(entry, (sibling) => lastByKey.get(entry.key) === entry && unlinkIfRemoved(sibling)),
    );
  }

  *#applyRemovals(delta: Delta): Generator<void, void> {
    for (const { writer, removed } of delta) {
      for (const range of removed) {
        for (const entry of this.#entriesIn(writer, range)) {
          this.#remove(entry);
          if (this.#pacer.shouldPause()) yield;
        }
        if (this.#pacer.shouldPause()) yield;
      }
    }
  }

  /**
   * Adds a delta's dots to the context and makes them heads. Existing heads that the delta depends
   * on are no longer needed to summarize the context, so they are removed.
   */
  #advance(delta: readonly AppliedSection[]): void {
    for (const { writer, requires, seq } of delta) {
      if (requires >= versionOf(this.#heads, writer)) this.#heads.delete(writer);
      if (seq === 0) continue;
      this.context.advance(writer, seq);
      this.#heads.set(writer, seq);
    }
    this.tombstones.record(delta, this.#size + this.context.versions.size);
  }

  #entriesIn(writer: string, range: SeqRange): Entry[] {
    return this.#byWriter.get(writer)?.within(range) ?? [];
  }

  /**
   * Adds an entry. `unlink` is called for each existing entry of the same key, and returns true if
   * it has removed that entry from this store. The key index then drops that entry too.
   */
  #add(entry: Entry, unlink: (sibling: Entry) => boolean): void {
    const entries = this.#byWriter.get(entry.writer) ?? new WriterEntries();
    if (entries.isEmpty) this.#byWriter.set(entry.writer, entries);
    entries.append(entry);
    this.#size += 1;
    this.index.update(entry.key, unlink, entry);
  }

  /** Removes an entry. Returns false if it is not in this store. */
  #remove(entry: Entry): boolean {
    if (!this.#unlink(entry)) return false;
    this.index.update(entry.key, (sibling) => sibling === entry);
    return true;
  }

  /** Like `#remove`, but leaves updating the key index to the caller. */
  #unlink(entry: Entry): boolean {
    const entries = this.#byWriter.get(entry.writer);
    if (entries === undefined || !entries.remove(entry)) return false;
    if (entries.isEmpty) this.#byWriter.delete(entry.writer);
    this.#size -= 1;
    return true;
  }

  /** Like `#unlink`, but also records the removal for the next commit. */
  #unlinkLocally(entry: Entry): boolean {
    if (!this.#unlink(entry)) return false;
    const { writer, seq } = entry;
    if (seq > this.context.get(writer)) this.#uncommittedBytes -= estimateBytes(entry);
    // No other replica can have an entry that was never saved, so its removal need not be recorded.
    if (writer !== this.writer || seq <= this.#savedSeq) {
      this.#recentRemovals.getOrInsert(writer, []).push([seq, seq]);
      this.#uncommittedBytes += REMOVAL_BYTES;
    }
    return true;
  }
}

/** Adds the ranges of `source` to `target`, and returns `target`. */
function addRemovals(target: Removals, source: Removals): Removals {
  for (const [writer, ranges] of source) {
    const all = target.getOrInsert(writer, []);
    for (const range of ranges) all.push(range);
  }
  return target;
}

function removedOf(removals: Removals, writer: string): SeqRange[] {
  const ranges = removals.get(writer);
  return ranges === undefined ? [] : mergeRanges(ranges);
}

function estimateBytes({ key, value }: Entry): number {
  return ENTRY_OVERHEAD_BYTES + key.length + value.length;
}

function* forEachEntry(
  delta: Delta,
  pacer: Pacer,
  visit: (entry: Entry) => void,
): Generator<void, void> {
  for (const { entries } of delta) {
    for (const entry of entries) {
      visit(entry);
      if (pacer.shouldPause()) yield;
    }
  }
}
