/**
 * A minimal UDP socket interface and its implementation on `node:dgram`.
 *
 * @module
 */
import { createSocket } from "node:dgram";
import { lookup } from "node:dns";
import { once } from "node:events";
import { isIP, isIPv4, isIPv6 } from "node:net";
import { followReachableHost, isLoopbackIp, wildcardAliases } from "./reachable_host.ts";

/** A bound UDP socket. */
export interface UdpSocket {
  /**
   * IP address at which peers can reach the socket. Never a wildcard address. If the socket is
   * bound to one, this property and `aliases` change with the machine's addresses.
   */
  readonly host: string;
  /** Further IP addresses of a socket that is bound to a wildcard address. */
  readonly aliases?: readonly string[];
  /** The bound port. */
  readonly port: number;
  /** Whether the socket is bound to a loopback address. */
  readonly isLoopback: boolean;
  /** Whether the socket is bound to `::` and therefore handles both IPv4 and IPv6. */
  readonly isDualStack?: boolean;
  /** Starts passing incoming datagrams and their source addresses to `listener`. */
  listen(listener: (datagram: Uint8Array, host: string, port: number) => void): void;
  /** Sends a datagram. Delivery failures are not reported. */
  send(datagram: Uint8Array, host: string, port: number): void;
  /** Sets the listener for datagrams that the operating system refuses to send. */
  onSendError?(listener: (error: Error) => void): void;
  /** Releases the port. Must be called at most once. */
  close(): Promise<void>;
}

/**
 * Socket buffer sizes, which the OS may cap. The receive buffer absorbs bursts while the process is
 * busy. It must stay small, because an overloaded node reads every datagram late by the length of
 * that queue, and would see a suspicion only after its peers had declared it dead.
 */
const RECEIVE_BUFFER_BYTES = 256 * 1024;
const SEND_BUFFER_BYTES = 4 * 1024 * 1024;

/** Prefix of an IPv4 address on a dual-stack socket (RFC 4291, section 2.5.5.2). */
const IPV4_MAPPED_PREFIX = "::ffff:";

/** Binds a real socket. @throws Error if the address is in use or unavailable. */
export async function bindUdp(host: string, port: number): Promise<UdpSocket> {
  const socket = createSocket({
    type: isIPv6(host) ? "udp6" : "udp4",
    recvBufferSize: RECEIVE_BUFFER_BYTES,
    // The default lookup defers every datagram to the next tick, even for an IP address.
    lookup: (name, options, callback) => {
      const family = isIP(name);
      if (family === 0) lookup(name, options, callback);
      else callback(null, name, family);
    },
  });
  try {
    const listening = once(socket, "listening");
    // Without `exclusive`, node:cluster workers share a socket and get each other's datagrams.
    socket.bind({ port, address: host, exclusive: true });
    await listening;
  } catch (error) {
    socket.close();
    throw error;
  }
  try {
    socket.setSendBufferSize(SEND_BUFFER_BYTES);
  } catch {
    // macOS and the BSDs may reject a size above their limit instead of capping it.
  }
  // Some systems report ICMP "port unreachable" as a socket error. Treat it as packet loss.
  socket.on("error", () => {});
  const bound = socket.address();
  const isDualStack = bound.address === "::";
  const currentHost = followReachableHost(bound.address);
  let onSendError: ((error: Error) => void) | undefined;
  const onSent = (error: Error | null): void => {
    if (error) onSendError?.(error);
  };
  return {
    get host() {
      return currentHost();
    },
    get aliases() {
      return wildcardAliases(bound.address);
    },
    port: bound.port,
    isLoopback: isLoopbackIp(bound.address),
    isDualStack,
    listen(listener) {
      socket.on("message", (datagram, source) =>
        listener(datagram, unmap(source.address), source.port),
      );
    },
    send(datagram, toHost, toPort) {
      const ip = isDualStack && isIPv4(toHost) ? IPV4_MAPPED_PREFIX + toHost : toHost;
      socket.send(datagram, toPort, ip, onSent);
    },
    onSendError(listener) {
      onSendError = listener;
    },
    async close() {
      socket.close();
      await once(socket, "close");
    },
  };
}

function unmap(ip: string): string {
  return ip.startsWith(IPV4_MAPPED_PREFIX) ? ip.slice(IPV4_MAPPED_PREFIX.length) : ip;
}
