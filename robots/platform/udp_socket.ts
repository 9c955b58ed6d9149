/**
 * A minimal UDP socket interface and its implementation on `node:dgram`.
 *
 * @module
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { reachableHost, wildcardAliases } from "./reachable_host.ts";

/** A bound UDP socket. */
export interface UdpSocket {
  /** IP address at which peers can reach the socket. Never a wildcard address. */
  readonly host: string;
  /** Further IP addresses of a socket that is bound to a wildcard address. */
  readonly aliases?: readonly string[];
  /** The bound port. */
  readonly port: number;
  /** Whether the socket is bound to a loopback address. */
  readonly isLoopback: boolean;
  /** Starts passing incoming datagrams and their source addresses to `listener`. */
  listen(listener: (datagram: Uint8Array, host: string, port: number) => void): void;
  /** Sends a datagram. Delivery failures are not reported. */
  send(datagram: Uint8Array, host: string, port: number): void;
  /** Releases the port. Must be called at most once. */
  close(): Promise<void>;
}

/** Socket buffer size, to absorb bursts while the process is busy. The OS may cap it. */
const BUFFER_BYTES = 4 * 1024 * 1024;

/** Binds a real socket. @throws Error if the address is in use or unavailable. */
export async function bindUdp(host: string, port: number): Promise<UdpSocket> {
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
  const bound = socket.address();
  return {
    host: reachableHost(bound.address),
    aliases: wildcardAliases(bound.address),
    port: bound.port,
    isLoopback: /^(127\.|::1$)/.test(bound.address),
    listen(listener) {
      socket.on("message", (datagram, source) => listener(datagram, source.address, source.port));
    },
    send: (datagram, toHost, toPort) => socket.send(datagram, toPort, toHost, () => {}),
    async close() {
      socket.close();
      await once(socket, "close");
    },
  };
}
