/**
 * Logs to which several nodes append at once, in one order that no single node decides. Each node
 * has a lane: a sequence to which only it appends. It numbers its entries with a Lamport clock
 * (Lamport 1978, "Time, Clocks, and the Ordering of Events in a Distributed System"), so slot and
 * lane give a unique offset, and offsets in one lane ascend.
 *
 * A node may show entries up to its watermark: the slot up to which it has all entries of all
 * lanes, and will get no more. For this nodes make promises: after promising a slot a node only
 * uses later ones. A node that receives a slot also uses later ones, so promises cost nothing. So
 * polls show the same sequence at every node, and no entry is ever inserted below one that was
 * shown.
 *
 * @module
 */
import { KeyLogs } from "./logs.ts";

/** A record, or a commit of an offset. */
export type LaneEntry =
  | readonly [kind: "r", slot: number, key: string, message: unknown]
  | readonly [kind: "c", slot: number, key: string, offset: number];

/** Consecutive entries of a lane. */
export interface LaneBatch {
  /** The index of the first of them in the lane. */
  readonly base: number;
  readonly entries: readonly LaneEntry[];
  /** All entries of the lane with at most this slot are these or lie before them. */
  readonly promise: number;
  /** Whether the lane ends here. */
  readonly isWhole: boolean;
}

/**
 * More entries than a node can have kept to itself: a million in a second, for an hour. Offsets
 * stay exact for a hundred thousand such deaths of twenty nodes.
 */
export const FORGOTTEN_MAX = 2 ** 32;

interface Lane {
  readonly entries: LaneEntry[];
  promise: number;
  shown: number;
}

export class LaneLog {
  /** The part that polls and listings may show. */
  readonly logs = new KeyLogs();
  readonly #lanes: readonly Lane[];
  readonly #mine: number;
  readonly #showsOnlyHeld: boolean;
  /** Until then it may have forgotten entries of its own lane. */
  #isComplete = false;
  #clock = 0;
  #top = 0;
  /** How many entries of its own lane all nodes have. */
  #held = 0;
  /** Its own records that are not shown yet: key -> the greatest offset. */
  readonly #sent = new Map<string, number>();
  /** Of its own commits that all nodes have: key -> the greatest offset. */
  readonly #heldCommits = new Map<string, number>();

  /**
   * @param mine The lane of this node, from 0 to `lanes` - 1.
   * @param showsOnlyHeld Its own entries are shown only when all nodes have them, so no entry that
   * was shown can be lost with this node.
   */
  constructor(lanes: number, mine: number, showsOnlyHeld: boolean) {
    this.#lanes = Array.from({ length: lanes }, () => ({ entries: [], promise: 0, shown: 0 }));
    this.#mine = mine;
    this.#showsOnlyHeld = showsOnlyHeld;
  }

  /** The greatest known slot of an entry. */
  get top(): number {
    return this.#top;
  }

  get count(): number {
    return this.#lanes.length;
  }

