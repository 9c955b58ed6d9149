/**
 * Sorted collection with fast rank lookup and pagination. Items are stored in blocks, so an
 * insertion or removal shifts items in only one block.
 *
 * @module
 */
import { binarySearch } from "./binary_search.ts";

/** Larger blocks make updates slower; smaller blocks make rank lookups slower. */
const BLOCK_ITEMS_MAX = 128;

/** Maximum number of buffered changes. Applying a full batch takes under a millisecond. */
const PENDING_MAX = 512;

interface Block<T> {
  readonly items: T[];
  readonly weights: number[];
}

interface Change<T> {
  readonly item: T;
  readonly isInsert: boolean;
}

/**
 * A sorted list that supports rank queries.
 *
 * The fields by which an item is sorted must be immutable. Changes are applied in batches, so the
 * list may still read an item after it has been deleted.
 *
 * @example
 * ```ts
 * import { Ranking } from "./ranking.ts";
 * const ranking = new Ranking<number>((a, b) => b - a);
 * for (const score of [10, 30, 20]) ranking.add(score);
 * console.log(ranking.rankOf(20), [...ranking.from(1)]); // 1 [ 20, 10 ]
 * ```
 */
export class Ranking<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #weigh: (item: T) => number;
  /** Sorted, non-empty blocks. */
  readonly #blocks: Block<T>[] = [];
  /** The last item of each block. Serves as a sparse index for block lookups. */
  readonly #lastItems: Block<T> = { items: [], weights: [] };
  /**
   * Buffered changes, applied before the next query. Batching is faster than applying each change
   * immediately.
   */
  #pending: Change<T>[] = [];
  #size = 0;

  /**
   * @param compare Comparison function. It must not return 0 for distinct items.
   * @param weigh Returns an item's numeric weight. Items are sorted by ascending weight, and
   *   `compare` only breaks ties. Weights are stored contiguously, so most comparisons do not have
   *   to read the items.
   */
  constructor(compare: (a: T, b: T) => number, weigh: (item: T) => number = () => 0) {
    this.#compare = compare;
    this.#weigh = weigh;
  }

  get size(): number {
    return this.#size;
  }

  add(item: T): void {
    this.#size += 1;
    this.#change(item, true);
  }

  /** Removes `item`, which must be present. */
  delete(item: T): void {
    this.#size -= 1;
    this.#change(item, false);
  }

  /** Returns the number of items that sort before `item`, which need not be present. */
  rankOf(item: T): number {
    this.flush();
    const weight = this.#weigh(item);
    const at = this.#blockOf(item, weight);
    let before = 0;
    for (let i = 0; i < at; i++) before += this.#blocks[i]!.items.length;
    const block = this.#blocks[at];
    return block === undefined ? before : before + this.#indexIn(block, item, weight);
  }

  /** Returns the number of items whose weight is at most `weight`. */
  countUpTo(weight: number): number {
    this.flush();
    const countIn = ({ weights }: Block<T>): number =>
      binarySearch(weights.length, (i) => weights[i]! > weight);
    const at = countIn(this.#lastItems);
    if (at === this.#blocks.length) return this.#size;
    let count = countIn(this.#blocks[at]!);
    for (let i = 0; i < at; i++) count += this.#blocks[i]!.items.length;
    return count;
  }

  /** Yields the items in order, starting at `rank`. */
  *from(rank: number): Generator<T> {
    this.flush();
    let before = 0;
    for (const { items } of this.#blocks) {
      for (let i = Math.max(0, rank - before); i < items.length; i++) yield items[i]!;
      before += items.length;
    }
  }

  /** Applies the buffered changes, so that deleted items can be garbage-collected. */
  flush(): void {
    const changes = this.#pending;
    if (changes.length === 0) return;
    this.#pending = [];
    for (const { item, isInsert } of changes) {
      if (isInsert) this.#insert(item);
      else this.#remove(item);
    }
  }

  #change(item: T, isInsert: boolean): void {
    this.#pending.push({ item, isInsert });
    if (this.#pending.length === PENDING_MAX) this.flush();
  }

  #insert(item: T): void {
    const weight = this.#weigh(item);
    const at = Math.min(this.#blockOf(item, weight), Math.max(0, this.#blocks.length - 1));
    const block = this.#blocks[at];
    if (block === undefined) {
      this.#insertBlock(0, { items: [item], weights: [weight] });
      return;
    }
    const { items, weights } = block;
    const index = this.#indexIn(block, item, weight);
    items.splice(index, 0, item);
    weights.splice(index, 0, weight);
    if (items.length > BLOCK_ITEMS_MAX) {
      const half = BLOCK_ITEMS_MAX / 2;
      this.#insertBlock(at + 1, { items: items.splice(half), weights: weights.splice(half) });
    }
    this.#updateLast(at);
  }

  #remove(item: T): void {
    const weight = this.#weigh(item);
    const at = this.#blockOf(item, weight);
    const { items, weights } = this.#blocks[at] ?? { items: [], weights: [] };
    // Use `indexOf` to find the item among those of equal weight. Comparing references is faster
    // than calling `compare`, which has to load each item from memory.
    const index = items.indexOf(
      item,
      binarySearch(items.length, (i) => weights[i]! >= weight),
    );
    if (index < 0) throw new Error("cannot remove an item that is not in the ranking");
    items.splice(index, 1);
    weights.splice(index, 1);
    if (items.length > 0) this.#updateLast(at);
    else
      for (const all of [this.#blocks, this.#lastItems.items, this.#lastItems.weights])
        all.splice(at, 1);
  }

  /** Returns the index of the first block whose last item does not sort before `item`. */
  #blockOf(item: T, weight: number): number {
    return this.#indexIn(this.#lastItems, item, weight);
  }

  #insertBlock(at: number, block: Block<T>): void {
    this.#blocks.splice(at, 0, block);
    this.#lastItems.items.splice(at, 0, block.items.at(-1)!);
    this.#lastItems.weights.splice(at, 0, block.weights.at(-1)!);
  }

  #updateLast(at: number): void {
    const { items, weights } = this.#blocks[at]!;
    this.#lastItems.items[at] = items.at(-1)!;
    this.#lastItems.weights[at] = weights.at(-1)!;
  }

  #indexIn(block: Block<T>, item: T, weight: number): number {
    return binarySearch(block.items.length, (i) => !this.#isBefore(block, i, item, weight));
  }

  #isBefore({ items, weights }: Block<T>, i: number, item: T, weight: number): boolean {
    const other = weights[i]!;
    return other === weight ? this.#compare(items[i]!, item) < 0 : other < weight;
  }
}
