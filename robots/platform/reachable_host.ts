/**
 * Picks the address to advertise for a server bound to a wildcard address.
 *
 * @module
 */
import { isIPv6 } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";

/**
 * Replaces `0.0.0.0` or `::` with an external address of this machine. Other hosts are unchanged.
 */
export function reachableHost(host: string): string {
  if (!isWildcard(host)) return host;
  const family = isIPv6(host) ? "IPv6" : "IPv4";
  const external = interfaceAddresses().find(
    (each) => !each.internal && each.family === family && !each.scopeid,
  );
  return external?.address ?? (family === "IPv6" ? "::1" : "127.0.0.1");
}

/** Returns every IP address of this machine if `host` is a wildcard address, and none otherwise. */
export function wildcardAliases(host: string): string[] {
  return isWildcard(host) ? interfaceAddresses().map(({ address }) => address) : [];
}

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

function interfaceAddresses(): NetworkInterfaceInfo[] {
  return Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
}
