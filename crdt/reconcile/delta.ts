/**
 * Reconciliation by version vectors: each side sends its vector and receives exactly the entries it
 * lacks (Scuttlebutt: van Renesse, Dumitriu, Gough and Thomas 2008, "Efficient Reconciliation and
 * Flow Control for Anti-Entropy Protocols"). Requires a type with versioned updates.
 *
 * ```text
 * open      query                      requests missing entries; the peer may send a reverse query
 * query     query                      requests missing entries
 * part      claims, entries            part of a response (delta_part.ts)
 * last      next, claims, entries      ends a truncated response; query again from `next`
 * complete  query ID, claims, entries  a complete response that covers all origins
 * ```
 *
 * Each origin's entries are sent oldest first, so truncation leaves no gaps. Message loss does, so
 * a query also lists the version ranges stored beyond a gap (delta_query.ts) to avoid
 * retransmitting them. After a truncated response, the requester immediately queries again if it
 * made progress. A vector that exceeds one message is paginated, and an interrupted exchange
 * resumes at the last page.
 *
 * ## Seen versions
 *
 * A superseded update is not sent, but counts as seen once its replacement arrives. The replacement
 * may come from any origin, so a claim alone only proves that this peer has nothing more to send in
 * the claimed range. The session stores claims per peer, outside the state, and excludes claimed
 * versions from its queries. A large, fragmented difference can therefore be transferred
 * incrementally.
 *
 * Versions are adopted as seen only when a single message completely answers a query for all
 * origins. After a longer response, or a response to a reverse query, the next exchange starts with
 * such a query. Paginated vectors are never adopted.
 *
 * A claim is accepted only up to the highest version that a joined entry references, as its own
 * version or in its clock. Excess claims are ignored; they cost one extra request and cannot cause
 * data loss.
 *
 * Claims describe what the peer stored, so a peer that loses entries needs a new session. As a
 * safeguard, claims expire after {@linkcode STALLED_EXCHANGES_MAX} exchanges without progress.
 *
 * ## No digest
 *
 * If the vectors are equal, the exchange ends after one message, even if the entries differ. If a
 * replica incorrectly marks updates as seen, only a strategy that compares entries can detect it.
 * If the states are equal but the vectors differ, claims bring the vectors into agreement.
 *
 * The overhead is about 8 bytes per origin, plus 8 for a reverse query and 9 if updates were
 * superseded, and 1 to 2 bytes per entry.
 *
 * @module
 */
import { InvalidTypeError } from "../../lib/errors.ts";
import type { ByteReader } from "../../lib/bytes.ts";
import type { Versions } from "../types/entries.ts";
import {
  exceedsVersions,
  mergeVersions,
  type VersionVector,
  versionOf,
} from "../../lib/version_vector.ts";
import { BaseSession } from "./base_session.ts";
import { buildResponse, findMissingLocally } from "./delta_response.ts";
import { originFits, readClaims, textBytes, type VersionClaim, writePart } from "./delta_part.ts";
import {
  type DeltaQuery,
  readQuery,
  type DottedVersionVector,
  writeQueryForOrigins,
  writeQuery,
} from "./delta_query.ts";
import type { Reconcilable } from "./reconcilable.ts";
import { type ReceiveResult, type Limits, STRATEGY_CODES, type Strategy } from "./strategy.ts";
import {
  HEADER_BYTES,
  resultOf,
  message,
  FIRST_STRATEGY_KIND,
  readEntries,
  refused,
  accepted,
} from "./entry_transfer.ts";
import { QueryTracker } from "./query_tracker.ts";

const CODE = STRATEGY_CODES.delta;
const OPEN = FIRST_STRATEGY_KIND;
const QUERY = FIRST_STRATEGY_KIND + 1;
const PART = FIRST_STRATEGY_KIND + 2;
const LAST = FIRST_STRATEGY_KIND + 3;
const COMPLETE = FIRST_STRATEGY_KIND + 4;

/**
 * Maximum number of writers (origins) for which a session tracks sync progress. Entries from
 * untracked writers are simply requested again. At about 100 bytes per writer, 256 sessions use at
 * most 100 MB.
 */
const CLAIMED_ORIGINS_MAX = 4096;

/**
 * Maximum number of consecutive exchanges without progress. At this limit, the session forgets
 * which versions the peer claims to have sent and requests them again. Message loss alone rarely
 * triggers this: even at 50% loss, one exchange in three makes progress.
 */
