/**
 * Full-state reconciliation: each side sends all of its entries. This is the baseline for the other
 * strategies, and the cheapest one for tiny states.
 *
 * ```text
 * open    digest, query ID, from    requests all entries; the peer sends a reverse query
 * query   digest, query ID, from    requests all entries
 * last    query ID, next, entries   ends a response; earlier messages contain only entries
 * ```
 *
 * A response is one burst of entries in slot order, starting at slot `from`. Its last message
 * carries the first slot of the next burst, or 0 at the end, and the requester immediately queries
 * for it. The session stores this cursor, so an interrupted exchange resumes and every entry is
 * eventually retransmitted, even under heavy loss.
 *
 * @module
 */
import { type ByteReader, numberBytes } from "../../lib/bytes.ts";
import { BaseSession } from "./base_session.ts";
import { equalDigests, readDigest, writeDigest } from "./state_digest.ts";
import { type ReceiveResult, STRATEGY_CODES, type Strategy } from "./strategy.ts";
import {
  ENTRIES,
  HEADER_BYTES,
  receiveEntries,
  message,
  FIRST_STRATEGY_KIND,
  refused,
  accepted,
  NO_REPLY,
  writeEntries,
} from "./entry_transfer.ts";
import { QueryTracker } from "./query_tracker.ts";

const CODE = STRATEGY_CODES.full_state;
const OPEN = FIRST_STRATEGY_KIND;
const QUERY = FIRST_STRATEGY_KIND + 1;
/** Message tag for the last batch of entries in a response. */
const LAST = FIRST_STRATEGY_KIND + 2;

/**
 * Maximum header size of the final message in a response. The header includes the query ID, the
 * next cursor (below 2^32) and the entry count.
 */
const LAST_HEADER_BYTES_MAX = HEADER_BYTES + 1 + 5 + 4;

export const fullState: Strategy = {
  name: "full_state",
  createSession: (state, limits) => new FullStateSession(state, limits),
};

class FullStateSession extends BaseSession {
  protected override readonly code = CODE;
  readonly #queries = new QueryTracker();
  /** Position in the peer's entry index at which the next query starts. */
  #cursor = 0;

  override begin(): readonly Uint8Array[] {
    return [this.#query(OPEN)];
  }

  protected override handle(kind: number, reader: ByteReader, nowMs: number): ReceiveResult {
    if (kind === OPEN || kind === QUERY) return this.#respond(kind, reader);
    return kind === LAST ? this.#receiveLast(reader, nowMs) : refused("malformed");
  }

  #query(kind: number): Uint8Array {
    const writer = writeDigest(message(CODE, kind), this.state.index);
    return writer.fixed(this.#queries.start(), 1).number(this.#cursor).finish();
  }

  #respond(kind: number, reader: ByteReader): ReceiveResult {
    const remote = readDigest(reader);
    const queryId = reader.fixed(1);
    const from = reader.number();
    if (!reader.end) return refused("malformed");
    if (equalDigests(this.state.index, remote)) return NO_REPLY;
    const messagesMax = this.limits.burstMessagesMax;
    if (kind === QUERY) return accepted(this.#packEntries(queryId, from, messagesMax));
    const burst = this.#packEntries(queryId, from, Math.max(1, messagesMax - 1));
    // Request the peer's entries before sending the local ones. Otherwise the peer would merge the
    // local entries and send them all back.
    if (burst.length < messagesMax) burst.unshift(this.#query(QUERY));
    return accepted(burst);
  }

  /** Packs entries, starting at slot `from`, into at most `messagesMax` messages. */
  #packEntries(queryId: number, from: number, messagesMax: number): Uint8Array[] {
    const { index } = this.state;
    const budget = this.limits.messageBytesMax - LAST_HEADER_BYTES_MAX;
    const pages: Uint8Array[][] = [];
    let left = 0;
    // An out-of-range cursor dates from before this replica restarted, so start from the beginning.
    let slot = from < index.slotsEnd ? from : 0;
    for (; slot < index.slotsEnd; slot++) {
      if (index.keyAt(slot) === undefined) continue;
      const entry = this.state.entryAt(slot);
      const bytes = entry.length + numberBytes(entry.length);
      // Skip entries that are too large for a message.
      if (bytes > budget) continue;
      if (bytes > left) {
        if (pages.length === messagesMax) break;
        pages.push([]);
        left = budget;
      }
      pages.at(-1)!.push(entry);
      left -= bytes;
    }
    const next = slot < index.slotsEnd ? slot : 0;
    return pages.map((entries, i) => {
      const last = i === pages.length - 1;
      const writer = message(CODE, last ? LAST : ENTRIES);
      if (last) writer.fixed(queryId, 1).number(next);
      writeEntries(writer, entries);
      return writer.finish();
    });
  }

  #receiveLast(reader: ByteReader, nowMs: number): ReceiveResult {
    const queryId = reader.fixed(1);
    const next = reader.number();
    if (!reader.ok) return refused("malformed");
    const result = receiveEntries(this.state, reader, nowMs);
    // Advance the cursor even if the response is late. Otherwise, on a slow link, every exchange
    // would request the same entries. Also move past rejected entries so that they do not block the
    // rest.
    this.#cursor = next;
    if (!this.#queries.complete(queryId) || result.kind === "refused" || next === 0) return result;
    return accepted([this.#query(QUERY)], result.items);
  }
}
