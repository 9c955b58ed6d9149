/**
 * Multi-writer logs with a leaderless total order. Each node appends only to its own log, called a
 * lane, and gives each entry a Lamport timestamp, called a slot (Lamport 1978, "Time, Clocks, and
 * the Ordering of Events in a Distributed System"). Slot and lane together form a unique offset
 * that increases within the lane.
 *
 * Each node announces a watermark: a promise to use only higher slots from then on, which its
 * Lamport clock guarantees anyway. Entries become visible up to the lowest watermark of all nodes.
 * Polls therefore return the same sequence on every node, and no entry is ever inserted before a
 * visible one.
 *
 * @module
 */
import { KeyLogs } from "./logs.ts";

/** A record (`r`) or an offset commit (`c`). */
export type LaneEntry =
  | readonly [kind: "r", slot: number, key: string, message: unknown]
  | readonly [kind: "c", slot: number, key: string, offset: number];

/** Consecutive entries from one node's log (lane). */
export interface LaneBatch {
  /** Index of the batch's first entry in the source log. */
  readonly base: number;
  readonly entries: readonly LaneEntry[];
  /** The watermark. Any entry that follows this batch has a Lamport timestamp above this value. */
  readonly promise: number;
  /** Whether the batch reaches the end of the source log. */
  readonly isWhole: boolean;
}

/**
 * Amount by which the Lamport clock jumps after a restart, so that the offsets of lost entries are
 * not reused. The jump covers over an hour of writes at a million per second. A 20-node cluster can
 * restart 100,000 times before offsets overflow.
 */
export const RESTART_SLOT_GAP = 2 ** 32;

interface Lane {
  readonly entries: LaneEntry[];
  promise: number;
  visible: number;
}

export class LaneLog {
  /** The records and commits that are visible to clients. */
  readonly logs = new KeyLogs();
  readonly #lanes: readonly Lane[];
  readonly #local: number;
  readonly #replicatedOnly: boolean;
  /** Whether recovery has finished. Until then, some of this node's own entries may be missing. */
  #isRecovered = false;
  #clock = 0;
  #top = 0;
  /** Number of local entries replicated to all nodes. */
  #replicatedCount = 0;
  /**
   * Highest offset that this node has assigned for each key, including records that are not yet
   * visible.
   */
  readonly #highestOffsets = new Map<string, number>();
  /** For each key, the highest offset that was committed on this node and has reached all nodes. */
  readonly #replicatedCommits = new Map<string, number>();

  /**
   * @param local Index of this node's lane, from 0 to `lanes` - 1.
   * @param replicatedOnly Hides local entries until all nodes have them, so that a crash cannot
   *   lose a visible entry.
   */
  constructor(lanes: number, local: number, replicatedOnly: boolean) {
    this.#lanes = Array.from({ length: lanes }, () => ({ entries: [], promise: 0, visible: 0 }));
    this.#local = local;
    this.#replicatedOnly = replicatedOnly;
  }

  /** Highest Lamport timestamp of any known entry. */
  get top(): number {
    return this.#top;
  }

  get count(): number {
    return this.#lanes.length;
  }

