/**
 * A reliable, unordered message link between two nodes. Each message is delivered once despite
 * packet loss. An idle link sends nothing.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import type { Cancel, Environment } from "../../../lib/environment.ts";
import type { Compressor } from "./compressor.ts";
import { Incoming } from "./incoming.ts";
import { Outgoing } from "./outgoing.ts";
import { PathMtu } from "./path_mtu.ts";
import { ACK_DELAY_MS, type RetryOptions, type StalledLinks } from "./round_trip.ts";
import {
  CONTENT_BYTES_MAX,
  DATAGRAM_BODY_BYTES_MAX,
  UNRELIABLE,
  readSegment,
  writeSegment,
} from "./segment.ts";
import { SendQueue } from "./send_queue.ts";

/**
 * Number of unacknowledged segments that triggers an immediate acknowledgment, so the sender does
 * not stall.
 */
const ACK_AFTER_SEGMENTS = 8;

/** Maximum datagrams per burst, to avoid overflowing the receiver's socket buffer. */
const BURST_MAX = 32;

/** Delay between two bursts of datagrams. */
const BURST_PAUSE_MS = 1;

/** Send queue size that triggers backpressure. */
const HIGH_WATER_MARK_BYTES = 256 * 1024;

/**
 * Number of unacknowledged transmissions after which a peer is considered unresponsive. Reaching
 * this number takes at least half a second.
 */
const UNRESPONSIVE_AFTER_ATTEMPTS = 5;

export interface LinkOptions {
  readonly environment: Environment;
  readonly retry: Required<RetryOptions>;
  readonly compressor: Compressor;
  /** Shared by all links of the node. */
  readonly stalled: StalledLinks;
  /** Initial sequence number. */
  readonly first: number;
  /** Sends `content` to the peer in one datagram. The buffer is reused after the call. */
  readonly transmit: (content: Uint8Array) => void;
  readonly deliver: (message: Uint8Array) => void;
  /** Called repeatedly while the peer is unresponsive. */
  readonly onUnresponsive: () => void;
  readonly onRetransmit: () => void;
}

export class Link {
  readonly outgoing: Outgoing;
  readonly #options: LinkOptions;
  readonly #queue: SendQueue;
  readonly #path: PathMtu;
  readonly #datagram = new ByteWriter(DATAGRAM_BODY_BYTES_MAX);
  #incoming: Incoming;
  #isOpen = false;
  #isUnreachable = false;
  /** Number of segments received since the last acknowledgment was sent. */
  #unacknowledgedCount = 0;
  #ackAtMs = Infinity;
  #wakeAtMs = Infinity;
  #cancelWake: Cancel = () => {};
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#path = new PathMtu(options.transmit);
    this.#queue = new SendQueue(options.compressor);
    this.outgoing = new Outgoing(this.#queue, options.retry, options.first, options.stalled);
    this.#incoming = new Incoming(options.deliver);
  }

  /** Queues a copy of `message`. Returns false if the send queue is full. */
  send(message: Uint8Array, queueBytesMax?: number): boolean {
    const isQueued = this.#queue.add(message, queueBytesMax);
    this.#wakeBy(this.outgoing.dueAtMs);
    return isQueued;
  }

