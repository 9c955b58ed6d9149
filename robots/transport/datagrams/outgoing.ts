/**
 * The sending side of a link: queued and in-flight segments. Decides what to send or retransmit
 * next. The caller owns the timers.
 *
 * @module
 */
import { constants, zstdCompressSync } from "node:zlib";
import { ByteWriter, numberBytes } from "../../crdt/bytes.ts";
import { CongestionControl, type RetryOptions } from "./congestion.ts";
import { REPLAY_WINDOW_SIZE } from "./replay_window.ts";
import { CONTENT_BYTES_MAX, ZSTD, PACKED, PART, type Segment } from "./segment.ts";

/**
 * Maximum size of each peer's send queue: about 30 maximum-size messages. Messages are dropped when
 * the queue is full.
 */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Fast retransmit threshold. A segment is presumed lost when the highest acknowledged transmission
 * is at least this far ahead of it. The margin tolerates reordering.
 */
const FAST_RETRANSMIT_THRESHOLD = 3;

/** After this many unanswered transmissions, only the oldest segment is retransmitted. */
const PAUSE_AFTER_ATTEMPTS = 4;

/**
 * Cap on the compression backoff: the number of messages sent uncompressed after compression
 * repeatedly fails to save space.
 */
const COMPRESSION_SKIPS_MAX = 63;

/** zstd level 1 is about ten times faster than deflate and produces smaller output. */
const ZSTD_OPTIONS = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** A segment and its transmission state. */
interface TrackedSegment extends Segment {
  /** Number of messages that start in this segment. */
  readonly messages: number;
  seq: number;
  /**
   * Value of the link's transmission counter when this segment was last sent. The counter starts at
   * 1.
   */
  order: number;
  sentAtMs: number;
  /** Retransmission deadline. */
  dueAtMs: number;
  isRetransmitted: boolean;
  /**
   * Number of times this segment has been sent since the peer last responded. Each response
   * increments `Outgoing.#epoch`, so the count is valid only while `epoch` matches it.
   */
  tries: number;
  /** Number of retransmissions for which peer activity had reset `tries`. */
  retriesDespiteActivity: number;
  epoch: number;
}

export class Outgoing {
  readonly #congestion: CongestionControl;
  /** In-flight segments, keyed and ordered by sequence number. */
  readonly #inFlight = new Map<number, TrackedSegment>();
  #waiting: TrackedSegment[] = [];
  #waitingBytes = 0;
  /** Small messages being packed into the next segment. */
  #batch = new ByteWriter(CONTENT_BYTES_MAX);
  #batchMessages = 0;
  #first: number;
  #next: number;
  #order = 0;
  /**
   * Value of the transmission counter when the congestion window last shrank. Losses of earlier
   * transmissions are ignored, so that one burst of losses shrinks the window only once.
   */
  #orderAtLastShrink = 0;
  #overdueAtMs = Infinity;
  #failedAttempts = 0;
  /** Incremented whenever a datagram arrives from the peer. */
  #epoch = 0;
  #compressionSkips = 0;
  #lastSkipCount = 0;

  /** @param first Initial sequence number. */
  constructor(retry: Required<RetryOptions>, first: number) {
    this.#congestion = new CongestionControl(retry);
    this.#first = first;
    this.#next = first;
  }

  /** Adapts the retransmission timeout to the duration of a handshake. */
  recordHandshake(durationMs: number): void {
    this.#congestion.recordHandshake(durationMs);
  }

  /** Lowest sequence number that may still be retransmitted. */
  get first(): number {
    return this.#first;
  }

  /** Sequence number of the next new segment. */
  get next(): number {
    return this.#next;
  }

  /** Time of the next retransmission. */
  get overdueAtMs(): number {
    return this.#overdueAtMs;
  }

  /** Highest per-segment timeout count since the peer last responded. */
  get failedAttempts(): number {
    return this.#failedAttempts;
  }

  /** Number of queued bytes not yet sent. */
  get waitingBytes(): number {
    return this.#waitingBytes + this.#batch.length;
  }

  /** Whether any data is queued for its first transmission. */
  get isWaiting(): boolean {
    return this.#waiting.length > 0 || this.#batchMessages > 0;
  }

  /** Whether nothing is queued or in flight. */
  get isEmpty(): boolean {
    return this.#inFlight.size === 0 && !this.isWaiting;
  }

