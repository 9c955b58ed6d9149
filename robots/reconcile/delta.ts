/**
 * Reconciliation by version vectors: each side says up to which version of each origin it has everything,
 * and is sent exactly what it lacks (scuttlebutt reconciliation: van Renesse, Dumitriu, Gough and Thomas
 * 2008, "Efficient Reconciliation and Flow Control for Anti-Entropy Protocols"). For types that number
 * their updates.
 *
 * ```text
 * open    question                    "what do I lack?", and the other side asks back
 * ask     question                    "what do I lack?"
 * part    claims, entries             (delta_part.ts)
 * last    next, claims, entries       the end of an incomplete answer: "ask again from there"
 * whole   turn, claims, entries       a complete answer about all origins
 * ```
 *
 * The entries of an origin are sent from the oldest on, so a truncated answer leaves no gap. Lost
 * messages do: a question also names the runs that are held beyond a gap (delta_question.ts), and they
 * are not sent again. After an incomplete answer the side that asked asks again at once, unless it has
 * received nothing new. A vector that is too long for a message is sent in pages; a session remembers the
 * last page, so an interrupted exchange is resumed there.
 *
 * ## What counts as seen
 *
 * An update that was replaced is not sent, but counts as seen once its replacement is here. The
 * replacement may be an entry of any origin. So a claim alone proves only that this peer need not be
 * asked again for the versions that it covers. A session keeps claims for its peer, outside the state,
 * and leaves these versions out of its questions: so a large difference with many holes gets through
 * piece by piece. Versions are adopted as seen when the peer has answered a question about all origins
 * completely in one message. After a longer answer, or one to a question that this side had asked back,
 * the next exchange begins with such a question. Vectors that need pages are never adopted.
 *
 * A claim counts up to the highest version that an entry joined here has mentioned, by its own number or
 * in its clock. Claims beyond that are ignored. They cost one extra request and cannot cause data loss.
 *
 * A peer that has lost entries needs a new session, because claims are about what it held. In any case
 * claims are dropped after {@linkcode FRUITLESS_MAX} exchanges that brought nothing.
 *
 * ## No digest
 *
 * If neither vector exceeds the other, the exchange ends after one message. Entries can differ under
 * equal vectors. That is harmless while only one side has removed a tombstone that all have seen. If a
 * state counts updates as seen that it has not, version vectors cannot show it: that takes a strategy
 * that compares entries. If states are equal under different vectors, claims make the vectors equal.
 *
 * Besides the entries an exchange takes some 8 bytes for each origin, 8 more where the other side asks
 * back, 9 where updates were replaced, and a byte or two for each entry.
 *
 * @module
 */
import type { ByteReader } from "../crdt/bytes.ts";
import type { Versions } from "../crdt/entries.ts";
import { isEndedGenerations } from "../crdt/lives.ts";
import {
  exceedsVersions,
  mergeVersions,
  type VersionVector,
  versionOf,
} from "../crdt/version_vector.ts";
import { answerTo, lackingFrom } from "./delta_answer.ts";
import { isShort, readClaims, textBytes, type VersionClaim, writePart } from "./delta_part.ts";
import {
  type DeltaQuestion,
  readQuestion,
  type DottedVersionVector,
  writeNamed,
  writeQuestion,
} from "./delta_question.ts";
import type { Reconcilable } from "./reconcilable.ts";
import {
  type ReceiveResult,
  type Limits,
  type SyncSession,
  STRATEGY_CODES,
  type Strategy,
} from "./strategy.ts";
import {
  HEADER_BYTES,
  receiveMessage,
  resultOf,
  message,
  OWN_KINDS,
  readEntries,
  refused,
  replied,
} from "./entry_transfer.ts";
import { Turns } from "./turns.ts";

const CODE = STRATEGY_CODES.delta;
const OPEN = OWN_KINDS;
const ASK = OWN_KINDS + 1;
const PART = OWN_KINDS + 2;
const LAST = OWN_KINDS + 3;
const WHOLE = OWN_KINDS + 4;

/**
 * Origins for which claims of one peer are kept. With some 100 bytes each, 256 peers take at most 100 MB,
 * and only if entries mention so many origins. Other versions are requested again.
 */