const STALLED_EXCHANGES_MAX = 16;

export const delta: Strategy = {
  name: "delta",
  unsupportedReason: ({ entries }) =>
    entries.versions === undefined ? "the data type has no versioned updates" : undefined,
  createSession(state, limits) {
    const { versions } = state.entries;
    if (versions === undefined) {
      throw new InvalidTypeError(
        "cannot use the delta strategy: the data type has no versioned updates",
      );
    }
    return new DeltaSession(state, versions, limits);
  },
};

class DeltaSession extends BaseSession {
  protected override readonly code = CODE;
  readonly #versions: Versions;
  /**
   * Sync progress reported by the peer, as a map from writer to version. The peer claims to have
   * sent all of its entries up to that version.
   */
  readonly #claimed = new Map<string, number>();
  readonly #queries = new QueryTracker();
  /**
   * The version vector sent in the last query, or `undefined` if that query covered only some of
   * the writers.
   */
  #queriedVector: VersionVector | undefined;
  /**
   * Pagination cursor for version vectors that span several messages. The next exchange starts
   * after this origin name.
   */
  #cursor = "";
  /** The pagination cursor that was sent in the last query. */
  #lastQueryCursor = "";
  /**
   * Whether the sync has made progress since the last query. Progress means receiving new entries,
   * or a confirmation that a version range is empty.
   */
  #madeProgress = false;
  /** Number of exchanges started since the session last made progress. */
  #stalledExchanges = 0;

  constructor(state: Reconcilable, versions: Versions, limits: Limits) {
    super(state, limits);
    this.#versions = versions;
  }

  override begin(): readonly Uint8Array[] {
    this.#stalledExchanges += 1;
    if (this.#stalledExchanges > STALLED_EXCHANGES_MAX) this.#claimed.clear();
    return [this.#query(OPEN, this.#cursor)];
  }

  protected override handle(kind: number, reader: ByteReader, nowMs: number): ReceiveResult {
    if (kind === OPEN || kind === QUERY) return this.#receiveQuery(kind, reader);
    if (kind === PART) return this.#receivePart(reader, nowMs);
    if (kind === LAST) return this.#receiveLast(reader, nowMs);
    return kind === COMPLETE ? this.#receiveComplete(reader, nowMs) : refused("malformed");
  }

  /** Returns the versions that the peer does not need to send. */
  #knownVersions(): DottedVersionVector {
    const vector = mergeVersions(this.#versions.seen(), this.#claimed);
    const beyond = this.#versions
      .beyond()
      .map((run) => ({ ...run, from: Math.max(run.from, versionOf(vector, run.origin) + 1) }))
      .filter(({ from, to }) => from <= to);
    return { vector, beyond: Map.groupBy(beyond, ({ origin }) => origin) };
  }

  #query(kind: number, after: string): Uint8Array {
    const writer = message(CODE, kind);
    const known = this.#knownVersions();
    const isPending = exceedsVersions(known.vector, this.#versions.seen());
    const bytesMax = this.limits.messageBytesMax - HEADER_BYTES;
    const queryId = this.#queries.start();
    const scope = writeQuery(writer, queryId, known, isPending, after, bytesMax);
    this.#queriedVector = scope === "all" ? known.vector : undefined;
    this.#cursor = scope === "page" ? after : "";
    this.#lastQueryCursor = after;
    this.#madeProgress = false;
    return writer.finish();
  }

  /**
   * Builds a query back to the initiator. It requests newer entries from the writers in
   * `staleOrigins`.
   */
  #reverseQuery(known: DottedVersionVector, staleOrigins: readonly string[]): Uint8Array {
    const writer = message(CODE, QUERY);
    writeQueryForOrigins(writer, known, staleOrigins, this.limits.messageBytesMax - HEADER_BYTES);
    this.#lastQueryCursor = "";
    this.#madeProgress = false;
    return writer.finish();
  }

  #receiveQuery(kind: number, reader: ByteReader): ReceiveResult {
    const query = readQuery(reader);
    if (!reader.end) return refused("malformed");
    const { burstMessagesMax } = this.limits;
    const known = this.#knownVersions();
    const staleOrigins = kind === OPEN ? findMissingLocally(query, known) : [];
    const responsesMax =
      staleOrigins.length > 0 ? Math.max(1, burstMessagesMax - 1) : burstMessagesMax;
    const messages = this.#respond(query, responsesMax);
    if (staleOrigins.length > 0 && messages.length < burstMessagesMax) {
      messages.push(this.#reverseQuery(known, staleOrigins));
    }
    return accepted(messages);
  }

  #respond(query: DeltaQuery, messagesMax: number): Uint8Array[] {
    const { after, upTo, queryId, coversAll, isPending } = query;
    const nextBytes = Math.max(textBytes(after), textBytes(upTo ?? ""));
    const bytesMax = this.limits.messageBytesMax - HEADER_BYTES - nextBytes;
    const { entries } = this.state;
    const response = buildResponse(query, entries, this.#versions, bytesMax, messagesMax);
    const { parts, isTruncated } = response;
    if (coversAll && response.isComplete && parts.length <= 1) {
      const [part = { claims: [], entries: [] }] = parts;
      if (part.claims.length > 0 || isPending) {
        const writer = message(CODE, COMPLETE).fixed(queryId, 1);
        writePart(writer, part);
        return [writer.finish()];
      }
    }
    const next = isTruncated ? after : upTo;
    if (next !== undefined && parts.length === 0) parts.push({ claims: [], entries: [] });
    return parts.map((part, i) => {
      const isLast = next !== undefined && i === parts.length - 1;
      const writer = isLast ? message(CODE, LAST).text(next) : message(CODE, PART);
      writePart(writer, part);
      return writer.finish();
    });
  }

  #receiveComplete(reader: ByteReader, nowMs: number): ReceiveResult {
    const queryId = reader.fixed(1);
    return this.#receivePart(reader, nowMs, queryId);
  }

