/**
 * Reconciliation by rateless invertible Bloom lookup tables (Yang, Gilad and Alizadeh 2024,
 * "Practical Rateless Set Reconciliation"). Traffic is close to the theoretical minimum regardless
 * of state size.
 *
 * The initiator sends a sketch of its state. The responder estimates the size of the difference and
 * replies with the number of coded symbols likely to decode it. The initiator requests more if
 * needed. The responder is stateless, and its symbols remain valid until its entries change.
 *
 * ```text
 * open     strategy, 3, entry count, digest, sketch
 * more     strategy, 4, entry count, responder's digest, estimated total symbols,
 *          symbol ranges as (skip, length) pairs
 * symbols  strategy, 5, digest, entry count, first symbol index, estimated total symbols,
 *          messages remaining in the burst, symbols
 * ```
 *
 * @module
 */
import type { ByteReader } from "../../lib/bytes.ts";
import { type EntryId, equalIds, readId, writeId } from "../../lib/entry_id.ts";
import { BaseSession } from "./base_session.ts";
import { SYMBOL_BYTES, SYMBOLS_MAX } from "./coded_symbols.ts";
import { readSketch } from "./difference_sketch.ts";
import type { Reconcilable } from "./reconcilable.ts";
import { type Difference, RibltDecoder, type SymbolRange } from "./riblt_decoder.ts";
import { type ReceiveResult, type Limits, type Strategy, STRATEGY_CODES } from "./strategy.ts";
import {
  entryMessages,
  HEADER_BYTES,
  message,
  FIRST_STRATEGY_KIND,
  refused,
  accepted,
  NO_REPLY,
  requestMessages,
} from "./entry_transfer.ts";

const CODE = STRATEGY_CODES.riblt;
const OPEN = FIRST_STRATEGY_KIND;
const MORE = FIRST_STRATEGY_KIND + 1;
const SYMBOLS = FIRST_STRATEGY_KIND + 2;

/**
 * Maximum header size of a message that carries symbols. The header holds the digest, the entry
 * count and three varints no larger than {@linkcode SYMBOLS_MAX}.
 */
const SYMBOLS_HEADER_BYTES = HEADER_BYTES + 8 + 8 + 3 * 4;

/**
 * Maximum number of symbol ranges per request. Large enough to cover all losses in one message
 * batch.
 */
const RANGES_MAX = 16;

/**
 * Safety margin for small differences, as a fraction of the estimated number of differing entries.
 * The estimate has a standard error of 18%. With this margin, the first response can be decoded two
 * times out of three.
 */
const MARGIN_SMALL = 0.1;
/**
 * Safety margin for large differences, as a fraction of the estimated number of differing entries.
 * Large differences need fewer symbols per entry, so a generous margin is affordable. With this
 * margin, the first response can nearly always be decoded.
 */
const MARGIN_LARGE = 0.4;
const MANY_DIFFERENCES = 10_000;

/**
 * Maximum number of decoding restarts caused by changes in the peer's state. After that, the
 * session waits for the next exchange.
 */
const RESTARTS_MAX = 8;

/**
 * Minimum number of extra symbols to request when decoding fails. Above this minimum, each retry
 * requests 12.5% more symbols.
 */
const EXTRA_SYMBOLS_MIN = 8;

/**
 * Headroom in the symbol limit, which is 2 * (local entries + remote entries) + headroom. More
 * would not help: the probability that two IDs map to exactly the same symbols is already below
 * 10^-10.
 */
const SYMBOL_LIMIT_HEADROOM = 1024;

export const riblt: Strategy = {
  name: "riblt",
  createSession: (state, limits) => new RibltSession(state, limits),
};

/**
 * Returns the number of symbols needed to decode a set difference with at least 75% probability.
 * The overhead factor is 2 for 10 differences, 1.52 for 100, and 1.35 in the limit. The formula is
 * fitted to measurements that agree with the RIBLT paper.
 */
export function symbolsFor(differences: number): number {
  return Math.ceil(1.35 * differences + 1.5 * Math.sqrt(differences) + 2);
}

/**
 * Adds a safety margin to the estimated number of differing entries, so that the first batch of
 * symbols is usually enough to decode them.
 */
function withMargin(estimate: number): number {
  const many = Math.sqrt(Math.min(1, estimate / MANY_DIFFERENCES));
  return estimate * (1 + MARGIN_SMALL + many * (MARGIN_LARGE - MARGIN_SMALL));
}

