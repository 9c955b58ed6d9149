/**
 * Classifies IP addresses, and picks the one to advertise for a server bound to a wildcard address.
 *
 * @module
 */
import { isIPv6 } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";

/**
 * Replaces `0.0.0.0` or `::` with an external address of this machine. Other hosts are unchanged.
 */
function reachableHost(host: string): string {
  if (!isWildcard(host)) return host;
  const family = isIPv6(host) ? "IPv6" : "IPv4";
  const external = interfaceAddresses().filter((each) => !each.internal && !each.scopeid);
  // A server bound to `::` also accepts IPv4.
  const chosen =
    external.find((each) => each.family === family) ??
    external.find((each) => each.family === "IPv4");
  return chosen?.address ?? (family === "IPv6" ? "::1" : "127.0.0.1");
}

/**
 * Returns a function that reports the current {@linkcode reachableHost}. While the machine has no
 * external address, it reports the previous one, which usually comes back after an outage.
 */
export function followReachableHost(host: string): () => string {
  let current = reachableHost(host);
  return () => {
    const latest = reachableHost(host);
    if (!isLoopbackIp(latest)) current = latest;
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

export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

function interfaceAddresses(): NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  } catch {
    // The call needs a file descriptor. Running out of them must not crash a periodic check.
    return [];
  }
}
