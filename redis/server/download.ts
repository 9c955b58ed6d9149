/**
 * Downloads a small file, through a proxy if one is configured. `fetch` cannot be used, because its
 * proxy settings apply to the whole process.
 *
 * @module
 */
import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import type { Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { connect } from "node:tls";
import { urlToHttpOptions } from "node:url";

import { formatDuration } from "../../lib/format.ts";
import { withServerName } from "../tls.ts";
import { stallTimeoutMs } from "./tool.ts";

/** GitHub redirects once, and a mirror in front of it may add a few more. */
const REDIRECTS_MAX = 5;
/** The file is held in memory. This limit is several times the size of a source release. */
const BYTES_MAX = 32_000_000;

/**
 * Returns the content at `url`. `onProgress` receives the number of bytes received so far.
 *
 * @throws Error if the download fails or stalls. The message contains no password.
 */
export async function download(
  url: URL,
  env: NodeJS.ProcessEnv,
  onProgress: (bytes: number) => void,
): Promise<Buffer> {
  const stallMs = stallTimeoutMs(env);
  const controller = new AbortController();
  const stall = setTimeout(() => controller.abort(), stallMs);
  let proxy: URL | undefined;
  try {
    for (let target = url, redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
      proxy = proxyFor(target, env);
      const response = await get(target, proxy, controller.signal);
      const { statusCode = 0, headers } = response;
      if (statusCode !== 200) {
        response.destroy();
        if (statusCode >= 400 || !headers.location) throw new Error(`HTTP status ${statusCode}`);
        target = new URL(headers.location, target);
        continue;
      }
      const chunks: Buffer[] = [];
      let bytes = 0;
      for await (const chunk of response as AsyncIterable<Buffer>) {
        stall.refresh();
        chunks.push(chunk);
        onProgress((bytes += chunk.length));
        if (bytes > BYTES_MAX) throw new Error("the file is too large");
      }
      return Buffer.concat(chunks);
    }
    throw new Error("too many redirects");
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    let reason = code === "ECONNRESET" ? "the connection closed early" : message.trim() || code;
    if (controller.signal.aborted) reason = `no progress for ${formatDuration(stallMs)}`;
    const route = proxy === undefined ? "" : ` through the proxy ${proxy.host}`;
    throw new Error(`cannot download ${url.origin}${url.pathname}${route}: ${reason}`, {
      cause: error,
    });
  } finally {
    clearTimeout(stall);
  }
}

/** Parses the setting called `name`. The error omits the value, which may contain a password. */
export function parseHttpUrl(name: string, value: string): URL {
  if (/%(?![\da-f]{2})/i.test(value)) throw new Error(`${name} must encode "%" as "%25"`);
  if (/^https?:\/\//i.test(value) && URL.canParse(value)) return new URL(value);
  throw new Error(`${name} must be an http:// or https:// URL`);
}

/** Applies HTTPS_PROXY, HTTP_PROXY and NO_PROXY. As in curl, the lowercase names take precedence. */
function proxyFor(url: URL, env: NodeJS.ProcessEnv): URL | undefined {
  const read = (name: string): string => env[name.toLowerCase()] || env[name] || "";
  const [name, defaultPort] = url.protocol === "https:" ? ["HTTPS_PROXY", 443] : ["HTTP_PROXY", 80];
  const hosts = [
    `.${urlToHttpOptions(url).hostname}`,
    `.${url.hostname}:${url.port || defaultPort}`,
  ];
  const isExempt = read("NO_PROXY")
    .toLowerCase()
    .split(/[\s,]+/)
    .some(
      (rule) => rule === "*" || hosts.some((host) => host.endsWith(rule.replace(/^\*?\.?/, "."))),
    );
  const value = read(name);
  if (value === "" || isExempt) return undefined;
  return parseHttpUrl(name, value.includes("://") ? value : `http://${value}`);
}

async function get(
  url: URL,
  proxy: URL | undefined,
  signal: AbortSignal,
): Promise<http.IncomingMessage> {
  const target = { ...urlToHttpOptions(url), headers: { host: url.host }, signal };
  if (proxy === undefined) return (await send({ ...target, agent: false }))[0];

  const { auth, ...address } = urlToHttpOptions(proxy);
  const login = auth && { "proxy-authorization": `Basic ${Buffer.from(auth).toString("base64")}` };
  // Node would otherwise check a TLS proxy's certificate against the Host header.
  const tls = withServerName({}, address.hostname!);
  const toProxy = { ...address, servername: tls.servername ?? "", signal, agent: false };
  if (url.protocol === "http:") {
    const path = url.origin + target.path;
    return (
      await send({ ...target, port: null, ...toProxy, path, headers: { host: url.host, ...login } })
    )[0];
  }
  const path = `${url.hostname}:${url.port || 443}`;
  const headers = { host: path, ...login };
  const [{ statusCode }, socket] = await send({ ...toProxy, method: "CONNECT", path, headers });
  if (statusCode !== 200) {
    socket?.destroy();
    throw new Error(`HTTP status ${statusCode}`);
  }
  const host = target.hostname!;
  const tunnel = addAbortSignal(signal, connect(withServerName({ socket, host }, host)));
  // Node refuses to send a request on a socket with unread data, such as a fast server's handshake.
  await once(tunnel, "secureConnect");
  return (await send({ ...target, createConnection: () => tunnel }))[0];
}

/** Sends a request and returns the response, along with the tunnel if the method is CONNECT. */
async function send(options: https.RequestOptions): Promise<[http.IncomingMessage, Socket?]> {
  const request = (options.protocol === "https:" ? https : http).request(options);
  // Errors that follow the headers are also reported by the response stream.
  request.on("error", () => {}).end();
  const event = options.method === "CONNECT" ? "connect" : "response";
  return (await once(request, event)) as [http.IncomingMessage, Socket?];
}
