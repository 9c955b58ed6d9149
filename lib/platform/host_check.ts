/**
 * The Host header check that protects every HTTP server against DNS rebinding. In that attack, a
 * web page points its own domain at a private server, so its requests carry that domain as `Host`.
 *
 * @module
 */
import { isIP, isIPv4 } from "node:net";

/** Error message for a request that fails the check. */
export const HOST_NOT_ALLOWED =
  "host not allowed: add it to --allowed-hosts or HEARSAY_ALLOWED_HOSTS (library: allowedHosts)";

/** Names that cannot be registered in public DNS, such as Compose and Kubernetes services. */
const PRIVATE_NAME = /^[^.]+$|\.(svc|local|internal)$/;

const HOST_HEADER = /^(?:\[([\da-f:.]+)\]|([\w.-]+?)\.?)(?::\d+)?$/;

export class HostCheck {
  readonly #patterns: readonly string[];
  readonly #allowsPrivateNames: boolean;

  /**
   * @param ownHost Name or address on which the server listens.
   * @param allowedHosts Further names. `.example.com` includes subdomains, and `*` allows any name.
   */
  constructor(ownHost: string, allowedHosts: readonly string[] = []) {
    const patterns = [".localhost", ownHost, ...allowedHosts];
    this.#patterns = patterns.map((pattern) => nameOf(pattern) ?? pattern);
    // A neighbor on the LAN can forge private names with mDNS or LLMNR. That matters for a loopback
    // server, which the neighbor cannot reach directly.
    this.#allowsPrivateNames = !isLoopback(ownHost);
  }

  /** Checks a Host header. Browsers always send one, so a request without it is allowed. */
  allows(header: string | undefined): boolean {
    if (header === undefined) return true;
    const name = nameOf(header);
    if (name === undefined) return false;
    if (isIP(name) > 0 || (this.#allowsPrivateNames && PRIVATE_NAME.test(name))) return true;
    return this.#patterns.some((pattern) => matches(pattern, name));
  }
}

/** Returns whether a host name or IP address refers to the loopback interface. */
export function isLoopback(host: string): boolean {
  const unmapped = host.replace(/^::ffff:/, "");
  if (isIPv4(unmapped)) return unmapped.startsWith("127.");
  return ["localhost", "::1", "[::1]"].includes(host);
}

/** Returns the lowercase name in `host[:port]`, or `undefined` if it is malformed. */
function nameOf(host: string): string | undefined {
  const [, ipv6, name] = HOST_HEADER.exec(host.toLowerCase()) ?? [];
  return ipv6 ?? name;
}

function matches(pattern: string, name: string): boolean {
  if (pattern.startsWith(".")) return `.${name}`.endsWith(pattern);
  return pattern === "*" || pattern === name;
}
