/**
 * The sending side of a link. Decides what to send or retransmit next; the caller owns the timers.
 *
 * Loss detection follows RACK-TLP (RFC 8985): a segment is lost if it is late and a segment sent
 * after it has been acknowledged. A timeout alone may only mean that the peer is busy, so it
 * retransmits just the newest segments as probes. Their acknowledgment reveals what is missing.
 *
 * @module
 */
import { CongestionControl, type Transmission } from "./congestion.ts";
import { REPLAY_WINDOW_SIZE } from "./replay_window.ts";
import { type RetryOptions, RoundTripEstimator, type StalledLinks } from "./round_trip.ts";
import type { QueuedSegment, SendQueue } from "./send_queue.ts";

/**
 * Bounds of the time for which a segment may be late before it counts as lost, in round trips. The
 * time grows by the minimum whenever a segment that was declared lost turns out to have arrived.
 */
const REORDER_TRIPS_MIN = 0.25;
const REORDER_TRIPS_MAX = 2;

/** Factor by which each real loss shortens the time allowed for reordering. */
const REORDER_DECAY = 0.95;

/** Additional time allowed for reordering, which covers the granularity of timers. */
const REORDER_MS = 2;

/** Maximum number of probes per timeout. Several keep a lossy link from backing off too far. */
const PROBES_MAX = 3;

/** After this many consecutive timeouts, any datagram from the peer triggers an immediate probe. */
const OUTAGE_AFTER_ATTEMPTS = 4;

/** A segment that has been sent but not acknowledged. */
interface SentSegment {
  readonly segment: QueuedSegment;
  readonly seq: number;
  /** The latest transmission, not counting probes. */
  transmission: Transmission;
  isRetransmitted: boolean;
}

export class Outgoing {
  /** Total size of the segments that the peer has acknowledged. */
  deliveredBytes = 0;
  readonly #queue: SendQueue;
  readonly #roundTrip: RoundTripEstimator;
  readonly #congestion: CongestionControl;
  readonly #stalled: StalledLinks;
  /** Keyed and ordered by sequence number. Each segment is also in `#inFlight` or `#lost`. */
  readonly #unacknowledged = new Map<number, SentSegment>();
  /** Ordered by time of transmission. */
  readonly #inFlight = new Set<SentSegment>();
  readonly #lost = new Set<SentSegment>();
  #probes: SentSegment[] = [];
  #first: number;
  #next: number;
  /** The `order` of the latest transmission that is known to have arrived. */
  #deliveredOrder = 0;
  #reorderTrips = REORDER_TRIPS_MIN;
  #lossAtMs = Infinity;
  #timeoutAtMs = Infinity;
  #timeoutsSinceAck = 0;
  #failedAttempts = 0;
  #hasPeerResponded = false;

  /** @param first Initial sequence number. */
  constructor(
    queue: SendQueue,
    retry: Required<RetryOptions>,
    first: number,
    stalled: StalledLinks,
  ) {
    this.#queue = queue;
    this.#stalled = stalled;
    this.#roundTrip = new RoundTripEstimator(retry);
    this.#congestion = new CongestionControl(this.#roundTrip);
    this.#first = first;
    this.#next = first;
  }

  /** Adapts the retransmission timeout to the duration of a handshake. */
  recordHandshake(durationMs: number): void {
    this.#roundTrip.recordHandshake(durationMs);
  }

  /** Lowest sequence number that may still be retransmitted. */
  get first(): number {
    return this.#first;
  }

  /** Sequence number of the next new segment. */
  get next(): number {
    return this.#next;
  }

