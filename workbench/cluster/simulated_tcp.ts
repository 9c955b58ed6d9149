/**
 * The TCP stack of a simulated host (RFC 9293), with the timeouts of Linux. Its segments are
 * datagrams of the simulated network, so every network fault applies to them.
 *
 * Sequence numbers count segments. Each end of a connection has an ID that its host never reuses,
 * so a late or replayed segment cannot enter another stream, and there is no TIME-WAIT state.
 *
 * @module
 */
import { checksumOf } from "../../lib/checksum.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import { type Random, randomBelow } from "../../lib/random.ts";
import type { NetworkInterface } from "./network_interface.ts";
import type { SimulatedNetwork } from "./simulated_network.ts";

type TcpInfrastructure = Pick<Environment, "after"> & { readonly network: SimulatedNetwork };

export interface TcpAddress {
  readonly ip: string;
  readonly port: number;
}

export type TcpError = "ECONNREFUSED" | "ECONNRESET" | "EPIPE" | "ETIMEDOUT";

/** A listening socket. The stack completes handshakes even while its process is paused. */
export interface TcpListener extends TcpAddress {
  /** Established connections, which the owner accepts by removing them. */
  readonly queue: TcpConnection[];
  /** Queue length above which connection attempts are ignored. */
  readonly backlog: number;
  readonly onReady: () => void;
}

/** A timer that fires first after `firstMs`, and gives up after `retries` unanswered attempts. */
export interface RetryPolicy {
  readonly firstMs: number;
  readonly retries: number;
  /** Time between attempts. By default it doubles. */
  readonly intervalMs?: number;
}

interface Segment {
  readonly kind: number;
  readonly fromId: number;
  /** Zero in the segment that opens a connection. */
  readonly toId: number;
  readonly sequence: number;
  /** The next sequence number that the sender expects. */
  readonly ack: number;
  /** The stream offset up to which the sender has room. */
  readonly windowEnd: number;
  readonly payload: Buffer;
}

const SYN = 1;
const DATA = 2;
const FIN = 3;
const ACK = 4;
const RST = 5;
const HEADER_FIELDS = ["kind", "fromId", "toId", "sequence", "ack", "windowEnd"] as const;
const FIELD_BYTES = 6;
const HEADER_BYTES = HEADER_FIELDS.length * FIELD_BYTES;
const EMPTY: Buffer = Buffer.alloc(0);

/** The port that carries all segments. No UDP socket can bind it. */
const STACK_PORT = 65_536;
/** Linux's `ip_local_port_range`. */
export const EPHEMERAL_PORTS = { first: 32_768, count: 28_232 } as const;
export const LOOPBACK_LATENCY_MS = 0.02;
/** Size of the send buffer and of the receive window. Linux grows both to a few megabytes. */
const BUFFER_BYTES = 256 * 1024;
/** Larger than on Ethernet, so that a transfer takes fewer events. */
const SEGMENT_BYTES_MAX = 16 * 1024;
/** A fixed congestion window, which bounds the cost of a retransmission. */
const UNACKED_SEGMENTS_MAX = 32;
/** Fraction of the reads that end at a random byte, and of those that end with a segment. */
const SHORT_READ_FRACTION = 0.2;

/** Linux gives up after 127 s without a handshake, 925 s without an ACK and 60 s without a FIN. */
const HANDSHAKE: RetryPolicy = { firstMs: 1000, retries: 6 };
const RETRANSMISSION: RetryPolicy = { firstMs: 200, retries: 15 };
const ORPHAN: RetryPolicy = { firstMs: 60_000, retries: 0 };
const BACKOFF_MS_MAX = 120_000;

export class SimulatedTcp {
  readonly infrastructure: TcpInfrastructure;
  readonly random: Random;
  readonly connections = new Map<number, TcpConnection>();
  readonly #host: NetworkInterface;
  readonly #listeners = new Set<TcpListener>();
  #isOn = true;
  #lastId = 0;
  #portCount = 0;

  constructor(infrastructure: TcpInfrastructure, host: NetworkInterface, random: Random) {
    this.infrastructure = infrastructure;
    this.random = random;
    this.#host = host;
    host.bind("0.0.0.0", STACK_PORT, (bytes, fromIp) => {
      const segment = decode(bytes, `${fromIp}>${host.ip}`);
      if (segment !== undefined) this.#receive(segment, fromIp, host.ip!);
    });
  }

  /** Forgets all sockets without telling any peer, and stays silent until {@linkcode boot}. */
  powerCut(): void {
    this.#isOn = false;
    this.#listeners.clear();
    for (const connection of this.connections.values()) connection.forget();
  }

  boot(): void {
    this.#isOn = true;
  }

