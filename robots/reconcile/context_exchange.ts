/**
 * How two replicas exchange causal contexts (`CausalContext` in entries.ts), whatever strategy they use.
 * Each message also has a digest of the state. It tells the receiver whether it holds everything that the
 * sender held: then all that the sender has seen counts as seen here, too.
 *
 * ```text
 * context    strategy auto, 4, kind, digest, context of the state
 * kind       0, a question; 1, an answer; 2, an answer to a peer with an equal state
 * ```
 *
 * Replicas may have removed different tombstones. So a digest leaves out entries that are outdated for
 * the peer, according to its last context, and is compared with one that does the same.
 *
 * Questions are sent until both states are equal, and then only after something has changed here. A
 * context that does not fit into a message is not sent; this only delays the removal of tombstones.
 *
 * @module
 */
import { type ByteReader, equalBytes } from "../crdt/bytes.ts";
import type { HeldHere, CausalContext } from "../crdt/entries.ts";
import { type EntryId, entryId } from "../crdt/entry_id.ts";
import type { Reconcilable } from "./reconcilable.ts";
import { equalDigests, readDigest, type StateDigest, writeDigest } from "./state_digest.ts";
import { type ReceiveResult, type Limits, STRATEGY_CODES } from "./strategy.ts";
import { message, OWN_KINDS, refused, replied, NO_REPLY } from "./entry_transfer.ts";

export const CAUSAL_CONTEXT = OWN_KINDS + 1;

const QUESTION = 0;
const ANSWER = 1;
const ANSWER_TO_EQUAL = 2;

/** The state here at some time. */
interface Snapshot {
  readonly digest: StateDigest;
  readonly context: Uint8Array;
}

/** The part of a session that exchanges causal contexts. */
export class ContextExchange {
  readonly #state: Reconcilable;
  readonly #limits: Limits;
  #theirs: Uint8Array | undefined;
  #asked: Snapshot | undefined;
  /** The state here when it was last equal to that of the peer. */
  #synced: Snapshot | undefined;

  constructor(state: Reconcilable, limits: Limits) {
    this.#state = state;
    this.#limits = limits;
  }

  /** A question, unless nothing has changed here since both states were equal. */
  begin(): readonly Uint8Array[] {
    const context = this.#state.entries.causalContext;
    if (context === undefined) return [];
    const now = this.#snapshot(context);
    if (this.#synced !== undefined && areSame(this.#synced, now)) return [];
    this.#asked = now;
    return this.#message(context, QUESTION);
  }

  /** @param reader Positioned after the kind of message. */
  receive(reader: ByteReader, nowMs: number): ReceiveResult {
    const what = reader.fixed(1);
    const digest = readDigest(reader);
    const bytes = new Uint8Array(reader.raw(reader.left));
    if (!reader.end || what > ANSWER_TO_EQUAL) return refused("malformed");
    const context = this.#state.entries.causalContext;
    if (context === undefined) return refused("unsupported");
    const before = this.#snapshot(context);
    const held = this.#compare(context, digest, bytes);
    if (!context.merge(bytes, held, nowMs)) return refused("malformed");
    this.#theirs = bytes;
    if (what === QUESTION) {
      return replied(this.#message(context, held === "unknown" ? ANSWER : ANSWER_TO_EQUAL));
    }
    const isEqual = held !== "unknown" && what === ANSWER_TO_EQUAL;
    // The peer does not know what has changed here since the question.
    if (isEqual && this.#asked !== undefined && areSame(this.#asked, before)) {
      this.#synced = this.#asked;
    }
    return NO_REPLY;
  }

  #compare(context: CausalContext, theirs: StateDigest, bytes: Uint8Array): HeldHere {
    if (equalDigests(theirs, this.#state.index)) return "all";
    return equalDigests(theirs, this.#digestFor(context, bytes)) ? "more" : "unknown";
  }

  #snapshot(context: CausalContext): Snapshot {
    const { count, digest } = this.#state.index;
    return { digest: { count, digest }, context: context.encode() };
  }

  #message(context: CausalContext, what: number): readonly Uint8Array[] {
    const writer = message(STRATEGY_CODES.auto, CAUSAL_CONTEXT).fixed(what, 1);
    writeDigest(writer, this.#digestFor(context, this.#theirs)).raw(context.encode());
    return writer.length > this.#limits.messageBytesMax ? [] : [writer.finish()];
  }

  /** The digest of the entries that are not outdated for a peer with the context `theirs`. */
  #digestFor(context: CausalContext, theirs: Uint8Array | undefined): StateDigest {
    const { entries, index } = this.#state;
    let { count, digest } = index;
    for (const key of theirs === undefined ? [] : context.outdatedFor(theirs)) {
      count -= 1;
      digest = difference(digest, entryId(entries.entry(key)!));
    }
    return { count, digest };
  }
}

/** The digest without the entry of this id: a digest is the exclusive or of all ids. */
function difference(digest: EntryId, id: EntryId): EntryId {
  return { high: (digest.high ^ id.high) >>> 0, low: (digest.low ^ id.low) >>> 0 };
}

function areSame(a: Snapshot, b: Snapshot): boolean {
  return equalDigests(a.digest, b.digest) && equalBytes(a.context, b.context);
}
