/**
 * The names and addresses that a simulated process sees: `node:dns` and `os.networkInterfaces`.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import net, { isIP } from "node:net";
import os from "node:os";
import { getSystemErrorMap } from "node:util";
import { isLocal } from "../../cluster/simulated_tcp.ts";
import type { ProgramProcess, Patches } from "./context.ts";

type LookupArgs = [name: unknown, options?: unknown, callback?: unknown];

/** Response time of a nearby DNS server. */
const LOOKUP_MS = 2;
const MAPPED_PREFIX = "::ffff:";
const ERRNOS = new Map([...getSystemErrorMap()].map(([errno, [code]]) => [code, errno]));

export function patchAddresses(patches: Patches): void {
  // The real function validates the options and shapes the result. It does no I/O for an address.
  patches.route(dns, "lookup", (process, args: LookupArgs, real) => {
    const [name, options] = args;
    const callback = args[typeof options === "function" ? 1 : 2];
    if (!isName(name) || typeof callback !== "function") return real(...args);
    const ip = resolveName(process, name, options);
    const answer = (...result: unknown[]): void => {
      const finish = (): unknown => callback(...(ip ? result : [notFound(name)]));
      process.after(LOOKUP_MS, AsyncResource.bind(finish));
    };
    return real(ip ?? "0.0.0.0", callback === options ? {} : options, answer);
  });
  patches.route(dns.promises, "lookup", (process, [name, options]: LookupArgs, real) => {
    if (!isName(name)) return real(name, options);
    const ip = resolveName(process, name, options);
    const result = real(ip ?? "0.0.0.0", options) as Promise<LookupAddress>;
    return new Promise((resolve, reject) =>
      process.after(LOOKUP_MS, () => (ip ? resolve(result) : reject(notFound(name)))),
    );
  });
  // A name has one address, so these settings of the whole thread have no effect in a simulation.
  for (const owner of [dns, dns.promises]) patches.route(owner, "setDefaultResultOrder", () => {});
  for (const name of ["setDefaultAutoSelectFamily", "setDefaultAutoSelectFamilyAttemptTimeout"])
    patches.route(net, name, () => {});
  const queries = Object.keys(dns).filter((name) => name.startsWith("resolve"));
  const refused = [...queries, "reverse", "lookupService", "getServers", "setServers", "Resolver"];
  patches.refuse(dns, "dns", refused, "use dns.lookup");
  patches.refuse(dns.promises, "dns.promises", refused, "use dns.promises.lookup");
  patches.route(os, "networkInterfaces", ({ host }) => {
    const entry = (address: string, netmask: string, bits: number): object => {
      const family = `IPv${isIP(address)}`;
      const internal = address !== host.ip;
      const mac = internal ? "00:00:00:00:00:00" : "02:00:00:00:00:01";
      return { address, netmask, family, mac, internal, cidr: `${address}/${bits}` };
    };
    const ipv6 = { ...entry("::1", `${"ffff:".repeat(7)}ffff`, 128), scopeid: 0 };
    const lo = [entry("127.0.0.1", "255.0.0.0", 8), ipv6];
    return { lo, eth0: [entry(host.ip, "255.255.0.0", 16)] };
  });
}

/** Returns the negative number that libuv uses for an error code. */
export function errnoOf(code: string): number {
  return ERRNOS.get(code)!;
}

/** Returns the name of the host that has the address, for the trace. */
export function hostNameOf(process: ProgramProcess, ip: string): string | undefined {
  if (isLocal(process.host.networkInterface, ip)) return "localhost";
  for (const [name, ips] of process.run.cluster.dns)
    if (ips.includes(ip)) return name.replace(/\.test$/, "");
  return undefined;
}

/** Returns the address that traffic for `given` goes to. Fails the run if no host has it. */
export function destinationOf(process: ProgramProcess, call: string, given: string): string {
  const ip = { "0.0.0.0": "127.0.0.1", "::": "::1" }[given] ?? unmap(given);
  if (hostNameOf(process, ip) !== undefined) return ip;
  throw process.escape(`${call} to ${given} leaves the simulation: no host has this address`);
}

/** Returns the address that a socket listens on, or `undefined` if the host does not have it. */
export function bindingOf(
  process: ProgramProcess,
  given: string,
  isIpv6Only: boolean,
): string | undefined {
  // The loopback address is the only IPv6 address of a host.
  if (given === "::") return isIpv6Only ? "::1" : given;
  const ip = unmap(given);
  return ip === "0.0.0.0" || isLocal(process.host.networkInterface, ip) ? ip : undefined;
}

/** Returns the source address of traffic from a socket that is bound to `boundIp`. */
export function sourceOf(
  process: ProgramProcess,
  boundIp: string,
  toIp: string,
): string | undefined {
  const { ip, networkInterface } = process.host;
  if (toIp === "::1") return toIp;
  if (boundIp === "0.0.0.0" || boundIp === "::") return toIp.startsWith("127.") ? "127.0.0.1" : ip;
  return boundIp === ip || isLocal(networkInterface, toIp) ? boundIp : undefined;
}

/** Formats an address as `getsockname` does. An IPv6 socket shows IPv4 addresses as mapped. */
export function socketName(ip: string, port: number, isIpv6: boolean): object {
  const address = isIpv6 && !ip.includes(":") ? MAPPED_PREFIX + ip : ip;
  return { address, family: isIpv6 ? "IPv6" : "IPv4", port };
}

function unmap(ip: string): string {
  return ip.startsWith(MAPPED_PREFIX) ? ip.slice(MAPPED_PREFIX.length) : ip;
}

function isName(name: unknown): name is string {
  return typeof name === "string" && name !== "" && isIP(name) === 0;
}

function resolveName(process: ProgramProcess, given: string, options: unknown): string | undefined {
  const name = given.toLowerCase().replace(/\.$/, "");
  const { family = options, hints = 0 } = (options ?? {}) as LookupOptions;
  const wantsIpv6 = family === 6 || family === "IPv6";
  if (/(^|\.)localhost$/.test(name)) return wantsIpv6 ? "::1" : "127.0.0.1";
  const records = process.run.cluster.dns;
  const ip = (records.get(name) ?? records.get(`${name}.test`))?.[0];
  if (ip === undefined && name.includes(".") && !/\.(test|invalid)$/.test(name))
    throw process.escape(`dns.lookup of ${given} leaves the simulation: no host has this name`);
  if (ip === undefined || !wantsIpv6) return ip;
  return hints & dns.V4MAPPED ? MAPPED_PREFIX + ip : undefined;
}

function notFound(hostname: string): Error {
  const fields = { errno: errnoOf("EAI_NONAME"), code: "ENOTFOUND", syscall: "getaddrinfo" };
  return Object.assign(new Error(`getaddrinfo ENOTFOUND ${hostname}`), fields, { hostname });
}
