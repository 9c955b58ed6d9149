/**
 * Reliable, unordered and optionally encrypted messaging over UDP.
 *
 * @module
 */
import { robotId } from "../../engine/ids.ts";
import { NODE_PLATFORM } from "../../platform/platform.ts";
import {
  DatagramTransport,
  type DatagramTransportOptions,
} from "../datagrams/datagram_transport.ts";
import { DatagramSocket } from "./datagram_socket.ts";

export type { DatagramTransport } from "../datagrams/datagram_transport.ts";
export type { PeerInfo } from "../datagrams/endpoint.ts";
export { KeyRequiredError } from "../datagrams/datagram_transport.ts";
export { InvalidValueError } from "../../errors.ts";
export { TransportClosedError } from "../transport.ts";

/** Options for {@linkcode openUdpTransport}. */
export interface UdpTransportOptions extends DatagramTransportOptions {
  /** The local node ID: 1 to 64 letters, digits, `_`, `.` or `-`. */
  readonly self: string;
  /** Address to listen on. @default "127.0.0.1" */
  readonly host?: string;
  /** UDP port to listen on. @default 0 (any free port) */
  readonly port?: number;
}

/**
 * Binds a UDP socket and returns a transport whose `address` is `host:port`.
 *
 * @throws InvalidValueError if the ID or a key is invalid.
 * @throws KeyRequiredError if `host` is not loopback and neither `keys` nor `insecure` is set.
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
  const { self, host = "127.0.0.1", port = 0, platform = NODE_PLATFORM } = options;
  const socket = new DatagramSocket(
    robotId(self),
    await platform.bindUdp(host, port),
    platform.lookup,
  );
  try {
    return new DatagramTransport(socket, options);
  } catch (error) {
    await socket.close();
    throw error;
  }
}
