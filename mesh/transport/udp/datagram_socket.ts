/**
 * Exposes a raw UDP socket as an unreliable transport, so that faults can be injected below the
 * reliability layer. It also owns the TCP port with the same number, if there is one.
 *
 * @module
 */
import { isIP } from "node:net";
import type { NodeId } from "../../../lib/ids.ts";
import { type AddressLocation, resolveRecords } from "../datagrams/address_records.ts";
import type {
  DatagramMedium,
  MediumSendOptions,
  StreamMedium,
} from "../datagrams/datagram_transport.ts";
import type { Platform } from "../../../lib/platform/platform.ts";
import type { TcpPort } from "../../../lib/platform/tcp_port.ts";
import type { UdpSocket } from "../../../lib/platform/udp_socket.ts";
import { Routes } from "../datagrams/routes.ts";
import type { TransportHandlers } from "../../../lib/transport/transport.ts";
import { formatAddress, type HostPort, parseAddress, unreachableReason } from "./udp_address.ts";

const SENT = Promise.resolve();

/** The sockets of one port number. */
export interface BoundPort {
  readonly udp: UdpSocket;
  readonly tcp?: TcpPort;
  /** The reason why the TCP port could not be opened. */
  readonly tcpError?: Error;
}

export class DatagramSocket implements DatagramMedium {
  readonly self: NodeId;
  readonly isLocal: boolean;
  readonly streams: StreamMedium | undefined;
  readonly streamError: Error | undefined;
  readonly #socket: UdpSocket;
  readonly #tcp: TcpPort | undefined;
  readonly #advertised: HostPort;
  readonly #lookup: Platform["lookup"];
  readonly #routes = new Routes();
  #onSendError: (error: Error) => void = () => {};
  #isClosed = false;

  /** @param advertised A fixed address, or the socket itself in order to follow its address. */
  constructor(self: NodeId, bound: BoundPort, advertised: HostPort, lookup: Platform["lookup"]) {
    const { udp: socket, tcp, tcpError } = bound;
    this.self = self;
    this.streams = tcp && {
      listen: (listener) => tcp.listen(listener),
      connect(address) {
        const { host, port } = parseAddress(address);
        return tcp.connect(host, port);
      },
    };
    this.streamError = tcpError;
    this.#tcp = tcp;
    this.#socket = socket;
    this.#lookup = lookup;
    this.#advertised = advertised;
    this.isLocal = socket.isLoopback;
  }

  /** Advertised address as `host:port`. */
  get address(): string {
    return formatAddress(this.#advertised.host, this.#advertised.port);
  }

  get aliases(): string[] {
    const { host, aliases = [], port } = this.#socket;
    return [host, ...aliases].map((each) => formatAddress(each, port));
  }

  onSendError(listener: (error: Error) => void): void {
    this.#onSendError = listener;
    this.#socket.onSendError?.(listener);
  }

  route(id: NodeId, address: string): void {
    this.#routes.set(id, address);
  }

  removeRoute(id: NodeId): void {
    this.#routes.delete(id);
  }

  /** Starts receiving. The source of each datagram is the sender's address. */
  start(handlers: TransportHandlers): Promise<void> {
    this.#socket.listen((datagram, host, port) => {
      // A datagram may have source port 0 (RFC 768). Ignore it, because no reply can be sent to
      // that port.
      if (!this.#isClosed && port !== 0) handlers.message(datagram, formatAddress(host, port));
    });
    return SENT;
  }

  send(to: NodeId, datagram: Uint8Array, options?: MediumSendOptions): Promise<void> {
    if (options?.socket !== undefined) {
      // A fault may redirect the bytes to this node. They must then not reach the peer.
      if (to !== this.self) options.socket.write(datagram);
      return SENT;
    }
    try {
      const address = this.#routes.of(to);
      // A fault may redirect a datagram to this node, which has no route.
      const { host, port } = parseAddress(address === this.self ? this.address : address);
      if (!this.#isClosed) this.#socket.send(datagram, host, port);
    } catch (error) {
      // Treat an unusable address as packet loss. Throwing from a receive handler or timer would
      // crash the process.
      this.#onSendError(error as Error);
    }
    return SENT;
  }

  /** Resolves the host name in `address` to an IP address. */
  resolve(address: string, use: (resolved: string) => void): void {
    const { host, port } = parseAddress(address);
    if (isIP(host) !== 0) {
      use(formatAddress(host, port));
      return;
    }
    resolveRecords(this.locate(address), this.#lookup).then(
      ([first]) => use(first!.address),
      // Treat a failed lookup as packet loss. `resolveAll` reports the cause.
      () => {},
    );
  }

  locate(address: string): AddressLocation {
    const { host, port } = parseAddress(address);
    return {
      host,
      addressAt: (ip) => formatAddress(ip, port),
      unreachableReason: (ip) => unreachableReason(this.#socket, this.#advertised.host, ip),
    };
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await Promise.all([this.#socket.close(), this.#tcp?.close()]);
  }
}
