/**
 * A reliable, unordered message link between two nodes. Each message is delivered once despite
 * packet loss. An idle link sends nothing.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../crdt/bytes.ts";
import type { Cancel, Environment } from "../../engine/environment.ts";
import { Incoming } from "./incoming.ts";
import { Outgoing } from "./outgoing.ts";
import { PathMtu } from "./path_mtu.ts";
import type { RetryOptions } from "./congestion.ts";
import {
  CONTENT_BYTES_MAX,
  DATAGRAM_BODY_BYTES_MAX,
  UNRELIABLE,
  readSegment,
  writeSegment,
} from "./segment.ts";

/** How long to delay an acknowledgment in the hope of piggybacking it on outgoing data. */
const ACK_DELAY_MS = 5;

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
  /** Initial sequence number. */
  readonly first: number;
  /** Sends `content` to the peer in one datagram. */
  readonly transmit: (content: Uint8Array) => void;
  readonly deliver: (message: Uint8Array) => void;
  /** Called repeatedly while the peer is unresponsive. */
  readonly onUnresponsive: () => void;
  readonly onRetransmit: () => void;
}

export class Link {
  readonly outgoing: Outgoing;
  readonly #options: LinkOptions;
  readonly #path: PathMtu;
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
    this.outgoing = new Outgoing(options.retry, options.first);
    this.#incoming = new Incoming(options.deliver);
  }

  /** Queues a copy of `message`. Returns false if the send queue is full. */
  send(message: Uint8Array): boolean {
    const isQueued = this.outgoing.add(message);
    this.#wakeBy(this.#options.environment.nowMs());
    return isQueued;
  }

  /**
   * Sends a message immediately, without retransmission. Returns false if the link is not open or
   * the message does not fit in one segment.
   */
  sendUnreliable(message: Uint8Array): boolean {
    if (!this.#isOpen || message.length >= CONTENT_BYTES_MAX) return false;
    // Without acknowledgments, a path that drops large datagrams would go unnoticed.
    this.#path.sendSliced(this.#startDatagram().fixed(UNRELIABLE, 1).bytes(message).finish());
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
    if (mustSend && !this.outgoing.isWaiting) this.outgoing.addEmpty();
    this.#wakeBy(nowMs);
  }

  /** Sends an empty segment, which the peer must acknowledge. */
  ping(): void {
    this.outgoing.addEmpty();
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
    this.outgoing.onPeerActivity(nowMs);
    const body = this.#path.receive(content);
    if (body !== undefined) {
      const reader = new ByteReader(body);
      this.#receiveAcks(reader, nowMs);
      if (reader.remaining > 0 && !isClosing) this.#receiveSegment(reader, nowMs);
    }
    this.#wakeBy(this.outgoing.isWaiting ? nowMs : this.outgoing.overdueAtMs);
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

  /** Whether handshakes have failed since the link was last opened. */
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
      this.#options.transmit(this.#startDatagram().finish());
    this.#isOpen = false;
    this.#wakeAtMs = Infinity;
    this.#cancelWake();
    this.#release();
  }

  get #isUnresponsive(): boolean {
    return this.#isUnreachable || this.outgoing.failedAttempts >= UNRESPONSIVE_AFTER_ATTEMPTS;
  }

  get #hasBackpressure(): boolean {
    return this.outgoing.waitingBytes > HIGH_WATER_MARK_BYTES && !this.#isUnresponsive;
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
      const segment = this.outgoing.take(nowMs);
      if (segment === undefined) break;
      const content = this.#startDatagram();
      writeSegment(content, segment, segment.seq, this.outgoing.first);
      this.#path.send(content.finish(), segment.isRetransmitted, nowMs);
      if (segment.isRetransmitted) this.#options.onRetransmit();
    }
    if (this.#ackAtMs <= nowMs) this.#options.transmit(this.#startDatagram().finish());
    if (this.outgoing.failedAttempts >= UNRESPONSIVE_AFTER_ATTEMPTS) this.#options.onUnresponsive();
    if (!this.#hasBackpressure) this.#release();
    const nextMs = Math.min(this.outgoing.overdueAtMs, this.#ackAtMs);
    this.#wakeBy(sent === BURST_MAX ? nowMs + BURST_PAUSE_MS : nextMs);
  };

  /** Starts a new datagram and piggybacks any pending acknowledgments. */
  #startDatagram(): ByteWriter {
    const content = new ByteWriter(DATAGRAM_BODY_BYTES_MAX);
    if (this.#unacknowledgedCount === 0) return content.number(0);
    this.#unacknowledgedCount = 0;
    this.#ackAtMs = Infinity;
    this.#incoming.writeAcks(content);
    return content;
  }

  #wakeBy(atMs: number): void {
    if (!this.#isOpen || atMs >= this.#wakeAtMs) return;
    this.#cancelWake();
    this.#wakeAtMs = atMs;
    const { nowMs, after } = this.#options.environment;
    this.#cancelWake = after(Math.max(0, atMs - nowMs()), this.#pump);
  }
}