  /**
   * Resets the established connections to the other hosts whose addresses `matches` accepts, and
   * returns their number. The peer learns of it from a segment, which the network may drop.
   */
  resetConnections(matches: (ip: string) => boolean): number {
    const open = [...this.connections.values()].filter(
      ({ state, remote: { ip } }) => state === "open" && !isLocal(this.#host, ip) && matches(ip),
    );
    for (const connection of open) connection.abort();
    return open.length;
  }

  /** Returns `port`, or a free port if it is 0, or `undefined` if a listener has the address. */
  choosePort(ip: string, port: number): number | undefined {
    const chosen = port || EPHEMERAL_PORTS.first + (this.#portCount++ % EPHEMERAL_PORTS.count);
    for (const other of this.#listeners) {
      if (other.port === chosen && (covers(other.ip, ip) || covers(ip, other.ip)))
        return port === 0 ? this.choosePort(ip, 0) : undefined;
    }
    return chosen;
  }

  /** Listens on a port from {@linkcode choosePort} until the returned function is called. */
  listen(listener: TcpListener): Cancel {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      for (const connection of listener.queue.splice(0)) connection.reset();
    };
  }

  connect(local: TcpAddress, remote: TcpAddress): TcpConnection {
    const ports = Buffer.alloc(4);
    ports.writeUInt16BE(local.port, 0);
    ports.writeUInt16BE(remote.port, 2);
    return new TcpConnection(this, ++this.#lastId, local, remote, 0, ports);
  }

  send(segment: Segment, fromIp: string, toIp: string): void {
    const { after, network } = this.infrastructure;
    const source = { host: this.#host, port: STACK_PORT };
    if (isLocal(this.#host, toIp))
      after(LOOPBACK_LATENCY_MS, () => this.#receive(segment, fromIp, toIp));
    else network.send(source, encode(segment, `${fromIp}>${toIp}`), toIp, STACK_PORT);
  }

  #receive(segment: Segment, fromIp: string, toIp: string): void {
    const { kind, fromId, toId, ack, payload } = segment;
    if (!this.#isOn || this.connections.get(toId)?.receive(segment) || kind === RST) return;
    const port = kind === SYN && toId === 0 ? payload.readUInt16BE(2) : undefined;
    const listener = [...this.#listeners].find((it) => it.port === port && covers(it.ip, toIp));
    if (listener === undefined) {
      const reset = { ...segment, kind: RST, fromId: toId, toId: fromId, payload: EMPTY };
      return this.send({ ...reset, sequence: ack }, toIp, fromIp);
    }
    if (listener.queue.length > listener.backlog) return;
    // Each copy of a SYN starts a handshake. The client completes one and resets the others.
    const local = { ip: toIp, port: listener.port };
    const remote = { ip: fromIp, port: payload.readUInt16BE(0) };
    const connection = new TcpConnection(this, ++this.#lastId, local, remote, fromId, EMPTY);
    connection.onReady = () => {
      connection.onReady = () => {};
      if (connection.state !== "open") return;
      if (!this.#listeners.has(listener)) return connection.reset();
      listener.queue.push(connection);
      listener.onReady();
    };
  }
}

/** One end of a connection, with the interface of a non-blocking socket. */
export class TcpConnection {
  readonly local: TcpAddress;
  readonly remote: TcpAddress;
  state: "connecting" | "open" | "gone" = "connecting";
  /** Called when the state may have changed, or a read or write may make progress. */
  onReady = (): void => {};
  readonly #stack: SimulatedTcp;
  readonly #id: number;
  readonly #inbox = new ByteQueue();
  readonly #outbox = new ByteQueue();
  readonly #unacked: Pick<Segment, "kind" | "sequence" | "payload">[] = [];
  /** Segments that arrived before their predecessors. */
  readonly #early = new Map<number, Segment>();
  #peerId: number;
  #nextSequence = 0;
  #expected: number;
  #peerWindowEnd = 0;
  #advertisedEnd = 0;
  #fin: "none" | "queued" | "sent" = "none";
  #hasPeerFin = false;
  #isClosed = false;
  #error: TcpError | undefined;
  #keepAlive: RetryPolicy | undefined;
  #timer: { readonly policy: RetryPolicy; readonly cancel: Cancel } | undefined;
  #unansweredCount = 0;

  constructor(
    stack: SimulatedTcp,
    id: number,
    local: TcpAddress,
    remote: TcpAddress,
    peerId: number,
    synPayload: Buffer,
  ) {
    [this.#stack, this.#id, this.local, this.remote] = [stack, id, local, remote];
    this.#peerId = peerId;
    this.#expected = peerId === 0 ? 0 : 1;
    stack.connections.set(id, this);
    this.#enqueue(SYN, synPayload);
    this.#flush();
  }

  get isReadable(): boolean {
    return this.#inbox.bytes > 0 || this.#hasPeerFin || this.state === "gone";
  }

  /** Returns and clears the error that ended the connection, like `SO_ERROR`. */
  takeError(): TcpError | undefined {
    const error = this.#error;
    this.#error = undefined;
    return error;
  }

  /** Returns some of the received bytes, regardless of how they were written. See `isReadable`. */
  read(bytesMax: number): Buffer | TcpError | "EOF" {
    const inbox = this.#inbox;
    if (inbox.bytes === 0) return this.#hasPeerFin ? "EOF" : (this.takeError() ?? "EOF");
    const { random } = this.#stack;
    const draw = random();
    const size = Math.min(bytesMax, inbox.bytes);
    const short = draw < SHORT_READ_FRACTION ? 1 + randomBelow(random, size) : inbox.firstBytes;
    const bytes = inbox.take(draw < 2 * SHORT_READ_FRACTION ? Math.min(short, size) : size);
    const isWindowLow = this.#advertisedEnd - inbox.takenBytes < BUFFER_BYTES / 2;
    if (isWindowLow && this.state === "open" && !this.#hasPeerFin) this.#transmit(ACK);
    return bytes;
  }

  /** Copies as many bytes as fit into the send buffer, and returns their number. */
  write(bytes: Uint8Array): number | TcpError {
    if (this.state === "gone" || this.#fin !== "none") return this.takeError() ?? "EPIPE";
    const accepted = bytes.subarray(0, BUFFER_BYTES - this.#outbox.bytes);
    this.#outbox.push(Buffer.from(accepted));
    this.#flush();
    return accepted.length;
  }

  /** Ends the outgoing stream after the bytes that were written. */
  shutdown(): void {
    if (this.#fin === "none") this.#fin = "queued";
    this.#flush();
  }

  /** Gives up the socket. As in Linux, bytes that nobody will read reset the connection. */
  close(): void {
    this.#isClosed = true;
    this.onReady = () => {};
    if (this.state === "connecting") this.forget();
    else if (this.#inbox.bytes > 0) this.reset();
    else this.shutdown();
  }

  reset(): void {
    if (this.state === "open") this.#transmit(RST);
    this.forget();
  }

  /** Resets the connection without the consent of its owner, which then gets `ECONNRESET`. */
  abort(): void {
    this.reset();
    this.#fail("ECONNRESET");
  }

  /** Probes the peer whenever the connection is idle, or stops doing so. */
  setKeepAlive(policy: RetryPolicy | undefined): void {
    this.#keepAlive = policy;
    this.#flush();
  }

  forget(): void {
    this.state = "gone";
    this.#timer?.cancel();
    this.#stack.connections.delete(this.#id);
  }

  /** Handles a segment, or returns false if it belongs to another connection. */
  receive(segment: Segment): boolean {
    const { kind, sequence } = segment;
    if (this.#peerId === 0 && kind === SYN) this.#peerId = segment.fromId;
    if (segment.fromId !== this.#peerId) return false;
    this.#unansweredCount = 0;
    if (kind !== RST) this.#advance(segment);
    // A reset that overtook data is challenged, and the peer then repeats it (RFC 5961).
    else if (sequence !== this.#expected) this.#transmit(ACK);
    else if (this.state === "connecting") this.#fail("ECONNREFUSED");
    else this.#fail(this.#hasPeerFin ? "EPIPE" : "ECONNRESET");
    return true;
  }

  #advance(segment: Segment): void {
    this.state = "open";
    this.#peerWindowEnd = Math.max(this.#peerWindowEnd, segment.windowEnd);
    const ackedCount = segment.ack - (this.#nextSequence - this.#unacked.length);
    this.#unacked.splice(0, ackedCount);
    if (segment.kind !== ACK) {
      if (segment.sequence >= this.#expected) this.#early.set(segment.sequence, segment);
      for (let next; (next = this.#early.get(this.#expected));) {
        this.#early.delete(this.#expected++);
        this.#inbox.push(next.payload);
        this.#hasPeerFin ||= next.kind === FIN;
      }
      if (this.#isClosed && this.#inbox.bytes > 0) return this.reset();
      this.#transmit(ACK);
    }
    this.#flush(ackedCount > 0 || this.#timer?.policy === this.#keepAlive);
    if (this.#hasPeerFin && this.#fin === "sent" && this.#unacked.length === 0) this.forget();
    this.onReady();
  }

  /** Sends what the windows allow, and sets the timer that the new state needs. */
  #flush(restartsTimer = false): void {
    if (this.state === "gone") return;
    const outbox = this.#outbox;
    while (outbox.bytes > 0 && this.#unacked.length < UNACKED_SEGMENTS_MAX) {
      const room = Math.min(SEGMENT_BYTES_MAX, this.#peerWindowEnd - outbox.takenBytes);
      if (room === 0) break;
      this.#enqueue(DATA, outbox.take(room));
    }
    if (outbox.bytes === 0 && this.#fin === "queued") {
      this.#fin = "sent";
      this.#enqueue(FIN, EMPTY);
    }
    const waiting = this.state === "connecting" ? HANDSHAKE : RETRANSMISSION;
    const idle = this.#isClosed ? ORPHAN : this.#keepAlive;
    const policy = this.#unacked.length > 0 || outbox.bytes > 0 ? waiting : idle;
    if (policy === this.#timer?.policy && !restartsTimer) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (policy !== undefined) this.#retryAfter(policy.firstMs, policy);
  }

  #retryAfter(delayMs: number, policy: RetryPolicy): void {
    const cancel = this.#stack.infrastructure.after(delayMs, () => {
      if (++this.#unansweredCount > policy.retries) return this.#fail("ETIMEDOUT");
      for (const each of this.#unacked) this.#transmit(each.kind, each.sequence, each.payload);
      // An old sequence number makes the peer answer, with its current window.
      if (this.#unacked.length === 0) this.#transmit(DATA, 0);
      this.#retryAfter(policy.intervalMs ?? Math.min(2 * delayMs, BACKOFF_MS_MAX), policy);
    });
    this.#timer = { policy, cancel };
  }

  #enqueue(kind: number, payload: Buffer): void {
    const sequence = this.#nextSequence++;
    this.#unacked.push({ kind, sequence, payload });
    this.#transmit(kind, sequence, payload);
  }

  #transmit(kind: number, sequence = this.#nextSequence, payload = EMPTY): void {
    const windowEnd = (this.#advertisedEnd = this.#inbox.takenBytes + BUFFER_BYTES);
    const fromId = this.#id;
    const toId = this.#peerId;
    const ack = this.#expected;
    const segment = { kind, fromId, toId, sequence, ack, windowEnd, payload };
    this.#stack.send(segment, this.local.ip, this.remote.ip);
  }

  #fail(error: TcpError): void {
    this.#error = error;
    this.forget();
    this.onReady();
  }
}

/** Returns whether a socket that is bound to `boundIp` receives the traffic for `ip`. */
export function covers(boundIp: string, ip: string): boolean {
  return boundIp === ip || boundIp === "::" || (boundIp === "0.0.0.0" && !ip.includes(":"));
}

/** Returns whether traffic for `ip` stays on the host. */
export function isLocal(host: NetworkInterface, ip: string): boolean {
  return ip === host.ip || ip === "::1" || ip.startsWith("127.");
}

class ByteQueue {
  bytes = 0;
  takenBytes = 0;
  readonly #chunks: Buffer[] = [];

  get firstBytes(): number {
    return this.#chunks[0]!.length;
  }

  push(chunk: Buffer): void {
    if (chunk.length > 0) this.#chunks.push(chunk);
    this.bytes += chunk.length;
  }

  take(bytesMax: number): Buffer {
    const size = Math.min(bytesMax, this.bytes);
    let count = 0;
    let excess = -size;
    while (excess < 0) excess += this.#chunks[count++]!.length;
    const taken = this.#chunks.splice(0, count);
    if (excess > 0) this.#chunks.unshift(taken.at(-1)!.subarray(-excess));
    this.bytes -= size;
    this.takenBytes += size;
    return count === 1 ? taken[0]!.subarray(0, size) : Buffer.concat(taken, size);
  }
}

function encode(segment: Segment, path: string): Buffer {
  const end = HEADER_BYTES + segment.payload.length;
  const bytes = Buffer.allocUnsafe(end + 4);
  HEADER_FIELDS.forEach((name, i) =>
    bytes.writeUIntBE(segment[name], i * FIELD_BYTES, FIELD_BYTES),
  );
  bytes.set(segment.payload, HEADER_BYTES);
  bytes.writeInt32BE(checksum(bytes, end, path), end);
  return bytes;
}

function decode(datagram: Uint8Array, path: string): Segment | undefined {
  const bytes = Buffer.from(datagram.buffer, datagram.byteOffset, datagram.length);
  const end = bytes.length - 4;
  if (end < HEADER_BYTES || bytes.readInt32BE(end) !== checksum(bytes, end, path)) return undefined;
  const at = (index: number): number => bytes.readUIntBE(index * FIELD_BYTES, FIELD_BYTES);
  const kind = at(0);
  const fromId = at(1);
  const toId = at(2);
  const sequence = at(3);
  const ack = at(4);
  const windowEnd = at(5);
  const payload = bytes.subarray(HEADER_BYTES, end);
  return { kind, fromId, toId, sequence, ack, windowEnd, payload };
}

/** Covers both addresses, as in TCP, so that a reflected or misdirected segment is discarded. */
function checksum(bytes: Buffer, end: number, path: string): number {
  return checksumOf(bytes, end) ^ checksumOf(Buffer.from(path), path.length);
}
