/**
 * Tracks the connections of a node's HTTP server, so that it can stop without failing a request.
 *
 * A load balancer stops sending new connections to a node, but does not move the open ones. Closing
 * an idle connection is not safe either, because its client may be sending a request at that moment.
 * A draining node therefore keeps serving, and ends each connection with `Connection: close` in its
 * next response, or else when the keep-alive timeout that the client was told has passed.
 *
 * @module
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Server as TlsServer } from "node:tls";
import { pollUntil } from "../../lib/platform/deadline.ts";
import { CONTENT_TYPE } from "../../mesh/transport/http/http_transport.ts";

/** Time limit for clients to leave. Node announces a keep-alive timeout of 5 s and allows 1 s more. */
const CLIENTS_TIMEOUT_MS = 6000;

export class Connections {
  /** All open connections. `closeAllConnections()` would miss those in a TLS handshake. */
  readonly #sockets = new Set<Socket>();
  /** Who uses each established connection. One that a proxy uses for both counts as a client's. */
  readonly #users = new Map<Socket, "unknown" | "peer" | "client">();
  #isDraining = false;

  /** Must be called before the server gets another request listener. */
  constructor(server: Server) {
    server.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
    server.on(server instanceof TlsServer ? "secureConnection" : "connection", (socket: Socket) => {
      this.#users.set(socket, "unknown");
      socket.once("close", () => this.#users.delete(socket));
    });
    server.on("request", (request, response) => this.#onRequest(request, response));
  }

  /** Waits until only peers are connected, or until the time limit has passed. */
  async drainClients(): Promise<void> {
    this.#isDraining = true;
    const hasOnlyPeers = async (): Promise<boolean> =>
      this.#users.values().every((user) => user === "peer");
    await pollUntil(CLIENTS_TIMEOUT_MS, hasOnlyPeers, Boolean);
  }

  destroyAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #onRequest({ socket, headers }: IncomingMessage, response: ServerResponse): void {
    const isClient =
      headers["content-type"] !== CONTENT_TYPE || this.#users.get(socket) === "client";
    this.#users.set(socket, isClient ? "client" : "peer");
    if (isClient && this.#isDraining) response.setHeader("connection", "close");
  }
}
