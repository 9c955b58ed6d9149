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
import type { ByteWriter } from "../../lib/bytes.ts";
import type { EntryIndex, SlotWatcher } from "./entry_index.ts";
import { checksum, CHECKSUM_BYTES, symbolAfter } from "./symbol_mapping.ts";

/** Encoded size of a symbol: an ID and a checksum. */
export const SYMBOL_BYTES = 8 + CHECKSUM_BYTES;

/**
 * Maximum number of coded symbols per state: 21 MB on the wire, enough to decode 1.5 million
 * differences. Beyond that, sending the full state is cheaper.
 */
export const SYMBOLS_MAX = 2 ** 21;

/** Sentinel symbol index, used when a slot is empty or its entry ID maps to no further symbols. */
const PAST_END = 0xffff_ffff;

export interface SymbolColumns {
  /** For each coded symbol, the XOR of the upper 32 bits of its entry IDs. */
  readonly high: Int32Array;
  readonly low: Int32Array;
  readonly check: Int32Array;
}

export class CodedSymbols implements SlotWatcher {
  readonly #index: EntryIndex;
  #symbols = emptySymbols(0);
  /** Number of symbols computed so far. The underlying arrays may be longer. */
  #symbolCount = 0;
  /**
   * For each entry, the index of the next symbol that will include its ID. Encoding resumes there
   * when more symbols are needed.
   */
  #nextSymbols = new Uint32Array(0);
  /** For each entry, the state of the pseudorandom generator that selects its symbol indexes. */
  #randomStates = new Int32Array(0);

  /** Subscribes to changes in `index`. */
  constructor(index: EntryIndex) {
    this.#index = index;
    index.subscribe(this);
  }

  get end(): number {
    return this.#symbolCount;
  }

  /**
   * Returns a read-only view that covers at least the symbols in [0, to). The view is valid until
   * the state changes.
   *
   * @param to Number of symbols, at most {@linkcode SYMBOLS_MAX}.
   */
  below(to: number): SymbolColumns {
    if (to > this.#symbolCount) this.#extend(to);
    return this.#symbols;
  }

  /** Appends the symbols in the range [from, to). */
  write(writer: ByteWriter, from: number, to: number): void {
    const { high, low, check } = this.below(to);
    for (let i = from; i < to; i++)
      writer.fixed(high[i]!).fixed(low[i]!).fixed(check[i]!, CHECKSUM_BYTES);
  }

  filled(slot: number): void {
    if (this.#symbolCount === 0) return;
    this.#reserveSlots();
    this.#toggle(slot);
  }

  emptied(slot: number): void {
    if (this.#symbolCount === 0) return;
    // XOR is its own inverse, so applying the ID again removes it from the symbols.
    this.#toggle(slot);
    this.#nextSymbols[slot] = PAST_END;
  }

  #toggle(slot: number): void {
    this.#nextSymbols[slot] = 0;
    this.#randomStates[slot] = this.#index.low[slot]!;
    this.#advance(slot, slot + 1);
  }

  #extend(to: number): void {
    // Increase the symbol count by at least an eighth, because every increase requires a scan of
    // all entries.
    const end = Math.min(SYMBOLS_MAX, Math.max(to, Math.ceil(this.#symbolCount * 1.125)));
    this.#symbols = growSymbols(this.#symbols, this.#symbolCount, end);
    const slots = this.#index.slotsEnd;
    if (this.#symbolCount === 0) {
      this.#reserveSlots();
      this.#randomStates.set(this.#index.low.subarray(0, slots));
      for (let slot = 0; slot < slots; slot++) {
        this.#nextSymbols[slot] = this.#index.keyAt(slot) === undefined ? PAST_END : 0;
      }
    }
    this.#symbolCount = end;
    this.#advance(0, slots);
  }

  /**
   * Adds the entries in the given slot range to the coded symbols. Each entry's ID is XORed into
   * the remaining symbols that it maps to, up to the current symbol count.
   */
  #advance(fromSlot: number, toSlot: number): void {
    const { high, low, check } = this.#symbols;
    const { high: highs, low: lows } = this.#index;
    const nexts = this.#nextSymbols;
    const walks = this.#randomStates;
    const end = this.#symbolCount;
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
    if (this.#nextSymbols.length === capacity) return;
    const next = new Uint32Array(capacity);
    const walk = new Int32Array(capacity);
    next.set(this.#nextSymbols);
    walk.set(this.#randomStates);
    this.#nextSymbols = next;
    this.#randomStates = walk;
  }
}

export function emptySymbols(length: number): SymbolColumns {
  return {
    high: new Int32Array(length),
    low: new Int32Array(length),
    check: new Int32Array(length),
  };
}

/**
 * Grows the symbol arrays to the given length. `kept` is the number of leading symbols to preserve.
 */
export function growSymbols(symbols: SymbolColumns, kept: number, length: number): SymbolColumns {
  if (length <= symbols.high.length) return symbols;
  const enlarged = emptySymbols(length);
  enlarged.high.set(symbols.high.subarray(0, kept));
  enlarged.low.set(symbols.low.subarray(0, kept));
  enlarged.check.set(symbols.check.subarray(0, kept));
  return enlarged;
}
