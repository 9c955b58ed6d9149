/**
 * Incrementally maintained 16-way trie over entry IDs, with one level per hex digit. It computes
 * the count and XOR of the IDs in any range without visiting each ID. The depth adapts so that leaf
 * buckets hold about 16 IDs.
 *
 * @module
 */
import { type EntryId, mix32 } from "../../lib/entry_id.ts";
import type { EntryIndex, SlotWatcher } from "./entry_index.ts";
import { compareIds, END, type IdRange } from "./id_range.ts";

export interface IdSum {
  readonly count: number;
  /** XOR of the upper 32 bits of the IDs, as a signed integer. */
  readonly high: number;
  /** XOR of the lower 32 bits of the IDs, as a signed integer. */
  readonly low: number;
}

/**
 * Maximum depth of the trie. At this depth it has a million leaves (16 MB), enough to hold 32
 * million IDs without exceeding the target bucket size.
 */
const DEPTH_MAX = 5;

/**
 * Maximum load factor (IDs per bucket). The trie gains a level above this value and loses a level
 * below 1. The ID count must double or halve between rebuilds, so updates take amortized constant
 * time.
 */
const BUCKET_MEAN_MAX = 32;

const DIGIT_BITS = 4;
const CHILDREN = 1 << DIGIT_BITS;

/** Offset of the ID count within a trie node. All fields of an empty node are 0. */
const COUNT_OFFSET = 0;
const HIGH_OFFSET = 1;
const LOW_OFFSET = 2;
/**
 * Offset of the linked list head within a leaf node. The field holds the first slot number plus
 * one, so that 0 means an empty list.
 */
const HEAD_OFFSET = 3;
const NODE_SIZE = 4;

export class IdTrie implements SlotWatcher {
  readonly #index: EntryIndex;
  #depth = 0;
  /** Nodes in level order. The children of node i are 16i + 1 through 16i + 16. */
  #nodes = new Int32Array(NODE_SIZE);
  /** The index of the first leaf. */
  #firstLeaf = 0;
  /**
   * Next pointers of the buckets' linked lists. Each element holds the next slot number plus one,
   * or 0 at the end of a list.
   */
  #next: Int32Array<ArrayBuffer>;

  /** Builds the trie from `index` and subscribes to its changes. */
  constructor(index: EntryIndex) {
    this.#index = index;
    this.#next = new Int32Array(index.high.length);
    let depth = 0;
    while (depth < DEPTH_MAX && index.count > BUCKET_MEAN_MAX * CHILDREN ** depth) depth += 1;
    this.#build(depth, filledSlots(index));
    index.subscribe(this);
  }

  get depth(): number {
    return this.#depth;
  }

  sum({ from, to }: IdRange): IdSum {
    const below = this.#sumBelow(from);
    const upTo = this.#sumBelow(to);
    return {
      count: upTo.count - below.count,
      high: upTo.high ^ below.high,
      low: upTo.low ^ below.low,
    };
  }

  /** Returns the number of IDs less than `id`. */
  rank(id: EntryId): number {
    return this.#sumBelow(id).count;
  }

  /** Returns the ID at zero-based `rank`, which must be less than the ID count. */
  at(rank: number): EntryId {
    let node = 0;
    let left = rank;
    while (node < this.#firstLeaf) {
      node = node * CHILDREN + 1;
      for (; left >= this.#count(node); node++) left -= this.#count(node);
    }
    return this.#ids(node)[left]!.id;
  }

  /**
   * Yields the IDs in a range with their slots, in ascending order. The state must not change
   * during iteration.
   */
  *within({ from, to }: IdRange): Generator<{ readonly id: EntryId; readonly slot: number }> {
    const end = Math.min(this.#leafOf(to) + 1, this.#nodes.length / NODE_SIZE);
    for (let leaf = this.#leafOf(from); leaf < end; leaf++) {
      if (this.#count(leaf) === 0) continue;
      for (const item of this.#ids(leaf)) {
        if (compareIds(item.id, from) >= 0 && compareIds(item.id, to) < 0) yield item;
      }
    }
  }

  filled(slot: number): void {
    if (slot >= this.#next.length) {
      const grown = new Int32Array(this.#index.high.length);
      grown.set(this.#next);
      this.#next = grown;
    }
    this.#link(slot);
    this.#account(slot, 1);
    if (this.#count(0) > BUCKET_MEAN_MAX * CHILDREN ** this.#depth && this.#depth < DEPTH_MAX) {
      this.#build(this.#depth + 1, this.#slots());
    }
  }

  emptied(slot: number): void {
    this.#unlink(slot);
    this.#account(slot, -1);
    if (this.#count(0) < CHILDREN ** this.#depth && this.#depth > 0) {
      this.#build(this.#depth - 1, this.#slots());
    }
  }

  /**
   * Returns the count and XOR of all IDs less than `id`. It first scans the bucket of `id`, then
   * walks up to the root and adds the totals of each node's left siblings.
   */
  #sumBelow(id: EntryId): IdSum {
    const nodes = this.#nodes;
    let count = 0;
    let high = 0;
    let low = 0;
    const add = (node: number): void => {
      const at = node * NODE_SIZE;
      count += nodes[at + COUNT_OFFSET]!;
      high ^= nodes[at + HIGH_OFFSET]!;
      low ^= nodes[at + LOW_OFFSET]!;
    };
    if (id.high >= END.high) {
      add(0);
      return { count, high, low };
    }
    let node = this.#leafOf(id);
    for (let slot = this.#firstSlot(node); slot >= 0; slot = this.#next[slot]! - 1) {
      const idHigh = this.#index.high[slot]!;
      const idLow = this.#index.low[slot]!;
      if (idHigh > id.high || (idHigh === id.high && idLow >= id.low)) continue;
      count += 1;
      high ^= idHigh;
      low ^= idLow;
    }
    while (node > 0) {
      const parent = (node - 1) >>> DIGIT_BITS;
      for (let sibling = parent * CHILDREN + 1; sibling < node; sibling++) add(sibling);
      node = parent;
    }
    return { count, high, low };
  }

  #build(depth: number, slots: Iterable<number>): void {
    // Copy first, because `slots` iterates over the lists that are replaced below.
    const all = Int32Array.from(slots);
    this.#depth = depth;
    this.#firstLeaf = (CHILDREN ** depth - 1) / (CHILDREN - 1);
    this.#nodes = new Int32Array(NODE_SIZE * (this.#firstLeaf + CHILDREN ** depth));
    for (const slot of all) {
      this.#link(slot);
      this.#add(this.#leafOfSlot(slot), 1, this.#index.high[slot]!, this.#index.low[slot]!);
    }
    const nodes = this.#nodes;
    for (let node = nodes.length / NODE_SIZE - 1; node > 0; node--) {
      const at = node * NODE_SIZE;
      const parent = (node - 1) >>> DIGIT_BITS;
      this.#add(
        parent,
        nodes[at + COUNT_OFFSET]!,
        nodes[at + HIGH_OFFSET]!,
        nodes[at + LOW_OFFSET]!,
      );
    }
  }

  #account(slot: number, sign: 1 | -1): void {
    const high = this.#index.high[slot]!;
    const low = this.#index.low[slot]!;
    let node = this.#leafOfSlot(slot);
    this.#add(node, sign, high, low);
    while (node > 0) {
      node = (node - 1) >>> DIGIT_BITS;
      this.#add(node, sign, high, low);
    }
  }

  #add(node: number, count: number, high: number, low: number): void {
    const at = node * NODE_SIZE;
    this.#nodes[at + COUNT_OFFSET]! += count;
    this.#nodes[at + HIGH_OFFSET]! ^= high;
    this.#nodes[at + LOW_OFFSET]! ^= low;
  }

