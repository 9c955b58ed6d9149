/**
 * A UDP socket as a medium between robots, which loses, doubles and reorders as any other: so the fault
 * layer fits between it and the protocol.
 *
 * @module
 */
import { createSocket, type Socket } from "node:dgram";
import { lookup } from "node:dns";
import { once } from "node:events";
import { isIP, isIPv6 } from "node:net";
import type { RobotId } from "../../engine/ids.ts";
import type { DatagramMedium } from "../datagrams/datagram_transport.ts";
import { reachableHost } from "../../platform/reachable_host.ts";
import { Routes } from "../datagrams/routes.ts";
import type { TransportHandlers } from "../transport.ts";

/** Datagrams that come while this process does something else; the system may allow less. */
const BUFFER_BYTES = 4 * 1024 * 1024;

const SENT = Promise.resolve();

export class DatagramSocket implements DatagramMedium {
  readonly self: RobotId;
  /** `host:port`. */
  readonly address: string;
  readonly isLocal: boolean;
  readonly #socket: Socket;
  readonly #routes = new Routes();
  #isClosed = false;

  private constructor(self: RobotId, socket: Socket) {
    this.self = self;
    this.#socket = socket;
    const { address, port } = socket.address();
    this.address = joined(reachableHost(address), port);
    this.isLocal = /^(127\.|::1$)/.test(address);
    this.route(self, this.address);
  }

  /** @throws Error when the address cannot be used. */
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
    // Some systems report here that nobody listens where a datagram went: it is lost as any other.
    socket.on("error", () => {});
    return new DatagramSocket(self, socket);
  }

  route(id: RobotId, address: string): void {
    this.#routes.set(id, address);
  }

  /** The source of each datagram is the address that it came from. */
  start(handlers: TransportHandlers): Promise<void> {
    this.#socket.on("message", (datagram, { address, port }) => {
      // Source port 0 is legal (RFC 768), but cannot be replied to.
      if (!this.#isClosed && port !== 0) handlers.message(datagram, joined(address, port));
    });
    return SENT;
  }

  send(to: RobotId, datagram: Uint8Array): Promise<void> {
    try {
      const { host, port } = separated(this.#routes.of(to));
      if (!this.#isClosed) this.#socket.send(datagram, port, host, () => {});
    } catch {
      // Receive handlers and timers call this, so treat an unusable address as packet loss.
    }
    return SENT;
  }

  /** Names become digits. */
  resolve(address: string, use: (known: string) => void): void {
    const { host, port } = separated(address);
    if (isIP(host) !== 0) {
      use(joined(host, port));
      return;
    }
    const family = isIPv6(this.#socket.address().address) ? 6 : 4;
    lookup(host, family, (error, found) => {
      if (error === null) use(joined(found, port));
    });
  }

  /** Nothing is ever delivered again. */
  forget(): Promise<void> {
    return SENT;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#socket.close();
    await once(this.#socket, "close");
  }
}

function joined(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** @throws RangeError for what is no `host:port`. */
function separated(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(":");
  const port = Number(address.slice(colon + 1));
  const host = address.slice(0, colon).replace(/^\[|\]$/g, "");
  if (colon > 0 && Number.isInteger(port) && port > 0 && port < 65_536) return { host, port };
  throw new RangeError(`an address must be host:port: got ${JSON.stringify(address)}`);
}