const JOINED_MAX = 4096;

/**
 * Consecutive exchanges that brought nothing before claims are dropped. Even if half of all messages are
 * lost, one in three brings something while something is missing.
 */
const FRUITLESS_MAX = 16;

export const delta: Strategy = {
  name: "delta",
  refuses: ({ entries }) =>
    entries.versions === undefined ? "its updates have no versions" : undefined,
  createSession(state, limits) {
    const { versions } = state.entries;
    if (versions === undefined) {
      throw new TypeError("cannot reconcile by delta because the type must number its updates");
    }
    return new DeltaSession(state, versions, limits);
  },
};

class DeltaSession implements SyncSession {
  readonly #state: Reconcilable;
  readonly #versions: Versions;
  readonly #limits: Limits;
  /** For each origin: everything that the peer held up to here has arrived, by its claims. */
  readonly #joined = new Map<string, number>();
  readonly #turns = new Turns();
  /** The vector of the last question if it was about all origins. */
  #asked: VersionVector | undefined;
  /** The origin after which the next exchange begins, and that after which the last question began. */
  #from = "";
  #askedAfter = "";
  /** Whether something new has arrived since the last question. */
  #hasLearned = false;
  /** Exchanges begun since something new arrived. */
  #fruitless = 0;

  constructor(state: Reconcilable, versions: Versions, limits: Limits) {
    this.#state = state;
    this.#versions = versions;
    this.#limits = limits;
  }

  begin(): readonly Uint8Array[] {
    this.#fruitless += 1;
    if (this.#fruitless > FRUITLESS_MAX) this.#joined.clear();
    return [this.#question(OPEN, this.#from)];
  }

  receive(bytes: Uint8Array, nowMs: number): ReceiveResult {
    return receiveMessage(this.#state, CODE, bytes, this.#limits, nowMs, (kind, reader) => {
      if (kind === OPEN || kind === ASK) return this.#receiveQuestion(kind, reader);
      if (kind === PART) return this.#receivePart(reader, nowMs);
      if (kind === LAST) return this.#receiveLast(reader, nowMs);
      return kind === WHOLE ? this.#receiveWhole(reader, nowMs) : refused("malformed");
    });
  }

  /** The versions that this peer need not send. */
  #held(): DottedVersionVector {
    const vector = mergeVersions(this.#versions.seen(), this.#joined);
    const beyond = this.#versions
      .beyond()
      .map((run) => ({ ...run, from: Math.max(run.from, versionOf(vector, run.origin) + 1) }))
      .filter(({ from, to }) => from <= to);
    return { vector, beyond: Map.groupBy(beyond, ({ origin }) => origin) };
  }

  #question(kind: number, after: string): Uint8Array {
    const writer = message(CODE, kind);
    const held = this.#held();
    const isPending = exceedsVersions(held.vector, this.#versions.seen());
    const bytesMax = this.#limits.messageBytesMax - HEADER_BYTES;
    const turn = this.#turns.ask();
    const asked = writeQuestion(writer, turn, held, isPending, after, bytesMax);
    this.#asked = asked === "all" ? held.vector : undefined;
    this.#from = asked === "page" ? after : "";
    this.#askedAfter = after;
    this.#hasLearned = false;
    return writer.finish();
  }

  /** Asks a peer that has seen more of the origins in `lacking`. */
  #questionBack(held: DottedVersionVector, lacking: readonly string[]): Uint8Array {
    // What it holds of lives that have ended has no names here.
    if (lacking.some(isEndedGenerations)) return this.#question(ASK, "");
    const writer = message(CODE, ASK);
    writeNamed(writer, held, lacking, this.#limits.messageBytesMax - HEADER_BYTES);
    this.#askedAfter = "";
    this.#hasLearned = false;
    return writer.finish();
  }

  #receiveQuestion(kind: number, reader: ByteReader): ReceiveResult {
    const question = readQuestion(reader);
    if (!reader.end) return refused("malformed");
    const { burstMessagesMax } = this.#limits;
    const held = this.#held();
    const lacking = kind === OPEN ? lackingFrom(question, held) : [];
    const answersMax = lacking.length > 0 ? Math.max(1, burstMessagesMax - 1) : burstMessagesMax;
    const messages = this.#answer(question, answersMax);
    if (lacking.length > 0 && messages.length < burstMessagesMax) {
      messages.push(this.#questionBack(held, lacking));
    }
    return replied(messages);
  }

  #answer(question: DeltaQuestion, messagesMax: number): Uint8Array[] {
    const { after, upTo, turn, isAboutAll, isPending } = question;
    const nextBytes = Math.max(textBytes(after), textBytes(upTo ?? ""));
    const bytesMax = this.#limits.messageBytesMax - HEADER_BYTES - nextBytes;
    const { entries } = this.#state;
    const answer = answerTo(question, entries, this.#versions, bytesMax, messagesMax);
    const { parts, isCut } = answer;
    if (isAboutAll && answer.isWhole && parts.length <= 1) {
      const [part = { claims: [], entries: [] }] = parts;
      if (part.claims.length > 0 || isPending) {
        const writer = message(CODE, WHOLE).fixed(turn, 1);
        writePart(writer, part);
        return [writer.finish()];
      }
    }
    const next = isCut ? after : upTo;
    if (next !== undefined && parts.length === 0) parts.push({ claims: [], entries: [] });
    return parts.map((part, i) => {
      const isLast = next !== undefined && i === parts.length - 1;
      const writer = isLast ? message(CODE, LAST).text(next) : message(CODE, PART);
      writePart(writer, part);
      return writer.finish();
    });
  }

  #receiveWhole(reader: ByteReader, nowMs: number): ReceiveResult {
    const turn = reader.fixed(1);
    return this.#receivePart(reader, nowMs, turn);
  }

