/**
 * What servers of pages have in common: they listen or say why not, end at once, and keep other sites out.
 *
 * @module
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { UserError } from "../../../robots/platform/user_error.ts";

export interface PageServer {
  readonly url: string;
  /** Closes at once, open connections included. */
  close(): Promise<void>;
}

/** Answers one request; a connection whose answer fails is closed. */
export type Answer = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/**
 * Serves GET and HEAD.
 *
 * @throws UserError when the port is not to be had.
 */
export async function servePages(answer: Answer, port: number, host: string): Promise<PageServer> {
  const server = createServer((request, response) => {
    for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
    answer(request, response).catch(() => response.destroy());
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", ({ code, message }: NodeJS.ErrnoException) => {
      const why = REASONS[code ?? ""] ?? message;
      reject(new UserError(`cannot serve on ${host} because port ${port} must be free: ${why}`));
    });
    server.listen(port, host, resolve);
  });
  const { port: bound } = server.address() as AddressInfo;
  return {
    url: `http://${host.includes(":") ? `[${host}]` : host}:${bound}/`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

const HEADERS = {
  "X-Content-Type-Options": "nosniff",
  "X-Frame-Options": "DENY",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Cache-Control": "no-cache",
};

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "somebody else uses it; choose another --port",
  EACCES: "it needs more rights; choose another --port",
  EADDRNOTAVAIL: "this machine has no such address; choose another --host",
  ENOTFOUND: "there is no such host",
};
