/**
 * The unbounded sequence of RIBLT coded symbols for a state. Symbol i is the XOR of the IDs mapped
 * to index i and of their checksums. The code is linear: XORing the symbols of two states gives the
 * symbols of their symmetric difference.
 *
 * Symbols are computed lazily and then maintained incrementally, in O(log symbols) per change. They
 * use 12 bytes each, up to {@linkcode SYMBOLS_MAX} symbols. Each entry uses another 8 bytes for its
 * position in the index walk (symbol_mapping.ts), so that the sequence can be extended.
 *
 * @module
 */
import type { ByteWriter } from "../crdt/bytes.ts";
import type { EntryIndex, SlotWatcher } from "./entry_index.ts";
import { checksum, CHECKSUM_BYTES, symbolAfter } from "./symbol_mapping.ts";

/** Encoded size of a symbol: an ID and a checksum. */
export const SYMBOL_BYTES = 8 + CHECKSUM_BYTES;

/**
 * Maximum symbols per state: 21 MB on the wire, enough for 1.5 million differences. Beyond that,
 * sending the full state is cheaper.
 */
export const SYMBOLS_MAX = 2 ** 21;

/** Sentinel symbol index, used when a slot is empty or its entry ID maps to no further symbols. */
const PAST_END = 0xffff_ffff;

export interface SymbolColumns {
  /** XOR of the upper halves of the IDs in each symbol. */
  readonly high: Int32Array;
  readonly low: Int32Array;
  readonly check: Int32Array;
}

export class CodedSymbols implements SlotWatcher {
  readonly #index: EntryIndex;
  #symbols = emptySymbols(0);
  /** Number of symbols computed so far. The underlying arrays may be longer. */
  #end = 0;
  /**
   * For each entry slot, the next uncomputed symbol that its ID maps to (`#next`) and the state of
   * the pseudorandom generator at that symbol (`#walk`).
   */
  #next = new Uint32Array(0);
  #walk = new Int32Array(0);

  /** Subscribes to changes in `index`. */
  constructor(index: EntryIndex) {
    this.#index = index;
    index.subscribe(this);
  }

  get end(): number {
    return this.#end;
  }

  /**
   * Returns at least the first `to` symbols. The result is a read-only view that is valid until the
   * state changes.
   *
   * @param to Number of symbols, at most {@linkcode SYMBOLS_MAX}.
   */
  below(to: number): SymbolColumns {
    if (to > this.#end) this.#extend(to);
    return this.#symbols;
  }

  /** Appends the symbols in the range [from, to). */
  write(writer: ByteWriter, from: number, to: number): void {
    const { high, low, check } = this.below(to);
    for (let i = from; i < to; i++)
      writer.fixed(high[i]!).fixed(low[i]!).fixed(check[i]!, CHECKSUM_BYTES);
  }

  filled(slot: number): void {
    if (this.#end === 0) return;
    this.#reserveSlots();
    this.#toggle(slot);
  }

  emptied(slot: number): void {
    if (this.#end === 0) return;
    // XOR is its own inverse, so applying the ID again removes it from the symbols.
    this.#toggle(slot);
    this.#next[slot] = PAST_END;
  }

  #toggle(slot: number): void {
    this.#next[slot] = 0;
    this.#walk[slot] = this.#index.low[slot]!;
    this.#advance(slot, slot + 1);
  }

  #extend(to: number): void {
    // Increase the symbol count by at least an eighth, because every increase requires a scan of
    // all entries.
    const end = Math.min(SYMBOLS_MAX, Math.max(to, Math.ceil(this.#end * 1.125)));
    this.#symbols = growSymbols(this.#symbols, this.#end, end);
    const slots = this.#index.slotsEnd;
    if (this.#end === 0) {
      this.#reserveSlots();
      this.#walk.set(this.#index.low.subarray(0, slots));
      for (let slot = 0; slot < slots; slot++) {
        this.#next[slot] = this.#index.keyAt(slot) === undefined ? PAST_END : 0;
      }
    }
    this.#end = end;
    this.#advance(0, slots);
  }

  /**
   * XORs the entry ID in each of the given slots into the remaining symbols below `#end` that it
   * maps to.
   */
  #advance(fromSlot: number, toSlot: number): void {
    const { high, low, check } = this.#symbols;
    const { high: highs, low: lows } = this.#index;
    const nexts = this.#next;
    const walks = this.#walk;
    const end = this.#end;
    for (let slot = fromSlot; slot < toSlot; slot++) {
      let at = nexts[slot]!;
      if (at >= end) continue;
      const idHigh = highs[slot]!;
      const idLow = lows[slot]!;
      const sum = checksum(idHigh, idLow);
      const step = idHigh | 1;
      let walk = walks[slot]!;
      do {
        high[at]! ^= idHigh;
        low[at]! ^= idLow;
        check[at]! ^= sum;
        walk = (walk + step) | 0;
        at = symbolAfter(at, walk);
      } while (at < end);
      nexts[slot] = Math.min(at, PAST_END);
      walks[slot] = walk;
    }
  }

  #reserveSlots(): void {
    const capacity = this.#index.high.length;
    if (this.#next.length === capacity) return;
    const next = new Uint32Array(capacity);
    const walk = new Int32Array(capacity);
    next.set(this.#next);
    walk.set(this.#walk);
    this.#next = next;
    this.#walk = walk;
  }
}

export function emptySymbols(length: number): SymbolColumns {
  return {
    high: new Int32Array(length),
    low: new Int32Array(length),
    check: new Int32Array(length),
  };
}

/** Returns arrays with capacity for `length` symbols, preserving the first `kept` symbols. */
export function growSymbols(symbols: SymbolColumns, kept: number, length: number): SymbolColumns {
  if (length <= symbols.high.length) return symbols;
  const enlarged = emptySymbols(length);
  enlarged.high.set(symbols.high.subarray(0, kept));
  enlarged.low.set(symbols.low.subarray(0, kept));
  enlarged.check.set(symbols.check.subarray(0, kept));
  return enlarged;
}