  #receiveLast(reader: ByteReader, nowMs: number): ReceiveResult {
    const next = reader.text();
    const result = this.#receivePart(reader, nowMs);
    if (result.kind === "refused" || !isShort(next)) return result;
    if (!this.#hasLearned && next <= this.#askedAfter) return result;
    return replied([this.#question(ASK, next)], result.items);
  }

  /** @param turn The turn of the question, if this is the complete answer. */
  #receivePart(reader: ByteReader, nowMs: number, turn?: number): ReceiveResult {
    const claims = readClaims(reader);
    const entries = readEntries(reader);
    if (!reader.end) return refused("malformed");
    const merged = this.#state.merge(entries, nowMs);
    const result = resultOf(merged);
    if (merged.kind === "malformed" || result.kind === "refused") return result;
    if (merged.items > 0) this.#learned();
    // Entries that were not joined must be sent again, so they must not count as seen.
    if (merged.ahead + merged.contradictions === 0) {
      this.#acceptClaims(claims);
      if (turn !== undefined) this.#adopt(turn, claims);
    }
    return result;
  }

  /** Notes the claims that begin where nothing is missing. */
  #acceptClaims(claims: readonly VersionClaim[]): void {
    const here = this.#versions.seen();
    for (const { origin, from, to: claimed } of claims) {
      // If a claim is true, so is every part of it. No entry mentions the origin that stands for ended lives: a
      // claim about it counts only with a whole answer.
      const to = Math.min(claimed, this.#versions.mentionedOf(origin));
      const joined = versionOf(this.#joined, origin);
      const version = Math.max(versionOf(here, origin), joined);
      if (from > version || to <= version) continue;
      if (joined === 0 && this.#joined.size >= JOINED_MAX) continue;
      this.#joined.set(origin, to);
      this.#learned();
    }
  }

  /** Only what came with these claims was missing: everything that was asked about counts as seen. */
  #adopt(turn: number, claims: readonly VersionClaim[]): void {
    if (this.#asked === undefined || !this.#turns.answered(turn)) return;
    const adopted = new Map(mergeVersions(this.#asked, this.#versions.seen()));
    for (const { origin, from, to } of claims) {
      const version = versionOf(adopted, origin);
      if (from <= version && to > version) adopted.set(origin, to);
    }
    this.#versions.adopt(adopted);
  }

  #learned(): void {
    this.#hasLearned = true;
    this.#fruitless = 0;
  }
}
