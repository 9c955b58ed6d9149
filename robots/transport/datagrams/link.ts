/**
 * Messages between two robots over datagrams: each arrives once however many datagrams get lost, in no
 * certain order. An idle link sends nothing.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../crdt/bytes.ts";
import type { Cancel, Environment } from "../../engine/surroundings.ts";
import { Incoming } from "./incoming.ts";
import { Outgoing } from "./outgoing.ts";
import type { RetryOptions } from "./pace.ts";
import { CONTENT_BYTES_MAX, ONCE, readSegment, writeSegment } from "./segment.ts";

/** An acknowledgment waits this long for a datagram that takes it along. */
const ACK_DELAY_MS = 5;

/** Without waiting after as many segments: the sender's window must not run dry. */
const ACK_SEGMENTS = 8;

/** Datagrams sent in a row: more at once than a receiver's buffer holds would only get lost. */
const BURST_MAX = 32;

/** Pause after a burst. */
const BURST_PAUSE_MS = 1;

/** With more waiting, whoever sends should wait, too. */
const CROWDED_BYTES = 256 * 1024;

/** After as many tries in vain, half a second or more, it is asked whether the peer is still there. */
const TRIES_DOUBTFUL = 5;

export interface LinkOptions {
  readonly environment: Environment;
  readonly retry: Required<RetryOptions>;
  /** The number of the first segment. */
  readonly first: number;
  /** Sends a datagram with this content. */
  readonly transmit: (content: Uint8Array) => void;
  readonly deliver: (message: Uint8Array) => void;
  /** The peer does not answer. Called again and again. */
  readonly doubt: () => void;
}

