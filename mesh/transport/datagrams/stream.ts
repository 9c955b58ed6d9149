/**
 * A stream: a TCP connection that carries messages in one direction and acknowledgments in the
 * other. It belongs to a session, whose keys authenticate it, so it needs no handshake of its own.
 *
 * ```text
 * sender     preamble, an empty frame, and then a frame per message
 * receiver   frames that each hold the number of frames received (6)
 *
 * preamble   receiver's session token (4), stream number (4)
 * frame      size of the sealed content (4), frame number (6), sealed content
 * ```
 *
 * Each stream and direction has its own key, and the frame number is the nonce. The receiver accepts
 * each stream number once per session, so a recorded stream cannot be replayed.
 *
 * @module
 */
import type { NodeId } from "../../../lib/ids.ts";
import type { Cancel, Environment } from "../../../lib/environment.ts";
import type { TcpSocket } from "../../../lib/platform/tcp_port.ts";
import { MESSAGE_BYTES_MAX } from "../../../lib/transport/transport.ts";
import { NONCE_BYTES, TAG_BYTES } from "./seal.ts";
import type { Session, StreamSeals } from "./session.ts";

const PREAMBLE_BYTES = 8;
const SIZE_BYTES = 4;
const COUNT_BYTES = 6;
const HEAD_BYTES = SIZE_BYTES + COUNT_BYTES;

/** A frame passes through a transport's `send()`, so it must not be larger than any message. */
export const STREAM_MESSAGE_BYTES_MAX: number = MESSAGE_BYTES_MAX - HEAD_BYTES - TAG_BYTES;

/** Maximum number of connections that have not proved a session. Another one closes the oldest. */
const UNAUTHENTICATED_MAX = 64;

/** Time in which a connection must prove a session. A genuine sender gives up much sooner. */
const AUTHENTICATION_TIMEOUT_MS = 2000;

/** A stream ends after this long without a frame, in case its sender has vanished. */
const SILENCE_MS_MAX = 10_000;

/** An acknowledgment costs as much as a message, so one covers this much time or data. */
const ACK_DELAY_MS = 25;
const ACK_AFTER_BYTES = 64 * 1024;

/** The input and output that all streams of a node share. */
export interface StreamNetwork {
  /** Starts connecting to the TCP port with the number of a peer's UDP port. */
  connect(address: string): TcpSocket;
  /** Writes to a connection with peer `to`, subject to any injected faults. */
  write(socket: TcpSocket, bytes: Uint8Array, to: NodeId): void;
  onReceived(sizeBytes: number): void;
}

interface StreamEvents {
  /** Called with the content of each authentic frame. */
  onFrame(content: Uint8Array): void;
  /** Called once, unless the owner closes the stream first. */
  onEnd(): void;
}

/** One end of a stream. Any input that is malformed, forged or out of order ends it. */
export class Stream {
  /** Limit on the content of the next frame, which is checked before the frame is buffered. */
  contentBytesMax = COUNT_BYTES;
  readonly #network: StreamNetwork;
  readonly #socket: TcpSocket;
  readonly #events: StreamEvents;
  readonly #nonce = Buffer.alloc(NONCE_BYTES);
  #keys: { readonly peer: NodeId; readonly seals: StreamSeals } | undefined;
  #onPreamble: ((token: number, streamNumber: number) => void) | undefined;
  #chunks: Uint8Array[] = [];
  /** Number of bytes that must arrive before parsing can continue. */
  #missingBytes = 0;
  #sentCount = 0;
  #receivedCount = 0;
  #isClosed = false;

  constructor(network: StreamNetwork, socket: TcpSocket, events: StreamEvents) {
    this.#network = network;
    this.#socket = socket;
    this.#events = events;
    socket.listen(
      (chunk) => this.#receive(chunk),
      () => this.#fail(),
    );
  }

