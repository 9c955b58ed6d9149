/**
 * Sends gossip requests, verifies the responses and reports failures.
 *
 * @module
 */
import { once } from "node:events";
import { Agent as HttpAgent, type IncomingMessage, request as requestHttp } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import { isIP, type LookupFunction } from "node:net";
import { checkServerIdentity, connect as connectTls, type PeerCertificate } from "node:tls";
import { callbackify } from "node:util";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { NODE_PLATFORM, type Platform } from "../../../lib/platform/platform.ts";
import type { Rejection } from "../datagrams/rejection.ts";
import type { ClusterKey } from "../datagrams/seal.ts";
import { REFUSAL_HEADER, rejectionFor } from "./admission.ts";
import { ADDRESS_HEADER, pack, readBody, unpack } from "./body.ts";
import { connectHostOf, tryUrlOf } from "./gossip_url.ts";
import { coversBody, gossipHeaders, isAuthentic, SIGNATURE_HEADER } from "./signature.ts";

/** Normal request timeout. It is short so that a broken connection is replaced quickly. */
const REQUEST_TIMEOUT_MS = 1000;

/**
 * Timeout if the previous request to the address was slow. A handshake reply travels only in the
 * response, so the normal timeout would lock out a distant or overloaded peer.
 */
const SLOW_REQUEST_TIMEOUT_MS = 4000;

/** Maximum number of addresses remembered as slow. */
const SLOW_ADDRESSES_MAX = 1024;

/** Likely causes of connection errors, by error code. */
const CAUSES: Readonly<Record<string, string>> = {
  ABORT_ERR: "no response; the peer may be down, overloaded or behind a firewall",
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset; the peer may have stopped",
  EPROTO: "TLS handshake failed; the peer may not use HTTPS",
};

/** Matches the error codes of Node's TLS layer and of OpenSSL's certificate checks. */
const TLS_ERROR_CODE = /^EPROTO$|^ERR_(?:SSL|TLS)_|CERT|^UNABLE_TO_|^INVALID_(?:CA|PURPOSE)$/;

export interface GossipClientOptions {
  /** Advertised URL of this node. */
  readonly address: string;
  /** CA certificates to trust instead of the defaults. */
  readonly ca?: string | undefined;
  /** Resolves host names. @default the real operating system */
  readonly platform?: Platform | undefined;
  readonly keys: () => readonly ClusterKey[];
  readonly onRejected: (rejection: Rejection) => void;
}

/** Outcome of a request. `foreign` means that the server does not speak this node's protocol. */
type PostResult =
  | { readonly kind: "reply"; readonly from: string; readonly datagrams: readonly Uint8Array[] }
  | { readonly kind: "failed" | "foreign"; readonly cause: Omit<Rejection, "address"> };

export class GossipClient {
  readonly #options: GossipClientOptions;
  readonly #agents: { readonly http: HttpAgent; readonly https: HttpsAgent };
  readonly #serviceNames = new Set<string>();
  readonly #slowAddresses = new Set<string>();
  #isClosed = false;

