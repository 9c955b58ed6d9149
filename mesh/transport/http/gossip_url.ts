/**
 * Addresses of HTTP peers. A URL fragment pins a name to one of its IP addresses, as in
 * `https://scores:8081/gossip#10.0.0.5`, which keeps the name for the Host header and TLS.
 *
 * @module
 */
import { InvalidValueError } from "../../../lib/errors.ts";

/** Maximum address length. Kept small because every membership update includes addresses. */
const ADDRESS_LENGTH_MAX = 256;

/**
 * Normalizes a peer's address, which is `host:port` or an HTTP(S) URL, to the URL that the transport
 * posts to. Use it to compare addresses.
 *
 * @param base Supplies the scheme and path if the address omits them.
 * @throws InvalidValueError if the address is malformed or too long.
 */
export function urlOf(address: string, base = "http://localhost/gossip"): string {
  const { protocol, pathname } = new URL(base);
  const text = /^https?:\/\//.test(address) ? address : `${protocol}//${address}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.pathname === "/") url.pathname = pathname;
  // Limit the result rather than the input, because normalization can lengthen an address.
  if (url === undefined || url.href.length > ADDRESS_LENGTH_MAX)
    throw new InvalidValueError(
      `address must be host:port or an HTTP URL, got ${JSON.stringify(address.slice(0, ADDRESS_LENGTH_MAX))}`,
    );
  return url.href;
}

/** Normalizes an address from a header. Returns `undefined` if it is missing or malformed. */
export function tryUrlOf(header: unknown): string | undefined {
  try {
    return typeof header === "string" ? urlOf(header) : undefined;
  } catch {
    return undefined;
  }
}

/** Replaces the host name in `url` with an IP address. */
export function withIp(url: string, ip: string): string {
  const result = new URL(url);
  result.hostname = ip.includes(":") ? `[${ip}]` : ip;
  return result.href;
}

/**
 * Returns the name or IP address at which the transport connects to a peer's URL, without brackets.
 * A seed that resolves to several addresses has the chosen one in the URL's fragment.
 */
export function connectHostOf(url: string): string {
  const { hash, hostname } = new URL(url);
  return hash.slice(1) || hostname.replace(/^\[|\]$/g, "");
}