  /** Queues a copy of `message`. Returns false if the queue is full. */
  add(message: Uint8Array): boolean {
    const bytes = numberBytes(message.length) + message.length;
    if (this.waitingBytes + bytes > WAITING_BYTES_MAX) return false;
    if (this.#batch.length + bytes > CONTENT_BYTES_MAX) this.#finishBatch();
    if (bytes > CONTENT_BYTES_MAX) {
      this.#split(message);
    } else {
      this.#batch.bytes(message);
      this.#batchMessages += 1;
    }
    return true;
  }

  /** Queues an empty segment, which the peer must acknowledge like any other. */
  addEmpty(): void {
    this.#enqueue({ kind: PACKED, index: 0, count: 1, content: new Uint8Array() }, 0);
  }

  /**
   * Returns the next segment to send: retransmissions first, then new segments if the window
   * allows.
   */
  take(nowMs: number): TrackedSegment | undefined {
    const overdue = nowMs >= this.#overdueAtMs ? this.#findOverdue(nowMs) : undefined;
    if (overdue !== undefined) return this.#markSent(overdue, nowMs);
    if (this.#waiting.length === 0) this.#finishBatch();
    const isWindowOpen =
      this.#inFlight.size < this.#congestion.window &&
      this.#next - this.#first < REPLAY_WINDOW_SIZE;
    const segment = isWindowOpen ? this.#waiting.shift() : undefined;
    if (segment === undefined) return undefined;
    this.#waitingBytes -= segment.content.length;
    segment.seq = this.#next++;
    this.#inFlight.set(segment.seq, segment);
    return this.#markSent(segment, nowMs);
  }

  /**
   * Processes a selective acknowledgment, which covers all sequence numbers below `floor` and those
   * marked in the bitmap `bits`.
   */
  onAck(floor: number, bits: Uint8Array, nowMs: number): void {
    const end = floor + 8 * bits.length;
    const inFlight = this.#inFlight.size;
    let latest: TrackedSegment | undefined;
    for (const segment of this.#inFlight.values()) {
      if (segment.seq >= end) break;
      const bit = segment.seq - floor;
      if (bit >= 0 && (bits[bit >>> 3]! & (1 << (bit & 7))) === 0) continue;
      this.#inFlight.delete(segment.seq);
      // Karn's algorithm: do not sample the round-trip time of retransmitted segments.
      if (!segment.isRetransmitted && segment.order > (latest?.order ?? 0)) latest = segment;
    }
    const arrived = inFlight - this.#inFlight.size;
    if (arrived > 0 && inFlight >= this.#congestion.window / 2) this.#congestion.grow(arrived);
    while (this.#first < this.#next && !this.#inFlight.has(this.#first)) this.#first += 1;
    if (latest === undefined) {
      if (arrived > 0) this.#congestion.recordAmbiguousAck();
      return;
    }
    this.#congestion.recordRoundTrip(nowMs - latest.sentAtMs);
    for (const segment of this.#inFlight.values()) {
      if (segment.seq >= end) break;
      if (segment.order <= latest.order - FAST_RETRANSMIT_THRESHOLD)
        this.#retransmitNow(segment, nowMs);
    }
  }

  /**
   * Records that the peer has responded. If it had been unresponsive, all in-flight segments are
   * retransmitted immediately.
   */
  onPeerActivity(nowMs: number): void {
    if (this.#failedAttempts >= PAUSE_AFTER_ATTEMPTS) {
      for (const segment of this.#inFlight.values()) this.#retransmitNow(segment, nowMs);
    }
    this.#failedAttempts = 0;
    this.#epoch += 1;
  }

  /**
   * Drops either the in-flight segments or all segments, depending on `scope`. Messages in flight
   * are not resent to a restarted peer, because one of them may have caused its crash.
   *
   * @returns The number of messages that may have been lost.
   */
  drop(scope: "sent" | "all"): number {
    if (scope === "all") this.#finishBatch();
    // Also drop the remaining fragments of a partially sent message.
    const rest = this.#waiting.findIndex(({ index }) => scope === "sent" && index === 0);
    const unsent = this.#waiting.splice(0, rest < 0 ? Infinity : rest);
    for (const { content } of unsent) this.#waitingBytes -= content.length;
    let messages = 0;
    for (const segment of [...this.#inFlight.values(), ...unsent]) messages += segment.messages;
    this.#inFlight.clear();
    this.#first = this.#next;
    this.#overdueAtMs = Infinity;
    this.#failedAttempts = 0;
    return messages;
  }

  /** Returns the oldest segment that is due for retransmission. */
  #findOverdue(nowMs: number): TrackedSegment | undefined {
    let nextMs = Infinity;
    for (const segment of this.#inFlight.values()) {
      const isPaused = segment.epoch === this.#epoch && segment.tries >= PAUSE_AFTER_ATTEMPTS;
      if (isPaused && segment.seq !== this.#first) continue;
      if (segment.dueAtMs <= nowMs) return segment;
      nextMs = Math.min(nextMs, segment.dueAtMs);
    }
    this.#overdueAtMs = nextMs;
    return undefined;
  }

  #markSent(segment: TrackedSegment, nowMs: number): TrackedSegment {
    if (segment.order > 0) {
      segment.isRetransmitted = true;
      if (segment.epoch === this.#epoch)
        this.#failedAttempts = Math.max(this.#failedAttempts, segment.tries);
      if (segment.order > this.#orderAtLastShrink) {
        this.#orderAtLastShrink = this.#order;
        this.#congestion.shrink();
      }
    }
    if (segment.epoch !== this.#epoch) {
      if (segment.isRetransmitted) segment.retriesDespiteActivity += 1;
      segment.tries = 0;
    }
    segment.epoch = this.#epoch;
    segment.order = this.#order += 1;
    segment.sentAtMs = nowMs;
    // Back off slowly even if the peer is active. Otherwise, two overloaded peers would keep each
    // other retransmitting at the highest rate.
    const backoff = segment.tries + Math.floor(segment.retriesDespiteActivity / 2);
    segment.dueAtMs = nowMs + this.#congestion.timeoutMs(backoff);
    segment.tries += 1;
    this.#overdueAtMs = Math.min(this.#overdueAtMs, segment.dueAtMs);
    return segment;
  }

  #retransmitNow(segment: TrackedSegment, nowMs: number): void {
    segment.dueAtMs = Math.min(segment.dueAtMs, nowMs);
    this.#overdueAtMs = Math.min(this.#overdueAtMs, nowMs);
  }

  #finishBatch(): void {
    if (this.#batchMessages === 0) return;
    const content = this.#batch.finish();
    this.#enqueue({ kind: PACKED, index: 0, count: 1, content }, this.#batchMessages);
    this.#batch = new ByteWriter(CONTENT_BYTES_MAX);
    this.#batchMessages = 0;
  }

  #split(message: Uint8Array): void {
    const compressed = this.#tryCompress(message);
    const kind = compressed === undefined ? PART : ZSTD;
    const bytes = compressed ?? new Uint8Array(message);
    const count = countParts(bytes);
    for (let index = 0; index < count; index++) {
      const start = index * CONTENT_BYTES_MAX;
      const content = bytes.subarray(start, start + CONTENT_BYTES_MAX);
      this.#enqueue({ kind, index, count, content }, index === 0 ? 1 : 0);
    }
  }

  #enqueue(segment: Segment, messages: number): void {
    const times = { order: 0, sentAtMs: 0, dueAtMs: 0 };
    const history = {
      seq: 0,
      isRetransmitted: false,
      tries: 0,
      retriesDespiteActivity: 0,
      epoch: 0,
    };
    this.#waiting.push({ ...segment, messages, ...times, ...history });
    this.#waitingBytes += segment.content.length;
  }

  /**
   * Compresses `message` if that reduces the number of datagrams. Backs off while the data is
   * incompressible.
   */
  #tryCompress(message: Uint8Array): Uint8Array | undefined {
    this.#compressionSkips -= 1;
    if (this.#compressionSkips > 0) return undefined;
    const compressed = zstdCompressSync(message, ZSTD_OPTIONS);
    const savesDatagram = countParts(compressed) < countParts(message);
    this.#lastSkipCount = savesDatagram
      ? 0
      : Math.min(COMPRESSION_SKIPS_MAX, 2 * this.#lastSkipCount + 1);
    this.#compressionSkips = this.#lastSkipCount;
    return savesDatagram ? compressed : undefined;
  }
}

function countParts(bytes: Uint8Array): number {
  return Math.ceil(bytes.length / CONTENT_BYTES_MAX);
}
