/**
 * Exposes a raw UDP socket as an unreliable transport, so that faults can be injected below the
 * reliability layer.
 *
 * @module
 */
import { isIP, isIPv6 } from "node:net";
import { InvalidValueError } from "../../errors.ts";
import type { RobotId } from "../../engine/ids.ts";
import type { DatagramMedium } from "../datagrams/datagram_transport.ts";
import type { Platform } from "../../platform/platform.ts";
import type { UdpSocket } from "../../platform/udp_socket.ts";
import { Routes } from "../datagrams/routes.ts";
import type { TransportHandlers } from "../transport.ts";

const SENT = Promise.resolve();

export class DatagramSocket implements DatagramMedium {
  readonly self: RobotId;
  /** Advertised address as `host:port`. */
  readonly address: string;
  readonly aliases: readonly string[];
  readonly isLocal: boolean;
  readonly #socket: UdpSocket;
  readonly #lookup: Platform["lookup"];
  readonly #routes = new Routes();
  #isClosed = false;

  constructor(self: RobotId, socket: UdpSocket, lookup: Platform["lookup"]) {
    this.self = self;
    this.#socket = socket;
    this.#lookup = lookup;
    this.address = formatAddress(socket.host, socket.port);
    this.aliases = (socket.aliases ?? []).map((host) => formatAddress(host, socket.port));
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
    this.#lookup(host, isIPv6(this.#socket.host) ? 6 : 4).then(
      (found) => use(formatAddress(found, port)),
      // Treat a failed lookup as packet loss. Seeds are resolved again on every attempt.
      () => {},
    );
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

function formatAddress(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Splits an address into its host and port.
 *
 * @throws InvalidValueError if it is not a valid `host:port`.
 */
function parseAddress(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(":");
  const port = Number(address.slice(colon + 1));
  const host = address.slice(0, colon).replace(/^\[|\]$/g, "");
  if (colon > 0 && host !== "" && Number.isInteger(port) && port > 0 && port < 65_536)
    return { host, port };
  throw new InvalidValueError(`address must be host:port, got ${JSON.stringify(address)}`);
}
