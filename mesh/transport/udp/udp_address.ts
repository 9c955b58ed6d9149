/**
 * Parses UDP addresses, and determines the one that a socket advertises to its peers.
 *
 * @module
 */
import { isIP } from "node:net";
import { InvalidValueError } from "../../../lib/errors.ts";
import type { Platform } from "../../../lib/platform/platform.ts";
import {
  isLinkLocalIp,
  isLoopbackIp,
  isOwnIp,
  isWildcard,
} from "../../../lib/platform/reachable_host.ts";
import type { UdpSocket } from "../../../lib/platform/udp_socket.ts";

/** An IP address or host name, and a port. */
export interface HostPort {
  readonly host: string;
  readonly port: number;
}

const PORT_MAX = 65_535;

/** Matches `host` or `[IPv6 address]` with an optional port, but not a port alone. */
const ADVERTISE_PATTERN = /^(?!\d+$)(?:\[(.+)\]|([\w.-]+))(?::(\d+))?$/;

export function formatAddress(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Splits an address into its host and port.
 *
 * @throws InvalidValueError if it is not a valid `host:port`.
 */
export function parseAddress(address: string): HostPort {
  const colon = address.lastIndexOf(":");
  const port = Number(address.slice(colon + 1));
  const host = address.slice(0, colon).replace(/^\[|\]$/g, "");
  if (colon > 0 && host !== "" && Number.isInteger(port) && port > 0 && port <= PORT_MAX)
    return { host, port };
  throw new InvalidValueError(`address must be host:port, got ${JSON.stringify(address)}`);
}

/**
 * Resolves the `advertise` option to an IP address and port, so that peers never depend on DNS to
 * reach a member.
 *
 * @throws InvalidValueError if it is malformed, does not resolve or cannot lead to the socket.
 */
export async function resolveAdvertised(
  advertise: string,
  socket: UdpSocket,
  lookup: Platform["lookup"],
): Promise<HostPort> {
  const fail = (cause: string): never => {
    throw new InvalidValueError(`cannot advertise ${JSON.stringify(advertise)}: ${cause}`);
  };
  const { host, port } =
    parseAdvertised(advertise, socket.port) ?? fail("expected host or host:port");
  const ips =
    isIP(host) === 0
      ? await lookup(host).catch(({ message }: Error) =>
          fail(`the name does not resolve (${message})`),
        )
      : [host];
  const supported = ips.filter((ip) => supportsFamilyOf(socket, ip));
  const hasRoutable = supported.some((ip) => !isLinkLocalIp(ip) && !isLoopbackIp(ip));
  // The socket's own host is link-local only if the socket has no better address.
  const usable = supported.filter((ip) => !hasRoutable || !isLinkLocalIp(ip) || ip === socket.host);
  // A service name also has the records of other nodes, so prefer an address of this socket.
  const ip =
    usable.find((each) => each === socket.host || socket.aliases?.includes(each)) ??
    usable[0] ??
    fail(`this node is bound to an IPv${isIP(socket.host)} address`);
  if (isWildcard(ip)) fail("peers cannot send to a wildcard address; use it only for `bind`");
  if (socket.isLoopback && !isLoopbackIp(ip)) fail(describeLoopbackBind(socket));
  return { host: ip, port };
}

/** Returns the reason why `socket` can never form a mesh with a peer at `ip`, if there is one. */
export function unreachableReason(
  socket: UdpSocket,
  advertisedIp: string,
  ip: string,
): string | undefined {
  if (!supportsFamilyOf(socket, ip))
    return `it is an IPv${isIP(ip)} host, but this node is bound to an IPv${isIP(socket.host)} address; set the host in \`bind\` to [::] to use both`;
  if (!isLoopbackIp(advertisedIp) || isOwnIp(ip)) return undefined;
  if (socket.isLoopback) return describeLoopbackBind(socket);
  // A socket that is bound to all interfaces advertises a loopback address while the machine has no
  // network. That may be temporary, so do not rule out the peer.
  if (advertisedIp === socket.host) return undefined;
  return `this node advertises the loopback address ${advertisedIp}; set \`advertise\` to an address that other machines can reach`;
}

function parseAdvertised(advertise: string, defaultPort: number): HostPort | undefined {
  if (isIP(advertise) !== 0) return { host: advertise, port: defaultPort };
  const [, bracketed, plain, digits] = ADVERTISE_PATTERN.exec(advertise) ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits ?? defaultPort);
  return host !== undefined && port > 0 && port <= PORT_MAX ? { host, port } : undefined;
}

function supportsFamilyOf(socket: UdpSocket, ip: string): boolean {
  return socket.isDualStack === true || isIP(ip) === isIP(socket.host);
}

function describeLoopbackBind({ host }: UdpSocket): string {
  return `this node is bound to the loopback address ${host}; set the host in \`bind\` to 0.0.0.0 to communicate with other machines`;
}