/** Returns the maximum number of symbols that may be requested. */
function symbolsMax(localCount: number, remoteCount: number): number {
  return Math.min(SYMBOLS_MAX, 2 * (localCount + remoteCount) + SYMBOL_LIMIT_HEADROOM);
}

class RibltSession extends BaseSession {
  protected override readonly code = CODE;
  readonly #symbolsPerMessage: number;
  /** Whether a symbol request is outstanding. */
  #awaitingSymbols = false;
  #decoder: RibltDecoder | undefined;
  /** The peer's estimate of how many symbols are needed to decode the difference. */
  #symbolsNeeded = 0;
  /** Number of times the peer's state has changed during this exchange. */
  #restarts = 0;
  /** Number of entries last requested from the peer. Used to detect a stalled transfer. */
  #lastRequestSize = Infinity;

  constructor(state: Reconcilable, limits: Limits) {
    super(state, limits);
    this.#symbolsPerMessage = Math.floor(
      (limits.messageBytesMax - SYMBOLS_HEADER_BYTES) / SYMBOL_BYTES,
    );
  }

  override begin(): readonly Uint8Array[] {
    const difference = this.#decode();
    // Once a large difference has been decoded, its entries are transferred in batches without
    // fetching more symbols. If the last request made no progress, the peer's state may have
    // changed, so compare the states again.
    if (difference !== undefined && difference.toRequest.length < this.#lastRequestSize) {
      const replies = this.#transfer(difference);
      if (replies.length > 0) return replies;
    }
    if (difference !== undefined || this.#isExhausted()) this.#reset();
    this.#awaitingSymbols = true;
    this.#restarts = 0;
    return [this.#request()];
  }

  protected override handle(kind: number, reader: ByteReader): ReceiveResult {
    if (kind === OPEN) return this.#receiveOpen(reader);
    if (kind === MORE) return this.#receiveMore(reader);
    return kind === SYMBOLS ? this.#receiveSymbols(reader) : refused("malformed");
  }

  #request(): Uint8Array {
    return this.#decoder === undefined ? this.#open() : this.#requestMoreSymbols(this.#decoder);
  }

  #open(): Uint8Array {
    const { index, sketch } = this.state;
    const writer = message(CODE, OPEN).number(index.count);
    writeId(writer, index.digest);
    sketch.write(writer);
    return writer.finish();
  }

  /** Builds a request to resend lost symbols. If none were lost, requests additional symbols. */
  #requestMoreSymbols(decoder: RibltDecoder): Uint8Array {
    const { end, digest } = decoder;
    const gaps = decoder.gaps(RANGES_MAX);
    const more = gaps.length > 0 ? 0 : end + Math.max(EXTRA_SYMBOLS_MIN, Math.ceil(end / 8));
    this.#symbolsNeeded = Math.min(this.#symbolLimit(decoder), Math.max(this.#symbolsNeeded, more));
    const ranges = gaps.length > 0 ? gaps : [{ from: end, to: this.#symbolsNeeded }];
    const writer = message(CODE, MORE).number(this.state.index.count);
    writeId(writer, digest);
    writer.number(this.#symbolsNeeded);
    let at = 0;
    for (const { from, to } of ranges) {
      writer.number(from - at).number(to - from);
      at = to;
    }
    return writer.finish();
  }

  #receiveOpen(reader: ByteReader): ReceiveResult {
    const { index, sketch } = this.state;
    const count = reader.number();
    const digest = readId(reader);
    const remote = readSketch(reader);
    if (!reader.end) return refused("malformed");
    if (equalIds(digest, index.digest)) return NO_REPLY;
    const differences = Math.max(
      withMargin(sketch.estimate(remote)),
      Math.abs(index.count - count),
    );
    const needed = Math.min(symbolsMax(index.count, count), symbolsFor(differences));
    return accepted(this.#burst([{ from: 0, to: needed }], needed));
  }

  #receiveMore(reader: ByteReader): ReceiveResult {
    const { index } = this.state;
    const count = reader.number();
    const digest = readId(reader);
    const needed = reader.number();
    const ranges: SymbolRange[] = [];
    let end = 0;
    while (reader.remaining > 0 && ranges.length < RANGES_MAX) {
      const from = end + reader.number();
      end = from + reader.number();
      if (end === from) reader.fail();
      ranges.push({ from, to: end });
    }
    if (!reader.end || ranges.length === 0) return refused("malformed");
    const limit = symbolsMax(index.count, count);
    // The state has changed. Symbols from different states cannot be combined, so start again from
    // the first symbol.
    if (!equalIds(digest, index.digest)) {
      const restartCount = Math.min(needed, limit);
      return accepted(this.#burst([{ from: 0, to: restartCount }], restartCount));
    }
    if (Math.max(needed, end) > limit) return refused("contradictory");
    return accepted(this.#burst(ranges, needed));
  }

  #burst(ranges: readonly SymbolRange[], needed: number): Uint8Array[] {
    const parts: SymbolRange[] = [];
    for (const range of ranges) {
      for (let from = range.from; from < range.to; from += this.#symbolsPerMessage) {
        if (parts.length === this.limits.burstMessagesMax) break;
        parts.push({ from, to: Math.min(range.to, from + this.#symbolsPerMessage) });
      }
    }
    const { index, symbols } = this.state;
    return parts.map(({ from, to }, i) => {
      const writer = message(CODE, SYMBOLS);
      writeId(writer, index.digest);
      writer
        .number(index.count)
        .number(from)
        .number(needed)
        .number(parts.length - 1 - i);
      symbols.write(writer, from, to);
      return writer.finish();
    });
  }

  /**
   * Adds the symbols in a message to the decoder. The header must already have been read from
   * `reader`.
   */
  #receiveSymbols(reader: ByteReader): ReceiveResult {
    const digest = readId(reader);
    const count = reader.number();
    const from = reader.number();
    const needed = reader.number();
    const following = reader.number();
    const to = from + reader.remaining / SYMBOL_BYTES;
    if (!reader.ok || !Number.isSafeInteger(to) || to === from) return refused("malformed");
    if (!this.#awaitingSymbols) return NO_REPLY;
    const decoder = this.#getOrCreateDecoder(digest, count);
    const limit = this.#symbolLimit(decoder);
    // To bound memory use, reject symbols that are more than one burst ahead of the decoder.
    const indexLimit = decoder.end + this.#symbolsPerMessage * this.limits.burstMessagesMax;
    if (
      count !== decoder.count ||
      to > Math.min(limit, indexLimit) ||
      !decoder.read(reader, { from, to })
    ) {
      this.#reset();
      return refused("contradictory");
    }
    this.#symbolsNeeded = Math.max(this.#symbolsNeeded, needed);
    if (following > 0 || decoder.untried === 0) return NO_REPLY;
    const difference = this.#decode();
    if (difference !== undefined) return accepted(this.#transfer(difference));
    if (this.#restarts > RESTARTS_MAX) return NO_REPLY;
    if (!this.#isExhausted()) return accepted([this.#request()]);
    this.#reset();
    return refused("contradictory");
  }

  /** Returns the decoder for the peer's state. Creates a new decoder if `digest` has changed. */
  #getOrCreateDecoder(digest: EntryId, count: number): RibltDecoder {
    if (this.#decoder !== undefined && equalIds(this.#decoder.digest, digest)) return this.#decoder;
    if (this.#decoder !== undefined) this.#restarts += 1;
    this.#symbolsNeeded = 0;
    this.#decoder = new RibltDecoder(digest, count);
    return this.#decoder;
  }

  #symbolLimit({ count }: RibltDecoder): number {
    return symbolsMax(this.state.index.count, count);
  }

  /**
   * Returns whether the decoder has received the maximum number of symbols. The maximum depends on
   * the entry count, so it drops when local entries are removed.
   */
  #isExhausted(): boolean {
    if (this.#decoder === undefined) return false;
    const limit = this.#symbolLimit(this.#decoder);
    return this.#decoder.received >= limit || this.#decoder.end > limit;
  }

  #decode(): Difference | undefined {
    return this.#decoder?.decode(this.state.symbols, this.state.index);
  }

  /** Sends the entries that the peer lacks and requests those missing locally. */
  #transfer({ toSend, toRequest }: Difference): Uint8Array[] {
    this.#awaitingSymbols = false;
    this.#lastRequestSize = toRequest.length;
    const requests = requestMessages(CODE, toRequest, this.limits);
    const budget = this.limits.burstMessagesMax - requests.length;
    if (budget === 0) return requests;
    const limits = { ...this.limits, burstMessagesMax: budget };
    const transfers = entryMessages(this.state, CODE, toSend, limits);
    // Reset the decoder, because the entries being sent will change the peer's state and invalidate
    // its symbols.
    if (transfers.length > 0) this.#reset();
    return [...transfers, ...requests];
  }

  #reset(): void {
    this.#awaitingSymbols = false;
    this.#decoder = undefined;
    this.#symbolsNeeded = 0;
    this.#lastRequestSize = Infinity;
  }
}
