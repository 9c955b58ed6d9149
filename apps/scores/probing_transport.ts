/**
 * An HTTP transport that recognizes seeds at which no mesh node runs, so that a cold start need not
 * wait for them.
 *
 * @module
 */
import { once } from "node:events";
import { type IncomingMessage, request as requestHttp } from "node:http";
import { request as requestHttps } from "node:https";
import { connect, isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { NODE_PLATFORM } from "../../lib/platform/platform.ts";
import { isOwnIp, wildcardAliases } from "../../lib/platform/reachable_host.ts";
import {
  connectHostOf,
  HttpTransport,
  type HttpTransportOptions,
  urlOf,
} from "../../mesh/transport/http/http_transport.ts";
import { MEMBER_HEADER } from "./json_peer.ts";

/** Limits how long a probe holds a socket. A probe that times out proves nothing. */
const PROBE_TIMEOUT_MS = 5000;

/** Pause before asking a seed again whether it is a JSON peer, which may start after this node. */
const PROBE_INTERVAL_MS = 2000;

/** The errors of a connection to `::1` on a machine on which IPv6 is turned off. */
const NO_IPV6_CODES: ReadonlySet<string> = new Set(["EADDRNOTAVAIL", "EAFNOSUPPORT"]);

export interface ProbingHttpTransportOptions extends HttpTransportOptions {
  /** Whether a seed may be a JSON peer. */
  readonly allowsJsonPeers: boolean;
}

export class ProbingHttpTransport extends HttpTransport {
  #mayFindJsonPeers: boolean;

  constructor({ allowsJsonPeers, ...options }: ProbingHttpTransportOptions) {
    super(options);
    this.#mayFindJsonPeers = allowsJsonPeers;
  }

  /**
   * Returns false only if every record of `address` has shown that it is not a mesh node. A timeout
   * or a name that does not resolve shows nothing. The result may take until {@linkcode stopProbing}.
   */
  async isListening(address: string): Promise<boolean> {
    const url = new URL(urlOf(address, this.address));
    const host = connectHostOf(url.href);
    const ips = isIP(host) > 0 ? [host] : await NODE_PLATFORM.lookup(host).catch(() => []);
    const hasNoNode = async (ip: string): Promise<boolean> =>
      (await isUnusedLocalPort(url, ip)) || (await this.#isJsonPeer(url, ip));
    return ips.length === 0 || (await Promise.all(ips.map(hasNoNode))).includes(false);
  }

  /** Stops looking for JSON peers. Call it once the node has joined or closed. */
  stopProbing(): void {
    this.#mayFindJsonPeers = false;
  }

  async #isJsonPeer(url: URL, ip: string): Promise<boolean> {
    while (this.#mayFindJsonPeers) {
      const { statusCode = 0, headers } = (await postEmptyState(url, ip)) ?? {};
      if (headers?.[MEMBER_HEADER] !== undefined) return false;
      // A proxy's fallback page has a successful status too, and a node may be behind it.
      const isPage = headers?.["content-type"]?.startsWith("text/html");
      if (statusCode >= 200 && statusCode < 300 && !isPage) return true;
      await sleep(PROBE_INTERVAL_MS, undefined, { ref: false });
    }
    return false;
  }
}

/** Checks only this machine, because a firewall can refuse a connection to a running remote node. */
async function isUnusedLocalPort({ protocol, port }: URL, ip: string): Promise<boolean> {
  if (!isOwnIp(ip)) return false;
  const socket = connect({ host: ip, port: Number(port) || (protocol === "https:" ? 443 : 80) });
  socket.on("error", () => {});
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    return false;
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (code === "ECONNREFUSED") return true;
    // `localhost` often resolves to `::1` even in a container that lacks that address.
    return ip === "::1" && NO_IPV6_CODES.has(code) && !wildcardAliases("::").includes(ip);
  } finally {
    socket.destroy();
  }
}

/** Sends JSON gossip without players. Returns the head of the response, if there is one. */
async function postEmptyState(url: URL, ip: string): Promise<IncomingMessage | undefined> {
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  const request = (url.protocol === "https:" ? requestHttps : requestHttp)(url, {
    method: "POST",
    hostname: ip,
    headers: { host: url.host, "content-type": "application/json" },
    agent: false,
  });
  request.on("error", () => {});
  // A pending probe must not delay the exit of a node that is stopping.
  request.on("socket", (socket) => socket.unref());
  request.end("{}\n");
  try {
    const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
    return response;
  } catch {
    return undefined;
  } finally {
    request.destroy();
  }
}
