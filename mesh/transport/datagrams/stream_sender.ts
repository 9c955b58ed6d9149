/**
 * Moves the bulk messages for one peer to a TCP stream while that pays off, as memberlist does for
 * large exchanges. Sealing and sending a datagram costs about as much CPU time as a whole frame, so
 * a stream is cheaper when traffic is heavy.
 *
 * The link stays the better channel where the network is the limit, because it compresses and does
 * not slow down for random loss. A stream that falls behind the link therefore takes no more
 * messages. The sender keeps each message until it is acknowledged, and hands the rest to the link
 * if the stream breaks or stalls. Those may arrive twice.
 *
 * @module
 */
import type { Cancel, Environment } from "../../../lib/environment.ts";
import type { Link } from "./link.ts";
import type { Session } from "./session.ts";
import { decodeAck, Stream, STREAM_MESSAGE_BYTES_MAX, type StreamNetwork } from "./stream.ts";

/**
 * Traffic is heavy if, within one period, this many bytes of bulk messages are sent and this many
 * datagrams are acknowledged. The second condition excludes links below about 100 kB/s.
 */
const HEAVY = { periodMs: 500, bytes: 64 * 1024, datagrams: 48 } as const;

/**
 * Peers with a longer round trip get no stream. Between regions, bandwidth and loss limit replication
 * more than CPU time does, and TCP would spend many round trips on reaching the link's rate.
 */
const ROUND_TRIP_MS_MAX = 15;

/** A stream is closed once it has taken this long to deliver this many bytes. */
const IDLE = { periodMs: 2000, bytes: 32 * 1024 } as const;

/**
 * Two checks are the shortest lag that ends a stream. A writer that awaits `writable()` queues
 * 256 KiB, which takes that long on a saturated network of 20 Mbit/s.
 */
const CHECK_INTERVAL_MS = 50;

/**
 * A stream has fallen behind if a message is still unacknowledged after this many later round trips
 * over the link, at most one per check. Unlike a timeout, this rule does not blame the stream when
 * either process is busy.
 */
const LAG_ROUND_TRIPS_MAX = 2;

/**
 * Bounds of the limit on unacknowledged data, beyond which messages use the link. It grows with each
 * acknowledged byte, like TCP's slow start, so that trying a stream on a slow network risks little.
 */
const WINDOW_BYTES_MIN = 64 * 1024;
const WINDOW_BYTES_MAX = 4 * 1024 * 1024;

/** Bounds of the pause after a failed stream, which doubles with each failure in a row. */
const BACKOFF_MS_MIN = 1000;
const BACKOFF_MS_MAX = 60_000;

export interface StreamSenderOptions {
  readonly environment: Environment;
  readonly network: StreamNetwork;
  readonly link: Link;
  /** Returns the addresses at which the peer may listen. */
  readonly addresses: () => readonly string[];
}

interface OutgoingStream {
  readonly stream: Stream;
  readonly session: Session;
  readonly openedAtMs: number;
  readonly unacknowledged: Uint8Array[];
  unacknowledgedBytes: number;
  windowBytes: number;
  isBehind: boolean;
  /** Numbers of frames, including the empty one that opens the stream. */
  sentCount: number;
  acknowledgedCount: number;
  /** The value of `sentCount` at the start of each recent round trip, oldest first. */
  readonly roundTrips: number[];
  /** The segment of the link whose acknowledgment ends the current round trip. */
  probeSeq: number;
  /** Bytes acknowledged since `busyAtMs`. */
  recentBytes: number;
  busyAtMs: number;
  cancelCheck: Cancel;
}

export class StreamSender {
  readonly #options: StreamSenderOptions;
  #current: OutgoingStream | undefined;
  /** The traffic on the link in the current period. */
  #period = { endMs: -Infinity, bytes: 0, firstSeq: 0 };
  /** Selects the address to try. It advances whenever the peer does not accept a stream. */
  #addressIndex = 0;
  #failureCount = 0;
  #retryAtMs = -Infinity;

  constructor(options: StreamSenderOptions) {
    this.#options = options;
  }

