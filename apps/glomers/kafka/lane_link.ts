/**
 * The messages between a node and one of its peers about their lanes. Batches, acknowledgements,
 * promises and questions share messages: at most one in a period, and only if there is news.
 * Missing answers are requested again, with growing pauses.
 *
 * @module
 */
import type { LaneBatch, LaneLog } from "./lane_log.ts";
import { RoundTrip } from "./round_trip.ts";

/** Entries in a message: at 100 bytes each a line of 100 kB. */
export const BATCH_ENTRIES_MAX = 1000;

/** Without a word for so long, though one is wanted, a peer counts as gone. Above a round trip at 100 ms a hop. */
export const SILENCE_MS = 300;

/** Between two attempts, so a peer that is back is noticed within this time. */
export const RETRY_MS_MAX = 1000;

export interface LaneMessage {
  /** A part of the sender's own lane. */
  readonly batch: LaneBatch;
  /** Entries that the sender has of the receiver's lane. */
  readonly held: number;
  /** The receiver must send again from there. */
  readonly again: boolean;
  /** The receiver must answer. */
  readonly wants: boolean;
  /** Number of questions so far; a question requests all that the receiver has when it arrives. */
  readonly asked: number;
  /** Questions of the receiver that this message answers. */
  readonly answers: number;
  /** The sender's time, and what the receiver's was on the last message from it, plus the time since. */
  readonly atMs: number;
  readonly echoMs: number | null;
}

export interface LinkOptions {
  readonly lanes: LaneLog;
  readonly mine: number;
  readonly theirs: number;
  readonly periodMs: number;
}

export class LaneLink {
  readonly #lanes: LaneLog;
  readonly #mine: number;
  readonly #theirs: number;
  readonly #periodMs: number;
  /** Of its own lane: entries that were sent, and that the peer has. */
  #sent = 0;
  #held = 0;
  #promised = 0;
  /** The peer waits for an answer. */
  #owes = false;
  #isUrgent = false;
  /** The peer has sent entries after a gap. */
  #again = false;
  #asked = 0;
  #answered = 0;
  #asks = 0;
  #sentMs = -Infinity;
  #newsSinceMs: number | undefined;
  /** When it first sent something since the peer's last message, while it lacks something. */
  #waitsSinceMs: number | undefined;
  /** Attempts since the peer's last message. */
  #attempts = 0;
  readonly #roundTrip = new RoundTrip();
  #heard: { readonly theirMs: number; readonly atMs: number } | undefined;

  constructor({ lanes, mine, theirs, periodMs }: LinkOptions) {
    this.#lanes = lanes;
    this.#mine = mine;
    this.#theirs = theirs;
    this.#periodMs = periodMs;
  }

  /** Entries of its own lane that the peer has. */
  get held(): number {
    return this.#held;
  }

  /** Questions that were answered. */
  get answered(): number {
    return this.#answered;
  }

  /** Asks the peer for all that it has now; returns the number of the question. */
  ask(): number {
    this.#isUrgent = true;
    return ++this.#asked;
  }

  /** Whether the peer has not answered for so long that it is hardly there. */
  isSilent(nowMs: number): boolean {
    return (
      this.#waitsSinceMs !== undefined &&
      nowMs - this.#waitsSinceMs >= SILENCE_MS + 2 * this.#periodMs
    );
  }

  /** When the next message is due: Infinity when there is nothing to send or to wait for. */
  dueMs(nowMs: number): number {
    const retryMs = this.#lacks() ? this.#sentMs + this.#patienceMs() : Infinity;
    if (this.isSilent(nowMs)) return retryMs;
    if (this.#isUrgent) return nowMs;
    if (!this.#hasNews()) return retryMs;
    this.#newsSinceMs ??= nowMs;
    // News waits half a period for more. So two busy nodes send in turn, and each message
    // acknowledges the one before.
    return Math.max(this.#newsSinceMs + this.#periodMs / 2, this.#sentMs + this.#periodMs);
  }

  compose(nowMs: number): LaneMessage {
    const isRetry = this.#waitsSinceMs !== undefined && nowMs >= this.#sentMs + this.#patienceMs();
    if (isRetry) {
      this.#sent = this.#held;
      this.#attempts += 1;
    }
    const batch = this.#lanes.batch(this.#mine, this.#sent, BATCH_ENTRIES_MAX);
    const message: LaneMessage = {
      batch,
      held: this.#lanes.lengthOf(this.#theirs),
      again: this.#again,
      wants: isRetry,
      asked: this.#asked,
      answers: batch.isWhole ? this.#asks : 0,
      atMs: nowMs,
      echoMs: this.#heard === undefined ? null : this.#heard.theirMs + nowMs - this.#heard.atMs,
    };
    this.#sent += batch.entries.length;
    this.#promised = Math.max(this.#promised, batch.promise);
    this.#owes = false;
    this.#again = false;
    this.#isUrgent &&= !batch.isWhole;
    this.#newsSinceMs = undefined;
    this.#sentMs = nowMs;
    if (this.#lacks()) this.#waitsSinceMs ??= nowMs;
    return message;
  }

  receive(message: LaneMessage, nowMs: number): void {
    const { batch, held, again, wants, asked, answers, atMs, echoMs } = message;
    if (echoMs !== null) this.#roundTrip.measured(nowMs - echoMs);
    this.#heard = { theirMs: atMs, atMs: nowMs };
    this.#held = Math.min(Math.max(this.#held, held), this.#lanes.length);
    this.#sent = again ? this.#held : Math.max(this.#sent, this.#held);
    if (asked > this.#asks) {
      this.#asks = asked;
      this.#isUrgent = true;
    }
    const isTaken = this.#lanes.take(this.#theirs, batch);
    if (isTaken) this.#answered = Math.max(this.#answered, answers);
    else this.#again = true;
    this.#owes ||= !isTaken || wants || batch.entries.length > 0;
    this.#waitsSinceMs = this.#lacks() ? nowMs : undefined;
    this.#attempts = 0;
  }

  /**
   * One of the two has lost its memory, so the link starts again.
   *
   * @param held Entries that the peer has of this node's lane.
   */
  restart(held: number): void {
    this.#held = held;
    this.#sent = held;
    this.#promised = 0;
    this.#asks = 0;
    this.#waitsSinceMs = undefined;
    this.#attempts = 0;
    this.#heard = undefined;
  }

  /** How long to wait for what is lacking: the peer answers within a period of hearing the question. */
  #patienceMs(): number {
    const ms = 2 * this.#periodMs + this.#roundTrip.boundMs * 2 ** this.#attempts;
    return Math.min(ms, 2 * this.#periodMs + RETRY_MS_MAX);
  }

  #hasNews(): boolean {
    const { length, top } = this.#lanes;
    // An incomplete node can promise no more than before, and a repeated promise is no news.
    const promise = Math.min(top, this.#lanes.promiseOf(this.#mine));
    return this.#owes || this.#sent < length || this.#promised < promise;
  }

  /**
   * Whether it lacks something that only the peer can send: an acknowledgement, a promise, or an
   * answer.
   */
  #lacks(): boolean {
    const { length, top } = this.#lanes;
    return (
      this.#held < length ||
      this.#lanes.promiseOf(this.#theirs) < top ||
      this.#answered < this.#asked
    );
  }
}
