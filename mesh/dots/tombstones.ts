/**
 * A bounded record of recent removals. It lets a replica send a slightly outdated peer only the
 * removals that the peer has missed. Tombstones can be dropped at any time: a peer that is further
 * behind receives the complete list of removed dots instead.
 *
 * @module
 */
import { exceedsVersions, type VersionVector, versionOf } from "../../lib/version_vector.ts";
import type { DeltaSection, SeqRange } from "./delta.ts";

/** Limit on the retained ranges and version numbers, which use about 100 bytes each. */
const SIZE_MAX = 16_384;

/**
 * Number of ranges and version numbers that even an empty store retains. The limit grows with the
 * store, up to `SIZE_MAX`.
 */
const SIZE_BASE = 256;

/** Removed ranges of sequence numbers, keyed by writer. */
export type Removals = Map<string, SeqRange[]>;

/** A section whose removals have been collected in an array. */
export interface AppliedSection extends DeltaSection {
  readonly removed: readonly SeqRange[];
}

/** The removals of one delta. */
interface Batch {
  /**
   * The dots of the delta that made the removals. A replica that has seen these dots has also
   * applied the removals.
   */
  readonly cause: readonly (readonly [writer: string, seq: number])[];
  readonly removed: readonly (readonly [writer: string, ranges: readonly SeqRange[]])[];
  readonly rangeCount: number;
}

export class Tombstones {
  /** Oldest first. */
  readonly #batches: Batch[] = [];
  /** A replica that has seen these dots does not need any of the dropped tombstones. */
  readonly #horizon = new Map<string, number>();
  #size = 0;
  #count = 0;

  /** Number of retained ranges. */
  get count(): number {
    return this.#count;
  }

  /**
   * Records the removals of a delta that was committed or merged.
   *
   * @param gapsMax Upper bound on the length of the complete list of removed ranges. Retaining many
   *   more tombstones than that would not make a sync cheaper.
   */
  record(delta: readonly AppliedSection[], gapsMax: number): void {
    const rangeCount = delta.reduce((sum, { removed }) => sum + removed.length, 0);
    if (rangeCount === 0) return;
    const removed = delta
      .filter((section) => section.removed.length > 0)
      .map((section) => [section.writer, section.removed] as const);
    const cause = delta
      .filter(({ seq }) => seq > 0)
      .map(({ writer, seq }) => [writer, seq] as const);
    this.#batches.push({ cause, removed, rangeCount });
    this.#size += cause.length + rangeCount;
    this.#count += rangeCount;
    const sizeMax = Math.min(SIZE_MAX, SIZE_BASE + 4 * gapsMax);
    if (this.#size > sizeMax) this.trim(sizeMax / 2);
  }

  /** Drops the oldest tombstones until at most `size` ranges and version numbers remain. */
  trim(size: number): void {
    let dropped = 0;
    for (; this.#size > size; dropped++) {
      const { cause, rangeCount } = this.#batches[dropped]!;
      this.#size -= cause.length + rangeCount;
      this.#count -= rangeCount;
      for (const [writer, seq] of cause)
        this.#horizon.set(writer, Math.max(seq, versionOf(this.#horizon, writer)));
    }
    this.#batches.splice(0, dropped);
  }

  /**
   * Returns the removals that a replica with the given context may have missed, or `undefined` if
   * some of them have been dropped.
   */
  missedBy(context: VersionVector): Removals | undefined {
    if (exceedsVersions(this.#horizon, context)) return undefined;
    const missed: Removals = new Map();
    for (const { cause, removed } of this.#batches) {
      if (cause.every(([writer, seq]) => seq <= versionOf(context, writer))) continue;
      for (const [writer, ranges] of removed)
        for (const range of ranges) missed.getOrInsert(writer, []).push(range);
    }
    return missed;
  }
}
