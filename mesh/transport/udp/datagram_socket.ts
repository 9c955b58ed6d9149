/**
 * Exposes a raw UDP socket as an unreliable transport, so that faults can be injected below the
 * reliability layer.
 *
 * @module
 */
import { isIP } from "node:net";
import type { RobotId } from "../../../lib/ids.ts";
import { type AddressLocation, resolveRecords } from "../datagrams/address_records.ts";
import type { DatagramMedium } from "../datagrams/datagram_transport.ts";
import type { Platform } from "../../../lib/platform/platform.ts";
import type { UdpSocket } from "../../../lib/platform/udp_socket.ts";
import { Routes } from "../datagrams/routes.ts";
import type { TransportHandlers } from "../../../lib/transport/transport.ts";
import { formatAddress, type HostPort, parseAddress, unreachableReason } from "./udp_address.ts";

const SENT = Promise.resolve();

export class DatagramSocket implements DatagramMedium {
  readonly self: RobotId;
  /** Advertised address as `host:port`. */
  readonly address: string;
  readonly aliases: readonly string[];
  readonly isLocal: boolean;
  readonly #socket: UdpSocket;
  readonly #advertisedIp: string;
  readonly #lookup: Platform["lookup"];
  readonly #routes = new Routes();
  #isClosed = false;

  constructor(self: RobotId, socket: UdpSocket, advertised: HostPort, lookup: Platform["lookup"]) {
    this.self = self;
    this.#socket = socket;
    this.#lookup = lookup;
    this.#advertisedIp = advertised.host;
    this.address = formatAddress(advertised.host, advertised.port);
    this.aliases = [socket.host, ...(socket.aliases ?? [])].map((host) =>
      formatAddress(host, socket.port),
    );
    this.isLocal = socket.isLoopback;
    this.route(self, this.address);
  }

  route(id: RobotId, address: string): void {
    this.#routes.set(id, address);
  }

  removeRoute(id: RobotId): void {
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

  send(to: RobotId, datagram: Uint8Array): Promise<void> {
    try {
      const { host, port } = parseAddress(this.#routes.of(to));
      if (!this.#isClosed) this.#socket.send(datagram, host, port);
    } catch {
      // Treat an unusable address as packet loss. Throwing from a receive handler or timer would
      // crash the process.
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
      unreachableReason: (ip) => unreachableReason(this.#socket, this.#advertisedIp, ip),
    };
  }

  /** Does nothing: a socket never redelivers datagrams. */
  discard(): Promise<void> {
    return SENT;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#socket.close();
  }
}
