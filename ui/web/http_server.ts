/**
 * Shared HTTP server for the web UIs, with Host and origin checks, security headers, readable
 * listen errors and immediate shutdown.
 *
 * @module
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { HOST_NOT_ALLOWED, HostCheck } from "../../lib/platform/host_check.ts";
import { listenExitCode, UserError } from "../../lib/platform/user_error.ts";
import { isCrossSite } from "../../lib/platform/cross_site.ts";

export interface ListenOptions {
  readonly port: number;
  /** Address to bind. */
  readonly host: string;
  /** Further names to accept in the Host header; see {@linkcode HostCheck}. */
  readonly allowedHosts?: readonly string[] | undefined;
}

export interface PageServer {
  readonly url: string;
  /** Stops the server and closes all open connections immediately. */
  close(): Promise<void>;
}

/** Handles one request. If the promise rejects, the connection is destroyed. */
export type RequestHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/**
 * Starts an HTTP server that passes each request to `handler`.
 *
 * @throws UserError if the address cannot be bound.
 */
export async function servePages(
  handler: RequestHandler,
  { port, host, allowedHosts }: ListenOptions,
): Promise<PageServer> {
  const hostCheck = new HostCheck(host, allowedHosts);
  const server = createServer((request, response) => {
    for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
    const refusal = refusalOf(request, hostCheck);
    if (refusal === undefined) handler(request, response).catch(() => response.destroy());
    else response.writeHead(403, { "Content-Type": "text/plain" }).end(`${refusal}\n`);
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", ({ code, message }: NodeJS.ErrnoException) => {
      const reason = REASONS[code ?? ""] ?? message;
      reject(
        new UserError(`cannot listen on ${host} port ${port}: ${reason}`, listenExitCode(code)),
      );
    });
    server.listen(port, host, resolve);
  });
  const { port: bound } = server.address() as AddressInfo;
  // Some browsers refuse to open 0.0.0.0.
  const name = host === "0.0.0.0" ? "127.0.0.1" : host;
  return {
    url: `http://${name.includes(":") ? `[${name}]` : name}:${bound}/`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function refusalOf({ method, headers }: IncomingMessage, hostCheck: HostCheck): string | undefined {
  if (!hostCheck.allows(headers.host)) return HOST_NOT_ALLOWED;
  // Other sites may link to a page.
  if (method === "GET" || method === "HEAD" || !isCrossSite(headers)) return undefined;
  return "cross-site commands are not allowed; a proxy must pass the Host header on unchanged";
}

const HEADERS = {
  "X-Content-Type-Options": "nosniff",
  "X-Frame-Options": "DENY",
  // With "no-referrer", a browser may also hide the origin of the page's own commands.
  "Referrer-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Cache-Control": "no-cache",
};

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "address already in use; choose another port with --bind",
  EACCES: "permission denied; choose another port with --bind",
  EADDRNOTAVAIL: "address not available on this machine; choose another host with --bind",
  ENOTFOUND: "host not found",
};