  get length(): number {
    return this.lengthOf(this.#mine);
  }

  lengthOf(lane: number): number {
    return this.#lanes[lane]!.entries.length;
  }

  /** Up to which slot all entries of a lane are known. */
  promiseOf(lane: number): number {
    return lane === this.#mine && this.#isComplete ? this.#clock : this.#lanes[lane]!.promise;
  }

  /**
   * All other nodes have sent what they know of its own lane: it may append from now on.
   *
   * @param hasForgotten It may have shown entries of its own that no node knows any more. They are
   * lost, but new ones must not get their offsets.
   */
  complete(hasForgotten: boolean): void {
    this.#isComplete = true;
    if (hasForgotten) this.#clock += FORGOTTEN_MAX;
    this.#show();
  }

  /** Appends a record to its own lane; returns its offset. */
  send(key: string, message: unknown): number {
    this.#append(["r", this.#clock + 1, key, message]);
    const offset = this.#offsetOf(this.#clock, this.#mine);
    this.#sent.set(key, offset);
    this.#show();
    return offset;
  }

  commit(key: string, offset: number): void {
    this.#append(["c", this.#clock + 1, key, offset]);
    if (!this.#showsOnlyHeld) this.logs.commit(key, offset);
    this.#show();
  }

  /** Whether a commit of this offset would change nothing. */
  isCommitted(key: string, offset: number): boolean {
    // Commits of another node may not have reached all nodes.
    return (
      offset <=
      (this.#showsOnlyHeld ? (this.#heldCommits.get(key) ?? -1) : this.logs.committed(key))
    );
  }

  /** Whether a record of this offset or above is known. */
  reaches(key: string, offset: number): boolean {
    return this.logs.reaches(key, offset) || offset <= (this.#sent.get(key) ?? -1);
  }

  batch(lane: number, base: number, most: number): LaneBatch {
    const all = this.#lanes[lane]!.entries;
    const entries = all.slice(base, base + most);
    const isWhole = base + entries.length >= all.length;
    const promise = isWhole ? this.promiseOf(lane) : (entries.at(-1)?.[1] ?? 0);
    return { base, entries, promise, isWhole };
  }

  /** Adds entries of a lane. Returns false, and adds nothing, when earlier entries are missing. */
  take(lane: number, { base, entries, promise }: LaneBatch): boolean {
    const { entries: mine } = this.#lanes[lane]!;
    if (base > mine.length) return false;
    for (const entry of entries.slice(mine.length - base)) {
      mine.push(entry);
      this.#top = Math.max(this.#top, entry[1]);
      const isShown = lane !== this.#mine || !this.#showsOnlyHeld;
      if (entry[0] === "c" && isShown) this.logs.commit(entry[2], entry[3]);
    }
    this.#lanes[lane]!.promise = Math.max(this.#lanes[lane]!.promise, promise);
    this.#clock = Math.max(this.#clock, this.#top, promise);
    this.#show();
    return true;
  }

  /** All nodes have this many entries of its own lane. */
  hold(count: number): void {
    if (count <= this.#held) return;
    const newly = this.#lanes[this.#mine]!.entries.slice(this.#held, count);
    this.#held = count;
    for (const [kind, , key, offset] of newly) {
      if (kind !== "c") continue;
      this.logs.commit(key, offset);
      this.#heldCommits.set(key, Math.max(offset, this.#heldCommits.get(key) ?? -1));
    }
    this.#show();
  }

  #append(entry: LaneEntry): void {
    this.#clock = entry[1];
    this.#top = entry[1];
    this.#lanes[this.#mine]!.entries.push(entry);
  }

  #offsetOf(slot: number, lane: number): number {
    return slot * this.#lanes.length + lane;
  }

  #shownOfMine(): number {
    const { entries } = this.#lanes[this.#mine]!;
    const open = this.#showsOnlyHeld ? entries[this.#held] : undefined;
    const known = this.promiseOf(this.#mine);
    return open === undefined ? known : Math.min(known, open[1] - 1);
  }

  #watermark(): number {
    let watermark = this.#shownOfMine();
    for (const [index, { promise }] of this.#lanes.entries())
      if (index !== this.#mine) watermark = Math.min(watermark, promise);
    return watermark;
  }

  #show(): void {
    const watermark = this.#watermark();
    for (;;) {
      let next: Lane | undefined;
      let at = 0;
      for (const [index, lane] of this.#lanes.entries()) {
        const slot = lane.entries[lane.shown]?.[1] ?? Infinity;
        if (slot > watermark || slot >= (next?.entries[next.shown]![1] ?? Infinity)) continue;
        next = lane;
        at = index;
      }
      if (next === undefined) return;
      const [kind, slot, key, message] = next.entries[next.shown++]!;
      if (kind === "r") this.logs.put(key, this.#offsetOf(slot, at), message);
    }
  }
}