  get length(): number {
    return this.lengthOf(this.#local);
  }

  lengthOf(lane: number): number {
    return this.#lanes[lane]!.entries.length;
  }

  /**
   * Returns a node's watermark: the Lamport timestamp up to which its log is known to be complete.
   */
  promiseOf(lane: number): number {
    return lane === this.#local && this.#isRecovered ? this.#clock : this.#lanes[lane]!.promise;
  }

  /**
   * Ends recovery and allows appends. Call this once every peer has sent its copy of this node's
   * log.
   *
   * @param mayHaveLostEntries Whether entries that this node created before a restart may have been
   *   lost. Their offsets must not be reused.
   */
  complete(mayHaveLostEntries: boolean): void {
    this.#isRecovered = true;
    if (mayHaveLostEntries) this.#clock += RESTART_SLOT_GAP;
    this.#advanceWatermark();
  }

  /** Appends a record to this node's log and returns its offset. */
  send(key: string, message: unknown): number {
    this.#append(["r", this.#clock + 1, key, message]);
    const offset = this.#offsetOf(this.#clock, this.#local);
    this.#highestOffsets.set(key, offset);
    this.#advanceWatermark();
    return offset;
  }

  commit(key: string, offset: number): void {
    this.#append(["c", this.#clock + 1, key, offset]);
    if (!this.#replicatedOnly) this.logs.commit(key, offset);
    this.#advanceWatermark();
  }

  /** Returns whether this offset or a higher one is already committed for `key`. */
  isCommitted(key: string, offset: number): boolean {
    // With `replicatedOnly`, ignore offsets committed by other nodes, because those commits may not
    // be fully replicated yet.
    return (
      offset <=
      (this.#replicatedOnly ? (this.#replicatedCommits.get(key) ?? -1) : this.logs.committed(key))
    );
  }

  /** Returns whether `key` has a known record at or above `offset`. */
  reaches(key: string, offset: number): boolean {
    return this.logs.reaches(key, offset) || offset <= (this.#highestOffsets.get(key) ?? -1);
  }

  batch(lane: number, base: number, limit: number): LaneBatch {
    const all = this.#lanes[lane]!.entries;
    const entries = all.slice(base, base + limit);
    const isWhole = base + entries.length >= all.length;
    const promise = isWhole ? this.promiseOf(lane) : (entries.at(-1)?.[1] ?? 0);
    return { base, entries, promise, isWhole };
  }

  /**
   * Merges a batch into the local copy of a node's log. Returns false without merging if earlier
   * entries are missing.
   */
  merge(lane: number, { base, entries, promise }: LaneBatch): boolean {
    const { entries: existing } = this.#lanes[lane]!;
    if (base > existing.length) return false;
    for (const entry of entries.slice(existing.length - base)) {
      existing.push(entry);
      this.#top = Math.max(this.#top, entry[1]);
      const isVisible = lane !== this.#local || !this.#replicatedOnly;
      if (entry[0] === "c" && isVisible) this.logs.commit(entry[2], entry[3]);
    }
    this.#lanes[lane]!.promise = Math.max(this.#lanes[lane]!.promise, promise);
    this.#clock = Math.max(this.#clock, this.#top, promise);
    this.#advanceWatermark();
    return true;
  }

  /** Records that all nodes have the first `count` local entries. */
  markReplicated(count: number): void {
    if (count <= this.#replicatedCount) return;
    const newly = this.#lanes[this.#local]!.entries.slice(this.#replicatedCount, count);
    this.#replicatedCount = count;
    for (const [kind, , key, offset] of newly) {
      if (kind !== "c") continue;
      this.logs.commit(key, offset);
      this.#replicatedCommits.set(key, Math.max(offset, this.#replicatedCommits.get(key) ?? -1));
    }
    this.#advanceWatermark();
  }

  #append(entry: LaneEntry): void {
    this.#clock = entry[1];
    this.#top = entry[1];
    this.#lanes[this.#local]!.entries.push(entry);
  }

  #offsetOf(slot: number, lane: number): number {
    return slot * this.#lanes.length + lane;
  }

  #localWatermark(): number {
    const { entries } = this.#lanes[this.#local]!;
    const firstPending = this.#replicatedOnly ? entries[this.#replicatedCount] : undefined;
    const known = this.promiseOf(this.#local);
    return firstPending === undefined ? known : Math.min(known, firstPending[1] - 1);
  }

  #watermark(): number {
    let watermark = this.#localWatermark();
    for (const [index, { promise }] of this.#lanes.entries())
      if (index !== this.#local) watermark = Math.min(watermark, promise);
    return watermark;
  }

  #advanceWatermark(): void {
    const watermark = this.#watermark();
    for (;;) {
      let next: Lane | undefined;
      let at = 0;
      for (const [index, lane] of this.#lanes.entries()) {
        const slot = lane.entries[lane.visible]?.[1] ?? Infinity;
        if (slot > watermark || slot >= (next?.entries[next.visible]![1] ?? Infinity)) continue;
        next = lane;
        at = index;
      }
      if (next === undefined) return;
      const [kind, slot, key, message] = next.entries[next.visible++]!;
      if (kind === "r") this.logs.put(key, this.#offsetOf(slot, at), message);
    }
  }
}