  #link(slot: number): void {
    const head = this.#leafOfSlot(slot) * NODE_SIZE + HEAD_OFFSET;
    this.#next[slot] = this.#nodes[head]!;
    this.#nodes[head] = slot + 1;
  }

  #unlink(slot: number): void {
    const leaf = this.#leafOfSlot(slot);
    let before = this.#firstSlot(leaf);
    if (before === slot) {
      this.#nodes[leaf * NODE_SIZE + HEAD_OFFSET] = this.#next[slot]!;
      return;
    }
    while (this.#next[before] !== slot + 1) before = this.#next[before]! - 1;
    this.#next[before] = this.#next[slot]!;
  }

  #count(node: number): number {
    return this.#nodes[node * NODE_SIZE + COUNT_OFFSET]!;
  }

  /** Returns the first slot in a leaf's bucket, or -1 if the bucket is empty. */
  #firstSlot(leaf: number): number {
    return this.#nodes[leaf * NODE_SIZE + HEAD_OFFSET]! - 1;
  }

  #leafOf({ high }: { readonly high: number }): number {
    return this.#firstLeaf + Math.floor((high / END.high) * CHILDREN ** this.#depth);
  }

  #leafOfSlot(slot: number): number {
    return this.#leafOf({ high: this.#index.high[slot]! });
  }

  #ids(leaf: number): { id: EntryId; slot: number }[] {
    const ids: { id: EntryId; slot: number }[] = [];
    for (let slot = this.#firstSlot(leaf); slot >= 0; slot = this.#next[slot]! - 1) {
      ids.push({ id: { high: this.#index.high[slot]!, low: this.#index.low[slot]! }, slot });
    }
    return ids.sort((a, b) => compareIds(a.id, b.id));
  }

  *#slots(): Generator<number> {
    for (let leaf = this.#firstLeaf; leaf * NODE_SIZE < this.#nodes.length; leaf++) {
      for (let slot = this.#firstSlot(leaf); slot >= 0; slot = this.#next[slot]! - 1) yield slot;
    }
  }
}

function* filledSlots(index: EntryIndex): Generator<number> {
  for (let slot = 0; slot < index.slotsEnd; slot++) {
    if (index.keyAt(slot) !== undefined) yield slot;
  }
}

export const EMPTY_HASH: EntryId = { high: 0, low: 0 };

/** Returns the root hash directly from the index, without building a trie. */
export function hashOfAll({ count, digest }: EntryIndex): EntryId {
  return hashOf({ count, ...digest });
}

/**
 * Returns the fingerprint of a range, or zero for an empty range. Ranges with equal counts collide
 * only if their XORs are equal, which has probability 2^-64 for random IDs. Mixing in the count
 * detects IDs that cancel out and makes the hash nonlinear. It is not cryptographic: a malicious
 * writer can craft different entries with the same XOR.
 */
export function hashOf({ count, high, low }: IdSum): EntryId {
  if (count === 0) return EMPTY_HASH;
  const first = mix32(high ^ mix32(count));
  return { high: first >>> 0, low: mix32(low + first) >>> 0 };
}
