/**
 * RIBLT peeling decoder. XORing a peer's coded symbols with the local ones leaves the symbols of
 * the difference. A pure symbol, which contains a single ID, reveals that ID. Removing the ID from
 * its other symbols exposes more pure symbols.
 *
 * Any sufficiently large set of symbols works, in any order. Without gaps, about 1.35 symbols per
 * difference are needed.
 *
 * ## False positives
 *
 * A symbol is considered pure if its 16-bit checksum matches and the ID maps to its index. With d
 * differences, symbol i is checked about d / (1 + i / 2) times, and an impure symbol passes with
 * probability 2^-16 / (1 + i / 2). The expected number of false IDs is 2.6 d / 2^16, or one per
 * 25,000 differences.
 *
 * A false ID is harmless. Removing it adds one difference, which is later decoded and cancels out,
 * and the request for it matches no entry. This requires peeling in rounds: depth-first peeling
 * could rediscover the false ID indefinitely. In measurements, 8-bit checksums (1% false IDs)
 * needed no more symbols than 24-bit ones.
 *
 * Decoding is complete when all symbols are empty, including symbol 0, which contains the 64-bit
 * digest.
 *
 * @module
 */
import type { ByteReader } from "../../lib/bytes.ts";
import type { EntryId } from "../../lib/entry_id.ts";
import {
  type CodedSymbols,
  emptySymbols,
  growSymbols,
  type SymbolColumns,
} from "./coded_symbols.ts";
import type { EntryIndex } from "./entry_index.ts";
import { checksum, CHECKSUM_BYTES, isMapped, symbolAfter } from "./symbol_mapping.ts";

/** The half-open range [from, to) of symbol indexes. */
export interface SymbolRange {
  readonly from: number;
  readonly to: number;
}

/** Symmetric difference of two states. */
export interface Difference {
  /** Entries that the peer is missing, as positions in the local entry index. */
  readonly toSend: readonly number[];
  /** IDs of the entries missing locally, truncated to their low 32 bits. */
  readonly toRequest: readonly number[];
}

export class RibltDecoder {
  readonly digest: EntryId;
  readonly count: number;
  #symbols = emptySymbols(0);
  /** One flag per symbol index, set to 1 once that symbol has been received. */
  #known = new Uint8Array(0);
  #end = 0;
  #received = 0;
  #untried = 0;

  constructor(digest: EntryId, count: number) {
    this.digest = digest;
    this.count = count;
  }

  /** Highest received symbol index plus one. */
  get end(): number {
    return this.#end;
  }

  get received(): number {
    return this.#received;
  }

  /** Number of symbols received since the last call to {@linkcode decode}. */
  get untried(): number {
    return this.#untried;
  }

  /**
   * Reads a range of symbols, skipping duplicates.
   *
   * @returns False if symbol 0 does not match the digest.
   */
  read(reader: ByteReader, { from, to }: SymbolRange): boolean {
    this.#reserve(to);
    const symbols = this.#symbols;
    for (let i = from; i < to; i++) {
      const high = reader.fixed();
      const low = reader.fixed();
      const check = reader.fixed(CHECKSUM_BYTES);
      // Symbol 0 is the XOR of all entry IDs, so it must equal the state digest.
      if (i === 0 && (high !== this.digest.high || low !== this.digest.low)) return false;
      if (this.#known[i] === 1) continue;
      this.#known[i] = 1;
      this.#received += 1;
      this.#untried += 1;
      symbols.high[i] = high;
      symbols.low[i] = low;
      symbols.check[i] = check;
    }
    this.#end = Math.max(this.#end, to);
    return true;
  }

  /** Returns up to `limit` ranges of missing symbols below {@linkcode end}. */
  gaps(limit: number): SymbolRange[] {
    const gaps: SymbolRange[] = [];
    for (let to = 0; gaps.length < limit;) {
      const from = this.#known.subarray(0, this.#end).indexOf(0, to);
      if (from < 0) break;
      to = this.#known.indexOf(1, from);
      gaps.push({ from, to });
    }
    return gaps;
  }

  /**
   * Decodes the difference between the peer's state and the local state. Returns `undefined` if
   * more symbols are needed.
   */
  decode(local: CodedSymbols, index: EntryIndex): Difference | undefined {
    this.#untried = 0;
    const toSend: number[] = [];
    const toRequest: number[] = [];
    const done = peel(this.#subtract(local), this.#known.subarray(0, this.#end), (high, low) => {
      const slot = index.find(high, low);
      if (slot >= 0) toSend.push(slot);
      else toRequest.push(low);
    });
    return done ? { toSend, toRequest } : undefined;
  }

  /** Subtracts the local symbols from the received symbols. */
  #subtract(local: CodedSymbols): SymbolColumns {
    const end = this.#end;
    const remote = this.#symbols;
    const { high, low, check } = local.below(end);
    const difference = emptySymbols(end);
    for (let i = 0; i < end; i++) {
      if (this.#known[i] === 0) continue;
      difference.high[i] = remote.high[i]! ^ high[i]!;
      difference.low[i] = remote.low[i]! ^ low[i]!;
      difference.check[i] = remote.check[i]! ^ check[i]!;
    }
    return difference;
  }

  #reserve(end: number): void {
    if (end <= this.#known.length) return;
    const length = Math.max(end, 2 * this.#known.length);
    this.#symbols = growSymbols(this.#symbols, this.#end, length);
    const known = new Uint8Array(length);
    known.set(this.#known);
    this.#known = known;
  }
}

/**
 * Repeatedly finds a symbol that contains a single ID and removes that ID from all symbols, in
 * place.
 *
 * @param known One flag per symbol index, set to 1 if that symbol was received.
 * @param found Called for each decoded ID.
 * @returns Whether decoding is complete: symbol 0 was received and all symbols are empty.
 */
function peel(
  { high, low, check }: SymbolColumns,
  known: Uint8Array,
  found: (high: number, low: number) => void,
): boolean {
  const end = known.length;
  const isEmpty = (i: number) => (high[i]! | low[i]! | check[i]!) === 0;
  const checksumMatches = (i: number) => checksum(high[i]!, low[i]!) === check[i]!;
  let filled = 0;
  let ids = 0;
  let round: number[] = [];
  for (let i = 0; i < end; i++) {
    if (isEmpty(i)) continue;
    filled += 1;
    if (checksumMatches(i)) round.push(i);
  }
  // Flags the symbols that are queued for the next decoding pass.
  const queued = new Uint8Array(end);
  while (round.length > 0 && ids < 2 * end) {
    const next: number[] = [];
    for (const at of round) {
      queued[at] = 0;
      // Check again that the symbol holds exactly one ID, because it may have changed since it was
      // queued.
      if (!checksumMatches(at) || !isMapped(high[at]!, low[at]!, at)) continue;
      const idHigh = high[at]!;
      const idLow = low[at]!;
      const sum = check[at]!;
      ids += 1;
      found(idHigh >>> 0, idLow >>> 0);
      let walk = idLow;
      for (let i = 0; i < end;) {
        if (known[i] === 1) {
          if (isEmpty(i)) filled += 1;
          high[i]! ^= idHigh;
          low[i]! ^= idLow;
          check[i]! ^= sum;
          if (isEmpty(i)) filled -= 1;
          else if (queued[i] === 0 && checksumMatches(i)) {
            queued[i] = 1;
            next.push(i);
          }
        }
        walk = (walk + (idHigh | 1)) | 0;
        i = symbolAfter(i, walk);
      }
    }
    round = next;
  }
  return filled === 0 && known[0] === 1;
}