  /** Starts the stream as its sender. */
  initiate(session: Session): void {
    const streamNumber = ++session.lastSentStream;
    this.#keys = { peer: session.peer.id, seals: session.streamSeals(streamNumber, "sender") };
    const preamble = Buffer.alloc(PREAMBLE_BYTES);
    preamble.writeUInt32LE(session.peer.token);
    preamble.writeUInt32LE(streamNumber, 4);
    this.#network.write(this.#socket, preamble, session.peer.id);
    this.send(new Uint8Array());
  }

  /** Starts the stream as its receiver. `findSession` gets the unauthenticated preamble. */
  accept(findSession: (token: number, streamNumber: number) => Session | undefined): void {
    this.#onPreamble = (token, streamNumber) => {
      const session = findSession(token, streamNumber);
      if (session === undefined) return this.#fail();
      this.#keys = { peer: session.peer.id, seals: session.streamSeals(streamNumber, "receiver") };
    };
  }

  send(content: Uint8Array): void {
    const { peer, seals } = this.#keys!;
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    head.writeUInt32LE(content.length + seals.sending.trailerBytes);
    head.writeUIntBE(this.#sentCount, SIZE_BYTES, COUNT_BYTES);
    const frame = seals.sending.seal(head, this.#nonceOf(this.#sentCount++), content);
    this.#network.write(this.#socket, frame, peer);
  }

  /** Tells the sender how many frames have arrived. */
  acknowledge(): void {
    const count = Buffer.allocUnsafe(COUNT_BYTES);
    count.writeUIntBE(this.#receivedCount, 0, COUNT_BYTES);
    this.send(count);
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.close();
  }

  #fail(): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.onEnd();
  }

  #receive(chunk: Uint8Array): void {
    this.#network.onReceived(chunk.length);
    this.#chunks.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    let bytes = this.#chunks.length > 1 ? Buffer.concat(this.#chunks) : asBuffer(chunk);
    while (!this.#isClosed) {
      const sizeBytes = this.#sizeOfNext(bytes);
      if (sizeBytes > HEAD_BYTES + this.contentBytesMax + TAG_BYTES) return this.#fail();
      this.#missingBytes = sizeBytes - bytes.length;
      if (this.#missingBytes > 0) break;
      if (this.#keys === undefined) this.#onPreamble!(bytes.readUInt32LE(), bytes.readUInt32LE(4));
      else this.#open(bytes.subarray(0, sizeBytes));
      bytes = bytes.subarray(sizeBytes);
    }
    this.#chunks = bytes.length > 0 ? [bytes] : [];
  }

  /** Returns the size of the preamble or frame that `bytes` starts with, as far as it is known. */
  #sizeOfNext(bytes: Buffer): number {
    if (this.#keys === undefined) return PREAMBLE_BYTES;
    return bytes.length < SIZE_BYTES ? SIZE_BYTES : HEAD_BYTES + bytes.readUInt32LE();
  }

  #open(frame: Buffer): void {
    const number = this.#receivedCount++;
    const content = this.#keys!.seals.receiving.open(frame, HEAD_BYTES, this.#nonceOf(number));
    // Without a cluster key, the nonce is not used, so only the frame number reveals a gap.
    const isNext = frame.readUIntBE(SIZE_BYTES, COUNT_BYTES) === number;
    if (content === undefined || !isNext || content.length > this.contentBytesMax) this.#fail();
    else this.#events.onFrame(content);
  }

  #nonceOf(frameNumber: number): Buffer {
    this.#nonce.writeUIntBE(frameNumber, NONCE_BYTES - COUNT_BYTES, COUNT_BYTES);
    return this.#nonce;
  }
}

/** Returns the number of frames that an acknowledgment reports, or 0 if it is malformed. */
export function decodeAck(content: Uint8Array): number {
  return content.length === COUNT_BYTES ? asBuffer(content).readUIntBE(0, COUNT_BYTES) : 0;
}

export interface StreamReceiverOptions {
  readonly environment: Environment;
  readonly network: StreamNetwork;
  /** Returns the established session that has `token`, if there is one. */
  readonly sessionOf: (token: number) => Session | undefined;
  readonly deliver: (message: Uint8Array, from: NodeId) => void;
}

