/**
 * Reconciliation by ID list: one side lists all of its entries as short IDs of 4 to 6 bytes
 * (digest_ids.ts). The other side sends the unlisted entries and requests the ones it lacks.
 *
 * ```text
 * query     digest, query ID, extra bytes, cursor   requests the ID list from `cursor` onward
 * page      short IDs
 * last      query ID, next cursor, short IDs        ends a response
 * missing   short IDs                               requests entries
 * ```
 *
 * Each page states its range and is processed independently, even if other pages are lost. The
 * requester continues until all ranges are covered, and stores the cursor so that an interrupted
 * exchange can resume. If the reply to a page exceeds the limits, the next exchange finds the rest.
 *
 * If a local and a remote entry share a short ID, neither is detected as missing. Short IDs
 * therefore grow by one byte whenever an exchange starts with the state unchanged since the
 * previous one.
 *
 * @module
 */
import type { ByteReader } from "../../lib/bytes.ts";
import { mix32 } from "../../lib/entry_id.ts";
import { BaseSession } from "./base_session.ts";
import { comparePage, findRequested, listShortIds, type PageLimits } from "./digest_ids.ts";
import { END } from "./id_range.ts";
import type { Reconcilable } from "./reconcilable.ts";
import { equalDigests, readDigest, type StateDigest, writeDigest } from "./state_digest.ts";
import { type ReceiveResult, type Limits, STRATEGY_CODES, type Strategy } from "./strategy.ts";
import {
  entryMessages,
  HEADER_BYTES,
  message,
  FIRST_STRATEGY_KIND,
  refused,
  accepted,
  NO_REPLY,
} from "./entry_transfer.ts";
import { QueryTracker } from "./query_tracker.ts";

const CODE = STRATEGY_CODES.digest;
const QUERY = FIRST_STRATEGY_KIND;
const PAGE = FIRST_STRATEGY_KIND + 1;
const LAST = FIRST_STRATEGY_KIND + 2;
const MISSING = FIRST_STRATEGY_KIND + 3;

/**
 * Maximum number of extra ID bytes used to resolve collisions. Enough to extend a 4-byte ID to the
 * full 8 bytes.
 */
const EXTRA_BYTES_MAX = 4;

/** Per-message overhead: header, query ID and cursor. */
const OVERHEAD_BYTES = HEADER_BYTES + 1 + 5;

export const digest: Strategy = {
  name: "digest",
  createSession: (state, limits) => new DigestSession(state, limits),
};

class DigestSession extends BaseSession {
  protected override readonly code = CODE;
  readonly #pageLimits: PageLimits;
  readonly #queries = new QueryTracker();
  /** Start of the next page to request from the peer. */
  #cursor = 0;
  /** State digest at the start of the last exchange. */
  #digestAtStart: StateDigest | undefined;
  #extraBytes = 0;
  #rotation = 0;

  constructor(state: Reconcilable, limits: Limits) {
    super(state, limits);
    this.#pageLimits = {
      bytesMax: limits.messageBytesMax - OVERHEAD_BYTES,
      pagesMax: limits.burstMessagesMax,
    };
  }

  override begin(): readonly Uint8Array[] {
    const { count, digest: id } = this.state.index;
    const now = { count, digest: id };
    const same = this.#digestAtStart !== undefined && equalDigests(this.#digestAtStart, now);
    this.#extraBytes = same ? Math.min(EXTRA_BYTES_MAX, this.#extraBytes + 1) : 0;
    this.#digestAtStart = now;
    return [this.#query()];
  }

  protected override handle(kind: number, reader: ByteReader): ReceiveResult {
    if (kind === QUERY) return this.#receiveQuery(reader);
    if (kind === PAGE) return this.#receivePage(reader, []);
    if (kind === LAST) return this.#receiveLast(reader);
    return kind === MISSING ? this.#receiveMissing(reader) : refused("malformed");
  }

  #query(): Uint8Array {
    const writer = writeDigest(message(CODE, QUERY), this.state.index);
    writer.fixed(this.#queries.start(), 1).fixed(this.#extraBytes, 1);
    return writer.number(this.#cursor).finish();
  }

  #receiveQuery(reader: ByteReader): ReceiveResult {
    const remote = readDigest(reader);
    const queryId = reader.fixed(1);
    const extraBytes = reader.fixed(1);
    const cursor = reader.number();
    if (!reader.end || extraBytes > EXTRA_BYTES_MAX || cursor >= END.high)
      return refused("malformed");
    if (equalDigests(this.state.index, remote)) return NO_REPLY;
    const { pages, next } = listShortIds(
      this.state,
      cursor,
      remote.count,
      extraBytes,
      this.#pageLimits,
    );
    return accepted(
      pages.map((page, i) => {
        if (i < pages.length - 1) return message(CODE, PAGE).raw(page).finish();
        return message(CODE, LAST).fixed(queryId, 1).number(next).raw(page).finish();
      }),
    );
  }

  #receiveLast(reader: ByteReader): ReceiveResult {
    const queryId = reader.fixed(1);
    const next = reader.number();
    if (!reader.ok || next >= END.high) return refused("malformed");
    // Advance the cursor even if the response is late. Otherwise, on a slow link, every exchange
    // would request the same page.
    this.#cursor = next;
    const hasMore = this.#queries.complete(queryId) && next > 0;
    return this.#receivePage(reader, hasMore ? [this.#query()] : []);
  }

  /**
   * Responds to a page of the peer's entry IDs. If the replies exceed the burst limit, queries take
   * priority because they keep the exchange going.
   */
  #receivePage(reader: ByteReader, queries: readonly Uint8Array[]): ReceiveResult {
    const difference = comparePage(this.state, reader, this.#pageLimits);
    if (difference === undefined) return refused("malformed");
    const messages = [
      ...difference.requests.map((body) => message(CODE, MISSING).raw(body).finish()),
      ...entryMessages(this.state, CODE, difference.toSend, this.limits),
    ];
    const { burstMessagesMax } = this.limits;
    if (messages.length + queries.length <= burstMessagesMax) {
      return accepted([...messages, ...queries]);
    }
    // The messages exceed the burst limit, so rotate through them. A fixed subset could stall the
    // sync if the peer already has newer versions of those entries.
    this.#rotation += 1;
    const start = (mix32(this.#rotation) >>> 0) % messages.length;
    const rotated = [...messages.slice(start), ...messages.slice(0, start)];
    return accepted([
      ...rotated.slice(0, Math.max(1, burstMessagesMax - queries.length)),
      ...queries.slice(0, burstMessagesMax - 1),
    ]);
  }

  #receiveMissing(reader: ByteReader): ReceiveResult {
    const slots = findRequested(this.state, reader);
    if (slots === undefined) return refused("malformed");
    return accepted(entryMessages(this.state, CODE, slots, this.limits));
  }
}
