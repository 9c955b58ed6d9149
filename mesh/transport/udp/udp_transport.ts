/**
 * Reliable, unordered and encrypted messaging over UDP.
 *
 * @module
 */
import { nodeId } from "../../../lib/ids.ts";
import { NODE_PLATFORM, type Platform } from "../../../lib/platform/platform.ts";
import { isWildcard } from "../../../lib/platform/reachable_host.ts";
import {
  DatagramTransport,
  type DatagramTransportOptions,
} from "../datagrams/datagram_transport.ts";
import { type BoundPort, DatagramSocket } from "./datagram_socket.ts";
import { resolveAdvertised } from "./udp_address.ts";

export type { DatagramTransport } from "../datagrams/datagram_transport.ts";
export type { PeerInfo } from "../datagrams/endpoint.ts";
export { KeyRequiredError, UserKeyError } from "../datagrams/initial_keys.ts";
export { InvalidValueError } from "../../../lib/errors.ts";
export { TransportClosedError } from "../../../lib/transport/transport.ts";

/** Options for {@linkcode openUdpTransport}. */
export interface UdpTransportOptions extends DatagramTransportOptions {
  /** The local node ID: 1 to 64 letters, digits, `_`, `.` or `-`. */
  readonly self: string;
  /** Address to listen on. @default "127.0.0.1" */
  readonly host?: string;
  /** UDP port to listen on. @default 0 (any free port) */
  readonly port?: number;
  /**
   * Address at which peers reach this node, as `host` or `host:port`. Set it behind NAT or a
   * published container port. A host name is resolved once, at startup.
   *
   * @default the bound address, or the machine's current external IP address if that is a wildcard
   */
  readonly advertise?: string;
  /**
   * Also listens on the TCP port with the same number, and sends `bulk` messages over TCP while
   * traffic is heavy. If that port is taken, the transport uses only UDP and sets `tcpError`.
   *
   * @default false
   */
  readonly tcp?: boolean;
}

/** Number of free UDP ports to try until one is free for TCP too. */
const PORT_ATTEMPTS_MAX = 8;

/** Likely causes of bind errors, by system error code. */
const BIND_ERROR_HINTS: Readonly<Record<string, string>> = {
  EADDRINUSE:
    'the port is in use; every node needs its own port, so give node:cluster and PM2 workers the peer "workers" and no `bind`',
  EADDRNOTAVAIL:
    "this machine does not have that address; use it for `advertise`, and listen on 0.0.0.0",
};

/**
 * Binds a UDP socket and returns a transport whose `address` is `host:port`.
 *
 * @throws InvalidValueError if the ID, `advertise` or a key is invalid.
 * @throws KeyRequiredError if `host` is not loopback and neither `keys` nor `insecure` is set.
 * @throws UserKeyError if the user's key is needed, and its file is corrupt or not private.
 * @throws Error with a system code such as `EADDRINUSE` if the socket cannot be bound.
 *
 * @example
 * ```ts
 * import { openUdpTransport } from "./udp_transport.ts";
 * const a = await openUdpTransport({ self: "a" });
 * const b = await openUdpTransport({ self: "b" });
 * const handlers = { malformed() {}, lost() {} };
 * await a.start({ ...handlers, message() {} });
 * await b.start({
 *   ...handlers,
 *   message: async (bytes, from) => {
 *     console.log(from, new TextDecoder().decode(bytes)); // a hello
 *     await Promise.all([a.close(), b.close()]);
 *   },
 * });
 * a.setAddress(b.self, b.address);
 * await a.send(b.self, new TextEncoder().encode("hello"));
 * ```
 */
export async function openUdpTransport(options: UdpTransportOptions): Promise<DatagramTransport> {
  const { self, host = "127.0.0.1", port = 0, advertise, platform = NODE_PLATFORM } = options;
  const id = nodeId(self);
  const bound = await bindPort(platform, host, port, options.tcp ?? false);
  const socket = bound.udp;
  try {
    const advertised =
      advertise === undefined
        ? socket
        : await resolveAdvertised(advertise, socket, platform.lookup);
    return new DatagramTransport(
      new DatagramSocket(id, bound, advertised, platform.lookup),
      options,
    );
  } catch (error) {
    await Promise.all([socket.close(), bound.tcp?.close()]);
    throw error;
  }
}

async function bindPort(
  platform: Platform,
  host: string,
  port: number,
  withTcp: boolean,
): Promise<BoundPort> {
  for (let attempt = 1; ; attempt++) {
    const udp = await platform.bindUdp(host, port).catch(rethrowWithHint);
    if (!withTcp) return { udp };
    try {
      // A host name could resolve to another address for TCP than it did for UDP.
      return { udp, tcp: await platform.bindTcp(isWildcard(host) ? host : udp.host, udp.port) };
    } catch (error) {
      if (port !== 0 || attempt === PORT_ATTEMPTS_MAX) return { udp, tcpError: error as Error };
      await udp.close();
    }
  }
}

function rethrowWithHint(error: Error & { readonly code?: string }): never {
  const hint = BIND_ERROR_HINTS[error.code ?? ""];
  if (hint !== undefined) error.message += `: ${hint}`;
  throw error;
}