  /**
   * Sends a message immediately, without retransmission. Returns false if the link is not open or
   * the message does not fit in one segment.
   */
  sendUnreliable(message: Uint8Array): boolean {
    if (!this.#isOpen || message.length >= CONTENT_BYTES_MAX) return false;
    // Always split the message into small datagrams. It is not acknowledged, so the sender would
    // not notice if the path dropped large ones.
    this.#path.sendSliced(this.#startDatagram().fixed(UNRELIABLE, 1).bytes(message).view(0));
    return true;
  }

  /**
   * Opens the link after a handshake.
   *
   * @param mustSend Whether to send a segment even if no messages are queued.
   */
  open(mustSend: boolean): void {
    const nowMs = this.#options.environment.nowMs();
    this.#isOpen = true;
    this.#isUnreachable = false;
    this.outgoing.onPeerActivity(nowMs);
    if (mustSend && this.#queue.isEmpty) this.#queue.addEmpty();
    this.#wakeBy(nowMs);
  }

  /** Sends an empty segment, which the peer must acknowledge. */
  ping(): void {
    this.#queue.addEmpty();
    this.#wakeBy(this.#options.environment.nowMs());
  }

  /**
   * Resets the link after the peer restarts. Returns the number of messages that may have been
   * lost.
   */
  reset(): number {
    this.#incoming = new Incoming(this.#options.deliver);
    return this.outgoing.drop("sent");
  }

  /**
   * Returns a promise that resolves when the send queue drains or the peer becomes unresponsive.
   * Returns `undefined` if there is no need to wait.
   */
  drained(): Promise<void> | undefined {
    if (!this.#hasBackpressure) return undefined;
    this.#drained ??= Promise.withResolvers();
    return this.#drained.promise;
  }

  /**
   * Handles the decrypted content of a datagram.
   *
   * @param isClosing If true, only acknowledgments are processed.
   */
  receive(content: Uint8Array, isClosing: boolean): void {
    const nowMs = this.#options.environment.nowMs();
    // An existing session can outlast the outage that made a new handshake fail.
    this.#isUnreachable = false;
    this.outgoing.onPeerActivity(nowMs);
    const body = this.#path.receive(content);
    if (body !== undefined) {
      const reader = new ByteReader(body);
      this.#receiveAcks(reader, nowMs);
      if (reader.remaining > 0 && !isClosing) this.#receiveSegment(reader, nowMs);
    }
    this.#wakeBy(this.outgoing.dueAtMs);
  }

  /** Sends queued segments and any delayed acknowledgment immediately. */
  flush(): void {
    if (this.#unacknowledgedCount > 0) this.#ackAtMs = this.#options.environment.nowMs();
    this.#cancelWake();
    this.#pump();
  }

  /**
   * Whether any messages are still awaiting acknowledgment. Always false if the peer is
   * unresponsive.
   */
  get isBusy(): boolean {
    return !this.outgoing.isEmpty && !this.#isUnresponsive;
  }

  /** Whether handshakes have failed since the peer was last heard from. */
  get isUnreachable(): boolean {
    return this.#isUnreachable;
  }

  /**
   * Marks the peer as unreachable after its handshakes have failed, and unblocks any callers
   * waiting to send.
   */
  markUnreachable(): void {
    this.#isUnreachable = true;
    this.#release();
  }

  /** Closes the link, sending a final acknowledgment so that the peer does not retransmit. */
  close(): void {
    if (this.#isOpen && this.#unacknowledgedCount > 0)
      this.#options.transmit(this.#startDatagram().view(0));
    this.#isOpen = false;
    this.#wakeAtMs = Infinity;
    this.#cancelWake();
    this.#release();
  }

  get #isUnresponsive(): boolean {
    return this.#isUnreachable || this.outgoing.failedAttempts >= UNRESPONSIVE_AFTER_ATTEMPTS;
  }

  get #hasBackpressure(): boolean {
    return this.#queue.bytes > HIGH_WATER_MARK_BYTES && !this.#isUnresponsive;
  }

  #release(): void {
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  #receiveAcks(reader: ByteReader, nowMs: number): void {
    const bitsLength = reader.number() - 1;
    if (bitsLength < 0) return;
    const floor = reader.number();
    const bits = reader.raw(bitsLength);
    if (reader.ok) this.outgoing.onAck(floor, bits, nowMs);
  }

  #receiveSegment(reader: ByteReader, nowMs: number): void {
    const kind = reader.fixed(1);
    if (kind === UNRELIABLE) {
      this.#incoming.unpack(reader.raw(reader.remaining));
      return;
    }
    const segment = readSegment(reader, kind);
    if (segment === undefined) return;
    this.#unacknowledgedCount += 1;
    const ackNow =
      !this.#incoming.receive(segment) || this.#unacknowledgedCount >= ACK_AFTER_SEGMENTS;
    // If the message handler sent a reply, that reply already carried the acknowledgment.
    if (this.#unacknowledgedCount === 0) return;
    this.#ackAtMs = Math.min(this.#ackAtMs, ackNow ? nowMs : nowMs + ACK_DELAY_MS);
    this.#wakeBy(this.#ackAtMs);
  }

  readonly #pump = (): void => {
    this.#wakeAtMs = Infinity;
    if (!this.#isOpen) return;
    const nowMs = this.#options.environment.nowMs();
    let sent = 0;
    for (; sent < BURST_MAX; sent++) {
      const next = this.outgoing.take(nowMs);
      if (next === undefined) break;
      const content = this.#startDatagram();
      writeSegment(content, next.segment, next.seq, this.outgoing.first);
      this.#path.send(content.view(0), next.isRetransmitted, nowMs);
      if (next.isRetransmitted) this.#options.onRetransmit();
    }
    if (this.#ackAtMs <= nowMs) this.#options.transmit(this.#startDatagram().view(0));
    if (this.outgoing.failedAttempts >= UNRESPONSIVE_AFTER_ATTEMPTS) this.#options.onUnresponsive();
    if (!this.#hasBackpressure) this.#release();
    const nextMs = Math.min(this.outgoing.dueAtMs, this.#ackAtMs);
    this.#wakeBy(sent === BURST_MAX ? nowMs + BURST_PAUSE_MS : nextMs);
  };

  /** Starts a new datagram and piggybacks any pending acknowledgments. */
  #startDatagram(): ByteWriter {
    const content = this.#datagram.clear();
    if (this.#unacknowledgedCount === 0) return content.number(0);
    this.#unacknowledgedCount = 0;
    this.#ackAtMs = Infinity;
    this.#incoming.writeAcks(content);
    return content;
  }

  #wakeBy(atMs: number): void {
    if (!this.#isOpen || atMs >= this.#wakeAtMs) return;
    const { nowMs, after } = this.#options.environment;
    const delayMs = Math.max(0, atMs - nowMs());
    this.#cancelWake();
    // Record an immediate wake-up as the earliest possible time, so that later calls do not cancel
    // and restart its timer.
    this.#wakeAtMs = delayMs === 0 ? -Infinity : atMs;
    this.#cancelWake = after(delayMs, this.#pump);
  }
}