  /** Time at which to call {@linkcode take} again. It may be in the past. */
  get dueAtMs(): number {
    if (this.#probes.length > 0) return -Infinity;
    const sendAtMs = this.#hasSendable ? this.#congestion.sendAtMs : Infinity;
    return Math.min(sendAtMs, this.#lossAtMs, this.#timeoutAtMs);
  }

  /** Number of consecutive timeouts during which the peer has sent nothing. */
  get failedAttempts(): number {
    return this.#failedAttempts;
  }

  /** Whether nothing is queued or unacknowledged. */
  get isEmpty(): boolean {
    return this.#unacknowledged.size === 0 && this.#queue.isEmpty;
  }

  /** The lowest recent round-trip time in milliseconds, or 0 if it is unknown. */
  get roundTripMs(): number {
    return this.#roundTrip.minimumMs;
  }

  /** The lowest round-trip time ever measured in milliseconds, or infinity if there is none. */
  get lowestRoundTripMs(): number {
    return this.#roundTrip.lowestMs;
  }

  /** Returns a segment that may be sent now: probes first, then lost segments, then new ones. */
  take(nowMs: number): SentSegment | undefined {
    if (nowMs >= this.#lossAtMs) this.#detectLosses(nowMs);
    if (nowMs >= this.#timeoutAtMs) this.#onTimeout(nowMs);
    if (this.#probes.length > 0) return this.#probes.shift();
    if (!this.#hasSendable || nowMs < this.#congestion.sendAtMs) return undefined;
    const sent = this.#takeLost(nowMs) ?? this.#takeQueued(nowMs);
    this.#inFlight.add(sent);
    if (this.#inFlight.size === 1) this.#restartTimeout(nowMs);
    if (!this.#hasSendable) this.#congestion.onApplicationLimited();
    return sent;
  }

  /**
   * Processes a selective acknowledgment, which covers all sequence numbers below `floor` and those
   * marked in the bitmap `bits`.
   */
  onAck(floor: number, bits: Uint8Array, nowMs: number): void {
    const end = floor + 8 * bits.length;
    const countBefore = this.#unacknowledged.size;
    let latest: SentSegment | undefined;
    for (const sent of this.#unacknowledged.values()) {
      if (sent.seq >= end) break;
      const bit = sent.seq - floor;
      if (bit >= 0 && (bits[bit >>> 3]! & (1 << (bit & 7))) === 0) continue;
      const isLatest = sent.transmission.order > (latest?.transmission.order ?? 0);
      if (this.#acknowledge(sent, nowMs) && isLatest) latest = sent;
    }
    if (this.#unacknowledged.size === countBefore) return;
    while (this.#first < this.#next && !this.#unacknowledged.has(this.#first)) this.#first += 1;
    if (latest !== undefined) this.#measure(latest, nowMs);
    this.#probes = [];
    if (this.#timeoutsSinceAck > 0) this.#stalled.delete(this);
    this.#timeoutsSinceAck = 0;
    this.#restartTimeout(nowMs);
    this.#detectLosses(nowMs);
  }

  /** Records that the peer has responded. If that ends an outage, sending resumes immediately. */
  onPeerActivity(nowMs: number): void {
    if (this.#failedAttempts >= OUTAGE_AFTER_ATTEMPTS) {
      this.#timeoutAtMs = nowMs;
      this.#timeoutsSinceAck -= this.#failedAttempts;
    }
    this.#failedAttempts = 0;
    this.#hasPeerResponded = true;
  }

  /**
   * Drops either the in-flight segments or all segments, depending on `scope`. Messages in flight
   * are not resent to a restarted peer, because one of them may have caused its crash.
   *
   * @returns The number of messages that may have been lost.
   */
  drop(scope: "sent" | "all"): number {
    this.#queue.dropPartialMessage();
    let messages = scope === "all" ? this.#queue.clear() : 0;
    for (const { segment } of this.#unacknowledged.values()) messages += segment.messages;
    this.#unacknowledged.clear();
    this.#inFlight.clear();
    this.#lost.clear();
    this.#probes = [];
    this.#congestion.onAbandoned();
    this.#first = this.#next;
    this.#lossAtMs = Infinity;
    this.#timeoutAtMs = Infinity;
    this.#timeoutsSinceAck = 0;
    this.#failedAttempts = 0;
    return messages;
  }

  /** Whether a segment is waiting for which the peer's receive window has room. */
  get #hasSendable(): boolean {
    if (this.#lost.size > 0) return true;
    return !this.#queue.isEmpty && this.#next - this.#first < REPLAY_WINDOW_SIZE;
  }

  #takeLost(nowMs: number): SentSegment | undefined {
    const [sent] = this.#lost;
    if (sent === undefined) return undefined;
    this.#lost.delete(sent);
    sent.transmission = this.#congestion.onSent(sent.segment.content.length, nowMs);
    sent.isRetransmitted = true;
    return sent;
  }

  #takeQueued(nowMs: number): SentSegment {
    const segment = this.#queue.take();
    const transmission = this.#congestion.onSent(segment.content.length, nowMs);
    const sent = { segment, seq: this.#next++, transmission, isRetransmitted: false };
    this.#unacknowledged.set(sent.seq, sent);
    return sent;
  }

  /** Releases a segment. Returns false if it had been declared lost but was only delayed. */
  #acknowledge(sent: SentSegment, nowMs: number): boolean {
    const { seq, transmission, isRetransmitted } = sent;
    this.#unacknowledged.delete(seq);
    this.deliveredBytes += sent.segment.content.length;
    if (this.#inFlight.delete(sent)) this.#congestion.onDelivered(transmission, nowMs);
    const isForEarlierCopy =
      isRetransmitted && nowMs - transmission.sentAtMs < this.#roundTrip.minimumMs;
    if (this.#lost.delete(sent) || isForEarlierCopy) {
      this.#reorderTrips = Math.min(REORDER_TRIPS_MAX, this.#reorderTrips + REORDER_TRIPS_MIN);
      return false;
    }
    if (isRetransmitted)
      this.#reorderTrips = Math.max(REORDER_TRIPS_MIN, this.#reorderTrips * REORDER_DECAY);
    return true;
  }

  /** Updates the estimates from the most recently sent segment of an acknowledgment. */
  #measure({ transmission, isRetransmitted }: SentSegment, nowMs: number): void {
    this.#deliveredOrder = Math.max(this.#deliveredOrder, transmission.order);
    // Karn's algorithm: do not sample the round-trip time of retransmitted segments.
    if (isRetransmitted) this.#roundTrip.recordAmbiguousAck();
    else this.#roundTrip.recordSample(nowMs - transmission.sentAtMs, nowMs);
    this.#congestion.measure(transmission, nowMs);
    if (!isRetransmitted) this.#congestion.onRoundTripSample(transmission);
  }

  #detectLosses(nowMs: number): void {
    const delayMs = this.#roundTrip.currentMs * (1 + this.#reorderTrips) + REORDER_MS;
    for (const sent of this.#inFlight) {
      const { order, sentAtMs } = sent.transmission;
      this.#lossAtMs = order < this.#deliveredOrder ? sentAtMs + delayMs : Infinity;
      if (nowMs < this.#lossAtMs) return;
      this.#inFlight.delete(sent);
      this.#lost.add(sent);
      this.#congestion.onLost(sent.transmission);
    }
    this.#lossAtMs = Infinity;
    this.#timeoutAtMs = Infinity;
  }

  #onTimeout(nowMs: number): void {
    // A link that keeps timing out probably leads to a stopped peer, which says nothing about load.
    if (this.#timeoutsSinceAck < OUTAGE_AFTER_ATTEMPTS) this.#stalled.add(this, nowMs);
    this.#timeoutsSinceAck += 1;
    if (!this.#hasPeerResponded) this.#failedAttempts += 1;
    this.#probes = [...this.#inFlight].slice(-Math.min(this.#timeoutsSinceAck, PROBES_MAX));
    for (const probe of this.#probes) probe.isRetransmitted = true;
    this.#restartTimeout(nowMs);
  }

  #restartTimeout(nowMs: number): void {
    // Back off slowly even if the peer is active. Otherwise, two overloaded peers would keep each
    // other retransmitting at the highest rate.
    const timeoutsDespiteActivity = this.#timeoutsSinceAck - this.#failedAttempts;
    const backoff = this.#failedAttempts + Math.floor(timeoutsDespiteActivity / 2);
    const timeoutMs = this.#roundTrip.timeoutMs(backoff);
    this.#timeoutAtMs = nowMs + Math.max(timeoutMs, this.#stalled.timeoutMsMin(nowMs));
    this.#hasPeerResponded = false;
  }
}
