/**
 * Exposes a raw UDP socket as an unreliable transport, so that faults can be injected below the
 * reliability layer.
 *
 * @module
 */
import { createSocket, type Socket } from "node:dgram";
import { lookup } from "node:dns";
import { once } from "node:events";
import { isIP, isIPv6 } from "node:net";
import { InvalidValueError } from "../../errors.ts";
import type { RobotId } from "../../engine/ids.ts";
import type { DatagramMedium } from "../datagrams/datagram_transport.ts";
import { reachableHost } from "../../platform/reachable_host.ts";
import { Routes } from "../datagrams/routes.ts";
import type { TransportHandlers } from "../transport.ts";

/** Socket buffer size, to absorb bursts while the process is busy. The OS may cap it. */
const BUFFER_BYTES = 4 * 1024 * 1024;

const SENT = Promise.resolve();

export class DatagramSocket implements DatagramMedium {
  readonly self: RobotId;
  /** Advertised address as `host:port`. */
  readonly address: string;
  readonly isLocal: boolean;
  readonly #socket: Socket;
  readonly #routes = new Routes();
  #isClosed = false;

  private constructor(self: RobotId, socket: Socket) {
    this.self = self;
    this.#socket = socket;
    const { address, port } = socket.address();
    this.address = formatAddress(reachableHost(address), port);
    this.isLocal = /^(127\.|::1$)/.test(address);
    this.route(self, this.address);
  }

  /** Binds a socket. @throws Error if the address is in use or unavailable. */
  static async open(self: RobotId, host: string, port: number): Promise<DatagramSocket> {
    const socket = createSocket({
      type: isIPv6(host) ? "udp6" : "udp4",
      recvBufferSize: BUFFER_BYTES,
      sendBufferSize: BUFFER_BYTES,
    });
    try {
      socket.bind(port, host);
      await once(socket, "listening");
    } catch (error) {
      socket.close();
      throw error;
    }
    // Some systems report ICMP "port unreachable" as a socket error. Treat it as packet loss.
    socket.on("error", () => {});
    return new DatagramSocket(self, socket);
  }

  route(id: RobotId, address: string): void {
    this.#routes.set(id, address);
  }

  /** Starts receiving. The source of each datagram is the sender's address. */
  start(handlers: TransportHandlers): Promise<void> {
    this.#socket.on("message", (datagram, { address, port }) => {
      // A datagram may have source port 0 (RFC 768). Ignore it, because no reply can be sent to
      // that port.
      if (!this.#isClosed && port !== 0) handlers.message(datagram, formatAddress(address, port));
    });
    return SENT;
  }

  send(to: RobotId, datagram: Uint8Array): Promise<void> {
    try {
      const { host, port } = parseAddress(this.#routes.of(to));
      if (!this.#isClosed) this.#socket.send(datagram, port, host, () => {});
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
    const family = isIPv6(this.#socket.address().address) ? 6 : 4;
    lookup(host, family, (error, found) => {
      if (error === null) use(formatAddress(found, port));
    });
  }

  /** Does nothing: a socket never redelivers datagrams. */
  discard(): Promise<void> {
    return SENT;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#socket.close();
    await once(this.#socket, "close");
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
