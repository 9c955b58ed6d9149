/**
 * Classifies IP addresses, and picks the one to advertise for a server bound to a wildcard address.
 *
 * @module
 */
import { isIPv6 } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";

/**
 * Replaces `0.0.0.0` or `::` with an external address of this machine. Other hosts are unchanged.
 * A link-local address is the last resort. On AWS Fargate, for example, the first interface leads
 * only to a metadata service, and has the same address in every container.
 */
function reachableHost(host: string): string {
  if (!isWildcard(host)) return host;
  const family = isIPv6(host) ? "IPv6" : "IPv4";
  // An IPv6 address with a scope ID is link-local, and peers cannot use it without their own ID.
  const external = interfaceAddresses().filter((each) => !each.internal && !each.scopeid);
  const routable = external.filter(({ address }) => !isLinkLocalIp(address));
  // A server bound to `::` also accepts IPv4.
  const chosen =
    routable.find((each) => each.family === family) ??
    routable.find((each) => each.family === "IPv4") ??
    external.find((each) => each.family === "IPv4");
  return chosen?.address ?? (family === "IPv6" ? "::1" : "127.0.0.1");
}

/**
 * Returns a function that reports the current {@linkcode reachableHost}. If the machine is left with
 * only a link-local or loopback address, it keeps reporting the previous, better one, which usually
 * comes back after an outage.
 */
export function followReachableHost(host: string): () => string {
  let current = reachableHost(host);
  return () => {
    const latest = reachableHost(host);
    if (scopeOf(latest) >= scopeOf(current)) current = latest;
    return current;
  };
}

/** Returns every IP address of this machine if `host` is a wildcard address, and none otherwise. */
export function wildcardAliases(host: string): string[] {
  return isWildcard(host) ? interfaceAddresses().map(({ address }) => address) : [];
}

/** Returns whether datagrams sent to `ip` stay on this machine. */
export function isOwnIp(ip: string): boolean {
  return (
    isLoopbackIp(ip) || isWildcard(ip) || interfaceAddresses().some(({ address }) => address === ip)
  );
}

export function isLoopbackIp(ip: string): boolean {
  return ip.startsWith("127.") || ip === "::1";
}

/** Returns whether `ip` is in 169.254.0.0/16 (RFC 3927) or fe80::/10 (RFC 4291). */
export function isLinkLocalIp(ip: string): boolean {
  return /^(169\.254\.|fe[89ab][\da-f]:)/i.test(ip);
}

export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** Ranks an address by how far it reaches: this machine, its link, or other networks. */
function scopeOf(ip: string): number {
  if (isLoopbackIp(ip)) return 0;
  return isLinkLocalIp(ip) ? 1 : 2;
}

function interfaceAddresses(): NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  } catch {
    // The call needs a file descriptor. Running out of them must not crash a periodic check.
    return [];
  }
}