export class Link {
  readonly outgoing: Outgoing;
  readonly #options: LinkOptions;
  #incoming: Incoming;
  #isOpen = false;
  #isAbsent = false;
  /** Segments since the last acknowledgment. */
  #unacknowledged = 0;
  #ackAtMs = Infinity;
  #wakeAtMs = Infinity;
  #cancelWake: Cancel = () => {};
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.outgoing = new Outgoing(options.retry, options.first);
    this.#incoming = new Incoming(options.deliver);
  }

  /** Takes a copy of `message`; returns false when too much is waiting. */
  send(message: Uint8Array): boolean {
    const isTaken = this.outgoing.add(message);
    this.#wakeBy(this.#options.environment.nowMs());
    return isTaken;
  }

  /** Sends a message that fits into a datagram at once and never again; returns false for others. */
  sendOnce(message: Uint8Array): boolean {
    if (!this.#isOpen || message.length >= CONTENT_BYTES_MAX) return false;
    this.#options.transmit(this.#content().fixed(ONCE, 1).bytes(message).finish());
    return true;
  }

  /**
   * The peer can be reached from now on.
   *
   * @param speaks Whether it must hear from us, even if there is nothing to say.
   */
  open(speaks: boolean): void {
    const nowMs = this.#options.environment.nowMs();
    this.#isOpen = true;
    this.#isAbsent = false;
    this.outgoing.heard(nowMs);
    if (speaks) this.outgoing.addEmpty();
    this.#wakeBy(nowMs);
  }

  /** The peer is another life from now on. Returns how many messages the last one may not have got. */
  renew(): number {
    this.#incoming = new Incoming(this.#options.deliver);
    return this.outgoing.drop("sent");
  }

  /** Resolves as soon as little is waiting, or the peer does not answer; `undefined` if that is so now. */
  drained(): Promise<void> | undefined {
    if (!this.#isCrowded) return undefined;
    this.#drained ??= Promise.withResolvers();
    return this.#drained.promise;
  }

  /**
   * Takes in the content of a datagram.
   *
   * @param isClosing Only acknowledgments matter any more.
   */
  receive(content: Uint8Array, isClosing: boolean): void {
    const nowMs = this.#options.environment.nowMs();
    this.outgoing.heard(nowMs);
    const reader = new ByteReader(content);
    const bitsLength = reader.number() - 1;
    if (bitsLength >= 0) {
      const floor = reader.number();
      const bits = reader.raw(bitsLength);
      if (reader.ok) this.outgoing.acknowledged(floor, bits, nowMs);
    }
    if (reader.left > 0 && !isClosing) this.#take(reader, nowMs);
    this.#wakeBy(this.outgoing.isWaiting ? nowMs : this.outgoing.overdueAtMs);
  }

  /** Sends now what would wait for a moment. */
  flush(): void {
    if (this.#unacknowledged > 0) this.#ackAtMs = this.#options.environment.nowMs();
    this.#cancelWake();
    this.#work();
  }

  /** Whether a peer that answers has not got everything yet. */
  get isBusy(): boolean {
    return !this.outgoing.isEmpty && !this.#isDoubtful;
  }

  /** The peer has not answered greetings for a while: nobody should wait for it. */
  absent(): void {
    this.#isAbsent = true;
    this.#release();
  }

  /** Nothing is sent any more but what was received, so that the peer need not repeat it. */
  close(): void {
    if (this.#isOpen && this.#unacknowledged > 0) this.#options.transmit(this.#content().finish());
    this.#isOpen = false;
    this.#cancelWake();
    this.#release();
  }

  get #isDoubtful(): boolean {
    return this.#isAbsent || this.outgoing.triesInVain >= TRIES_DOUBTFUL;
  }

  get #isCrowded(): boolean {
    return this.outgoing.waitingBytes > CROWDED_BYTES && !this.#isDoubtful;
  }

  #release(): void {
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  #take(reader: ByteReader, nowMs: number): void {
    const kind = reader.fixed(1);
    if (kind === ONCE) {
      this.#incoming.unpack(reader.raw(reader.left));
      return;
    }
    const segment = readSegment(reader, kind);
    if (segment === undefined) return;
    this.#unacknowledged += 1;
    const isPrompt = !this.#incoming.take(segment) || this.#unacknowledged >= ACK_SEGMENTS;
    // A reply sent during delivery has already acknowledged this segment.
    if (this.#unacknowledged === 0) return;
    this.#ackAtMs = Math.min(this.#ackAtMs, isPrompt ? nowMs : nowMs + ACK_DELAY_MS);
    this.#wakeBy(this.#ackAtMs);
  }

  readonly #work = (): void => {
    this.#wakeAtMs = Infinity;
    if (!this.#isOpen) return;
    const nowMs = this.#options.environment.nowMs();
    let sent = 0;
    for (; sent < BURST_MAX; sent++) {
      const segment = this.outgoing.take(nowMs);
      if (segment === undefined) break;
      const content = this.#content();
      writeSegment(content, segment, segment.seq, this.outgoing.first);
      this.#options.transmit(content.finish());
    }
    if (this.#ackAtMs <= nowMs) this.#options.transmit(this.#content().finish());
    if (this.outgoing.triesInVain >= TRIES_DOUBTFUL) this.#options.doubt();
    if (!this.#isCrowded) this.#release();
    const nextMs = Math.min(this.outgoing.overdueAtMs, this.#ackAtMs);
    this.#wakeBy(sent === BURST_MAX ? nowMs + BURST_PAUSE_MS : nextMs);
  };

  /** The beginning of every datagram: what has arrived, if anything has since the last one. */
  #content(): ByteWriter {
    const content = new ByteWriter(CONTENT_BYTES_MAX + 100);
    if (this.#unacknowledged === 0) return content.number(0);
    this.#unacknowledged = 0;
    this.#ackAtMs = Infinity;
    this.#incoming.writeAcks(content);
    return content;
  }

  #wakeBy(atMs: number): void {
    if (!this.#isOpen || atMs >= this.#wakeAtMs) return;
    this.#cancelWake();
    this.#wakeAtMs = atMs;
    const { nowMs, after } = this.#options.environment;
    this.#cancelWake = after(Math.max(0, atMs - nowMs()), this.#work);
  }
}