  #receiveLast(reader: ByteReader, nowMs: number): ReceiveResult {
    const next = reader.text();
    const result = this.#receivePart(reader, nowMs);
    if (result.kind === "refused" || !originFits(next)) return result;
    if (!this.#madeProgress && next <= this.#lastQueryCursor) return result;
    return accepted([this.#query(QUERY, next)], result.items);
  }

  /**
   * Merges one message of the peer's response.
   *
   * @param queryId ID of the query, if this message is the entire response to it.
   */
  #receivePart(reader: ByteReader, nowMs: number, queryId?: number): ReceiveResult {
    const claims = readClaims(reader);
    const entries = readEntries(reader);
    if (!reader.end) return refused("malformed");
    const merged = this.state.merge(entries, nowMs);
    const result = resultOf(merged);
    if (merged.kind === "malformed" || result.kind === "refused") return result;
    if (merged.items > 0) this.#recordProgress();
    // Do not mark rejected entries as seen, or the peer would not retransmit them.
    if (merged.ahead + merged.contradictions === 0) {
      this.#acceptClaims(claims);
      if (queryId !== undefined) this.#adopt(queryId, claims);
    }
    return result;
  }

  /**
   * Records the version ranges that the peer claims to have sent. A range is ignored if earlier
   * versions are still missing.
   */
  #acceptClaims(claims: readonly VersionClaim[]): void {
    const seen = this.#versions.seen();
    for (const { origin, from, to: claimed } of claims) {
      // Trust the peer's claim only up to the highest version that a merged entry refers to.
      const to = Math.min(claimed, this.#versions.highestReferenced(origin));
      const previous = versionOf(this.#claimed, origin);
      const version = Math.max(versionOf(seen, origin), previous);
      if (from > version || to <= version) continue;
      if (previous === 0 && this.#claimed.size >= CLAIMED_ORIGINS_MAX) continue;
      this.#claimed.set(origin, to);
      this.#recordProgress();
    }
  }

  /**
   * Updates the local version vector after a query has been answered in full. The versions listed
   * in the query are marked as seen, and so are the version ranges in `claims`.
   */
  #adopt(queryId: number, claims: readonly VersionClaim[]): void {
    if (this.#queriedVector === undefined || !this.#queries.complete(queryId)) return;
    const adopted = new Map(mergeVersions(this.#queriedVector, this.#versions.seen()));
    for (const { origin, from, to } of claims) {
      const version = versionOf(adopted, origin);
      if (from <= version && to > version) adopted.set(origin, to);
    }
    this.#versions.adopt(adopted);
  }

  #recordProgress(): void {
    this.#madeProgress = true;
    this.#stalledExchanges = 0;
  }
}