  constructor(options: GossipClientOptions) {
    this.#options = options;
    this.#agents = {
      http: new HttpAgent({ keepAlive: true }),
      https: new HttpsAgent({
        keepAlive: true,
        ca: options.ca,
        checkServerIdentity: (host, certificate) => this.#checkIdentity(host, certificate),
      }),
    };
  }

  /** Advertised URL of this node. */
  get address(): string {
    return this.#options.address;
  }

  /**
   * Accepts a certificate for `name` from peers that advertise an IP address. Replicas share their
   * service's certificate, which cannot list addresses that change with every deployment.
   */
  addServiceName(name: string): void {
    this.#serviceNames.add(name);
  }

  /** Sends datagrams in one request. Never rejects. */
  async post(address: string, datagrams: readonly Uint8Array[]): Promise<PostResult> {
    const startMs = monotonicNowMs();
    const result = await this.#request(address, pack(datagrams))
      .then((response) => this.#read(response))
      .catch((error: NodeJS.ErrnoException) => this.#explain(address, error));
    this.#recordDuration(address, monotonicNowMs() - startMs);
    if (result.kind !== "reply") this.#options.onRejected({ address, ...result.cause });
    return result;
  }

  /** Aborts all requests. */
  close(): void {
    this.#isClosed = true;
    this.#agents.http.destroy();
    this.#agents.https.destroy();
  }

  /**
   * Finds the cause of a failed request. An HTTPS server resets a plain request just like a peer that
   * is stopping, but it has refused this node, which must then not start an empty mesh.
   */
  async #explain(address: string, error: NodeJS.ErrnoException): Promise<PostResult> {
    const mayNeedTls = error.code === "ECONNRESET" && address.startsWith("http:");
    if (!mayNeedTls || !(await this.#acceptsTls(address))) return connectionFailure(error);
    return { kind: "foreign", cause: { reason: "tls", detail: "the peer requires HTTPS" } };
  }

  async #acceptsTls(address: string): Promise<boolean> {
    if (this.#isClosed) return false;
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const socket = connectTls({
      host: connectHostOf(address),
      port: Number(new URL(address).port) || 80,
      lookup: socketLookup(this.#options.platform ?? NODE_PLATFORM, signal),
      // No data is exchanged, so the certificate does not matter.
      rejectUnauthorized: false,
    });
    socket.on("error", () => {});
    const isAccepted = await once(socket, "secureConnect", { signal }).then(
      () => true,
      () => false,
    );
    socket.destroy();
    return isAccepted;
  }

  #recordDuration(address: string, durationMs: number): void {
    if (this.#slowAddresses.size >= SLOW_ADDRESSES_MAX) this.#slowAddresses.clear();
    if (durationMs > REQUEST_TIMEOUT_MS / 2) this.#slowAddresses.add(address);
    else this.#slowAddresses.delete(address);
  }

  async #request(address: string, body: Uint8Array): Promise<IncomingMessage> {
    const url = new URL(address);
    const isSecure = url.protocol === "https:";
    const isSlow = this.#slowAddresses.has(address);
    const signal = AbortSignal.timeout(isSlow ? SLOW_REQUEST_TIMEOUT_MS : REQUEST_TIMEOUT_MS);
    const headers = gossipHeaders(this.#options.keys(), this.address, body);
    const request = (isSecure ? requestHttps : requestHttp)(url, {
      method: "POST",
      hostname: connectHostOf(address),
      lookup: socketLookup(this.#options.platform ?? NODE_PLATFORM, signal),
      agent: isSecure ? this.#agents.https : this.#agents.http,
      headers: { ...headers, host: url.host, "content-length": body.length },
      signal,
    });
    // Prevent an unhandled "error" event if the request fails after the response has started.
    request.on("error", () => {});
    request.end(body);
    // A protocol upgrade ends the request without a response or error event. Pass the abort signal
    // so that this wait cannot hang.
    const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
    return response;
  }

  async #read(response: IncomingMessage): Promise<PostResult> {
    const body = await readBody(response);
    const from = tryUrlOf(response.headers[ADDRESS_HEADER]);
    if (response.statusCode !== 200 || from === undefined || body === undefined)
      return responseFailure(response);
    const keys = this.#options.keys();
    const signature = String(response.headers[SIGNATURE_HEADER]);
    if (
      keys[0]!.isEncrypted &&
      !(isAuthentic(signature, keys, from) && coversBody(signature, body))
    )
      return { kind: "failed", cause: { reason: "key", detail: "invalid response signature" } };
    return { kind: "reply", from, datagrams: unpack(body) ?? [] };
  }

  #checkIdentity(host: string, certificate: PeerCertificate): Error | undefined {
    const names = isIP(host) > 0 ? [...this.#serviceNames] : [];
    if (names.some((name) => checkServerIdentity(name, certificate) === undefined))
      return undefined;
    return checkServerIdentity(host, certificate);
  }
}

/** Adapts the platform's resolver, which does not starve the program's own lookups, to `node:net`. */
function socketLookup(platform: Platform, signal: AbortSignal): LookupFunction {
  return (host, { all }, callback) => {
    callbackify(() => platform.lookup(host, signal))((error, ips) => {
      if (error) return callback(error, []);
      const records = ips.map((address) => ({ address, family: isIP(address) }));
      if (all) callback(null, records);
      else callback(null, records[0]!.address, records[0]!.family);
    });
  };
}

function connectionFailure({ code = "", message }: NodeJS.ErrnoException): PostResult {
  const reason = TLS_ERROR_CODE.test(code) ? "tls" : "http";
  return { kind: "failed", cause: { reason, detail: CAUSES[code] ?? (message || code) } };
}

function responseFailure({ statusCode = 0, headers }: IncomingMessage): PostResult {
  const cause = rejectionFor(String(headers[REFUSAL_HEADER]));
  if (cause !== undefined) return { kind: "failed", cause };
  const status = `status ${statusCode}`;
  // A 5xx status may only mean that the peer is still starting.
  if (statusCode >= 500) return { kind: "failed", cause: { reason: "http", detail: status } };
  // A proxy or middleware denies access, so a node with data may run behind it.
  if (statusCode === 401 || statusCode === 403)
    return { kind: "foreign", cause: { reason: "access", detail: status } };
  const detail = `${status}; the server is not a mesh node, or the path is wrong`;
  return { kind: "foreign", cause: { reason: "http", detail } };
}
