/**
 * Exchange of causal contexts (`CausalContext` in entries.ts), independent of the reconciliation
 * strategy. Each message includes a state digest. If the digest shows that the receiver has all of
 * the sender's entries, the receiver adopts the sender's seen versions.
 *
 * ```text
 * context    strategy auto, 4, kind, digest, context of the state
 * kind       0 = query, 1 = response, 2 = response confirming equal states
 * ```
 *
 * Replicas may have collected different tombstones, so both digests exclude the entries that the
 * other side's last context marks as obsolete.
 *
 * Queries are sent until the states are equal, and afterward only when the local state changes. A
 * context that exceeds the message size limit is not sent, which only delays tombstone collection.
 *
 * @module
 */
import { type ByteReader, equalBytes } from "../crdt/bytes.ts";
import type { LocalCoverage, CausalContext } from "../crdt/entries.ts";
import { type EntryId, entryId } from "../crdt/entry_id.ts";
import type { Reconcilable } from "./reconcilable.ts";
import { equalDigests, readDigest, type StateDigest, writeDigest } from "./state_digest.ts";
import { type ReceiveResult, type Limits, STRATEGY_CODES } from "./strategy.ts";
import { message, FIRST_STRATEGY_KIND, refused, accepted, NO_REPLY } from "./entry_transfer.ts";

export const CAUSAL_CONTEXT = FIRST_STRATEGY_KIND + 1;

const QUERY = 0;
const RESPONSE = 1;
const RESPONSE_EQUAL = 2;

/** Point-in-time summary of the local state. */
interface Snapshot {
  readonly digest: StateDigest;
  readonly context: Uint8Array;
}

/** The part of a session that exchanges causal contexts. */
export class ContextExchange {
  readonly #state: Reconcilable;
  readonly #limits: Limits;
  #remote: Uint8Array | undefined;
  #queried: Snapshot | undefined;
  /** Snapshot of the local state when it was last in sync with the peer. */
  #synced: Snapshot | undefined;

  constructor(state: Reconcilable, limits: Limits) {
    this.#state = state;
    this.#limits = limits;
  }

  /**
   * Returns a message that requests the peer's causal context. Returns an empty array if the local
   * state is unchanged since the two replicas were last in sync.
   */
  begin(): readonly Uint8Array[] {
    const context = this.#state.entries.causalContext;
    if (context === undefined) return [];
    const now = this.#snapshot(context);
    if (this.#synced !== undefined && equalSnapshots(this.#synced, now)) return [];
    this.#queried = now;
    return this.#message(context, QUERY);
  }

  /**
   * Handles a message that carries the peer's causal context. The header must already have been
   * read from `reader`.
   */
  receive(reader: ByteReader, nowMs: number): ReceiveResult {
    const kind = reader.fixed(1);
    const digest = readDigest(reader);
    const bytes = new Uint8Array(reader.raw(reader.remaining));
    if (!reader.end || kind > RESPONSE_EQUAL) return refused("malformed");
    const context = this.#state.entries.causalContext;
    if (context === undefined) return refused("unsupported");
    const before = this.#snapshot(context);
    const coverage = this.#compare(context, digest, bytes);
    if (!context.merge(bytes, coverage, nowMs)) return refused("malformed");
    this.#remote = bytes;
    if (kind === QUERY) {
      return accepted(this.#message(context, coverage === "unknown" ? RESPONSE : RESPONSE_EQUAL));
    }
    const isEqual = coverage !== "unknown" && kind === RESPONSE_EQUAL;
    // Consider the replicas in sync only if the local state has not changed since the query was
    // sent.
    if (isEqual && this.#queried !== undefined && equalSnapshots(this.#queried, before)) {
      this.#synced = this.#queried;
    }
    return NO_REPLY;
  }

  #compare(context: CausalContext, remote: StateDigest, bytes: Uint8Array): LocalCoverage {
    if (equalDigests(remote, this.#state.index)) return "all";
    return equalDigests(remote, this.#digestFor(context, bytes)) ? "more" : "unknown";
  }

  #snapshot(context: CausalContext): Snapshot {
    const { count, digest } = this.#state.index;
    return { digest: { count, digest }, context: context.encode() };
  }

  #message(context: CausalContext, kind: number): readonly Uint8Array[] {
    const writer = message(STRATEGY_CODES.auto, CAUSAL_CONTEXT).fixed(kind, 1);
    writeDigest(writer, this.#digestFor(context, this.#remote)).raw(context.encode());
    return writer.length > this.#limits.messageBytesMax ? [] : [writer.finish()];
  }

  /**
   * Returns the state digest, excluding entries that the peer's causal context `remote` marks as
   * obsolete.
   */
  #digestFor(context: CausalContext, remote: Uint8Array | undefined): StateDigest {
    const { entries, index } = this.#state;
    let { count, digest } = index;
    for (const key of remote === undefined ? [] : context.outdatedFor(remote)) {
      count -= 1;
      digest = removeId(digest, entryId(entries.entry(key)!));
    }
    return { count, digest };
  }
}

/** Removes `id` from an XOR digest. */
function removeId(digest: EntryId, id: EntryId): EntryId {
  return { high: (digest.high ^ id.high) >>> 0, low: (digest.low ^ id.low) >>> 0 };
}

function equalSnapshots(a: Snapshot, b: Snapshot): boolean {
  return equalDigests(a.digest, b.digest) && equalBytes(a.context, b.context);
}
