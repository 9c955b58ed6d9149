/**
 * Expands an address that contains a host name into one address per DNS record, for any medium.
 *
 * @module
 */
import { isIP } from "node:net";
import { InvalidValueError } from "../../../lib/errors.ts";

/** An address as parsed by a medium. */
export interface AddressLocation {
  /** The host name or IP address, without brackets. */
  readonly host: string;
  /** Returns the canonical address that reaches the host at exactly this IP address. */
  addressAt(ip: string): string;
  /** Returns the reason why the medium can never reach `ip`, if there is one. */
  unreachableReason?(ip: string): string | undefined;
}

/** One A or AAAA record of an address. */
export interface AddressRecord {
  /** The address to connect to. */
  readonly address: string;
  /** The IP address in the record. */
  readonly ip: string;
}

/**
 * Returns the records that the medium can reach. An IP address needs no lookup.
 *
 * @throws InvalidValueError if it can reach none of them.
 * @throws Error with a system code such as `ENOTFOUND` if the lookup fails.
 */
export async function resolveRecords(
  location: AddressLocation,
  lookup: (host: string) => Promise<readonly string[]>,
): Promise<AddressRecord[]> {
  const { host } = location;
  return reachableRecords(location, isIP(host) === 0 ? await lookup(host) : [host]);
}

/** Checks a location without a lookup. @throws InvalidValueError if it can never be reached. */
export function checkLocation(location: AddressLocation): void {
  if (isIP(location.host) !== 0) reachableRecords(location, [location.host]);
}

function reachableRecords(location: AddressLocation, ips: readonly string[]): AddressRecord[] {
  const reasons = ips.map((ip) => location.unreachableReason?.(ip));
  const reachable = new Set(ips.filter((_, i) => reasons[i] === undefined));
  if (reachable.size === 0)
    throw new InvalidValueError(`cannot reach ${location.host}: ${reasons[0]}`);
  return [...reachable].map((ip) => ({ ip, address: location.addressAt(ip) }));
}
