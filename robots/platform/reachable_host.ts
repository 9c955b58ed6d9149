/**
 * Picks the address to advertise for a server bound to a wildcard address.
 *
 * @module
 */
import { isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";

/**
 * Replaces `0.0.0.0` or `::` with an external address of this machine. Other hosts are unchanged.
 */
export function reachableHost(host: string): string {
  if (host !== "0.0.0.0" && host !== "::") return host;
  const family = isIPv6(host) ? "IPv6" : "IPv4";
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const external = all.find((each) => !each.internal && each.family === family && !each.scopeid);
  return external?.address ?? (family === "IPv6" ? "::1" : "127.0.0.1");
}