interface IncomingStream {
  readonly stream: Stream;
  /** The session and stream number from the preamble, which the first frame proves. */
  claim?: { readonly session: Session; readonly streamNumber: number };
  unacknowledgedBytes: number;
  /** Cancels the delayed acknowledgment, if one is due, or else the timeout. */
  cancelTimer: Cancel;
}

/** Accepts the streams of all peers, at most one of each. */
export class StreamReceiver {
  readonly #options: StreamReceiverOptions;
  readonly #unauthenticated = new Set<IncomingStream>();
  readonly #byPeer = new Map<NodeId, IncomingStream>();

  constructor(options: StreamReceiverOptions) {
    this.#options = options;
  }

  has(peer: NodeId): boolean {
    return this.#byPeer.has(peer);
  }

  /** Takes an untrusted connection, and sends nothing on it until it has proved a session. */
  accept(socket: TcpSocket): void {
    const { network, sessionOf } = this.#options;
    const [oldest] = this.#unauthenticated;
    if (this.#unauthenticated.size >= UNAUTHENTICATED_MAX) this.#close(oldest!);
    const stream = new Stream(network, socket, {
      onFrame: (content) => {
        if (this.#unauthenticated.has(incoming)) this.#authenticate(incoming);
        else this.#receive(incoming, content);
      },
      onEnd: () => this.#close(incoming),
    });
    const incoming: IncomingStream = { stream, unacknowledgedBytes: 0, cancelTimer: () => {} };
    stream.accept((token, streamNumber) => {
      const session = sessionOf(token);
      if (session !== undefined) incoming.claim = { session, streamNumber };
      return session;
    });
    this.#unauthenticated.add(incoming);
    this.#setTimer(incoming, AUTHENTICATION_TIMEOUT_MS, () => this.#close(incoming));
  }

  /** Closes the streams whose session has ended. */
  closeOrphans(): void {
    for (const incoming of [...this.#unauthenticated, ...this.#byPeer.values()]) {
      const session = incoming.claim?.session;
      if (session && this.#options.sessionOf(session.token) !== session) this.#close(incoming);
    }
  }

  close(): void {
    for (const each of [...this.#unauthenticated, ...this.#byPeer.values()]) this.#close(each);
  }

  #authenticate(incoming: IncomingStream): void {
    const { session, streamNumber } = incoming.claim!;
    // This check must precede the first acknowledgment, which would otherwise reuse a nonce.
    if (streamNumber <= session.lastReceivedStream) return this.#close(incoming);
    session.lastReceivedStream = streamNumber;
    const previous = this.#byPeer.get(session.peer.id);
    if (previous !== undefined) this.#close(previous);
    this.#unauthenticated.delete(incoming);
    this.#byPeer.set(session.peer.id, incoming);
    incoming.stream.contentBytesMax = STREAM_MESSAGE_BYTES_MAX;
    this.#acknowledge(incoming);
  }

  #receive(incoming: IncomingStream, message: Uint8Array): void {
    if (incoming.unacknowledgedBytes === 0)
      this.#setTimer(incoming, ACK_DELAY_MS, () => this.#acknowledge(incoming));
    incoming.unacknowledgedBytes += HEAD_BYTES + message.length;
    if (incoming.unacknowledgedBytes >= ACK_AFTER_BYTES) this.#acknowledge(incoming);
    this.#options.deliver(message, incoming.claim!.session.peer.id);
  }

  #acknowledge(incoming: IncomingStream): void {
    incoming.unacknowledgedBytes = 0;
    incoming.stream.acknowledge();
    this.#setTimer(incoming, SILENCE_MS_MAX, () => this.#close(incoming));
  }

  #setTimer(incoming: IncomingStream, delayMs: number, action: () => void): void {
    incoming.cancelTimer();
    incoming.cancelTimer = this.#options.environment.after(delayMs, action);
  }

  #close(incoming: IncomingStream): void {
    incoming.cancelTimer();
    incoming.stream.close();
    if (!this.#unauthenticated.delete(incoming))
      this.#byPeer.delete(incoming.claim!.session.peer.id);
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