  /** Whether the peer has accepted a stream that is still open. */
  get isOpen(): boolean {
    return (this.#current?.acknowledgedCount ?? 0) > 0;
  }

  /** Sends a copy of `message` on the stream. Returns false if the caller must use the link. */
  send(message: Uint8Array, session: Session): boolean {
    const current = this.#current;
    if (current === undefined && this.#paysOff(message.length)) this.#open(session);
    if (current === undefined || !this.isOpen || current.isBehind) return false;
    if (message.length > STREAM_MESSAGE_BYTES_MAX) return false;
    if (current.unacknowledgedBytes >= current.windowBytes) return false;
    current.unacknowledged.push(Buffer.from(message));
    current.unacknowledgedBytes += message.length;
    current.sentCount += 1;
    current.stream.send(message);
    return true;
  }

  /**
   * Hands the stream's messages to the link if its session has ended or has an outdated key.
   *
   * @param sessions The sessions with the peer, newest first.
   */
  onSessionsChanged(sessions: readonly Session[]): void {
    const session = this.#current?.session;
    if (session === undefined) return;
    if (!sessions.includes(session) || session.key !== sessions[0]!.key) this.fallBack();
  }

  /** Closes the stream and hands its unacknowledged messages to the link. */
  fallBack(): void {
    // These messages were already accepted, so the limit of the link's queue must not drop them.
    for (const message of this.close()) this.#options.link.send(message, Infinity);
  }

  /** Closes the stream and returns its unacknowledged messages. */
  close(): readonly Uint8Array[] {
    const current = this.#current;
    this.#current = undefined;
    current?.cancelCheck();
    current?.stream.close();
    return current?.unacknowledged ?? [];
  }

  /** Counts a message that takes the link, and returns whether a stream would be cheaper. */
  #paysOff(sizeBytes: number): boolean {
    const nowMs = this.#options.environment.nowMs();
    const { first, lowestRoundTripMs } = this.#options.link.outgoing;
    if (lowestRoundTripMs > ROUND_TRIP_MS_MAX || nowMs < this.#retryAtMs) return false;
    if (nowMs >= this.#period.endMs)
      this.#period = { endMs: nowMs + HEAVY.periodMs, bytes: 0, firstSeq: first };
    this.#period.bytes += sizeBytes;
    const { bytes, firstSeq } = this.#period;
    return bytes >= HEAVY.bytes && first - firstSeq >= HEAVY.datagrams;
  }

  #open(session: Session): void {
    const { environment, network } = this.#options;
    const addresses = this.#options.addresses();
    const socket = network.connect(addresses[this.#addressIndex % addresses.length]!);
    const current: OutgoingStream = {
      stream: new Stream(network, socket, {
        onFrame: (content) => this.#onAck(current, decodeAck(content)),
        onEnd: () => this.#fail(current),
      }),
      session,
      openedAtMs: environment.nowMs(),
      unacknowledged: [],
      unacknowledgedBytes: 0,
      windowBytes: WINDOW_BYTES_MIN,
      isBehind: false,
      sentCount: 1,
      acknowledgedCount: 0,
      roundTrips: [],
      probeSeq: -1,
      recentBytes: 0,
      busyAtMs: environment.nowMs(),
      cancelCheck: environment.after(CHECK_INTERVAL_MS, () => this.#check(current)),
    };
    this.#current = current;
    current.stream.initiate(session);
  }

  #onAck(current: OutgoingStream, count: number): void {
    if (count <= current.acknowledgedCount || count > current.sentCount) return this.#fail(current);
    const { unacknowledged } = current;
    current.acknowledgedCount = count;
    const delivered = unacknowledged.splice(0, unacknowledged.length - (current.sentCount - count));
    for (const { length } of delivered) {
      current.unacknowledgedBytes -= length;
      current.recentBytes += length;
      current.windowBytes = Math.min(current.windowBytes + length, WINDOW_BYTES_MAX);
    }
    if (current.recentBytes < IDLE.bytes) return;
    current.recentBytes = 0;
    current.busyAtMs = this.#options.environment.nowMs();
  }

  #check(current: OutgoingStream): void {
    const { environment, link } = this.#options;
    const { roundTrips, sentCount, acknowledgedCount } = current;
    const isDrained = acknowledgedCount === sentCount;
    const isIdle = environment.nowMs() - current.busyAtMs >= IDLE.periodMs;
    if (current.isBehind && (isDrained || isIdle)) return this.#fail(current);
    if (isIdle) {
      this.#failureCount = 0;
      return this.fallBack();
    }
    if (link.outgoing.first > current.probeSeq) {
      const dueCount = roundTrips.length === LAG_ROUND_TRIPS_MAX ? roundTrips.shift()! : 0;
      current.isBehind ||= acknowledgedCount < dueCount;
      roundTrips.push(sentCount);
      if (!isDrained) {
        current.probeSeq = link.outgoing.next;
        link.ping();
      }
    }
    current.cancelCheck = environment.after(CHECK_INTERVAL_MS, () => this.#check(current));
  }

  #fail({ openedAtMs }: OutgoingStream): void {
    const nowMs = this.#options.environment.nowMs();
    if (!this.isOpen) this.#addressIndex += 1;
    if (nowMs - openedAtMs > BACKOFF_MS_MAX) this.#failureCount = 0;
    this.#retryAtMs = nowMs + Math.min(BACKOFF_MS_MIN * 2 ** this.#failureCount++, BACKOFF_MS_MAX);
    this.fallBack();
  }
}
