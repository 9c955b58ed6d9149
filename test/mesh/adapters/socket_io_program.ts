/**
 * A Socket.IO server that runs functions on behalf of its parent.
 *
 * @module
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { runInThisContext } from "node:vm";
import { Server } from "socket.io";
import { peerSettings, serve } from "../../../bench/peer.ts";
import { createAdapter } from "../../../mesh/adapters/socket_io.ts";
import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";

/** A function to run in the server. It is sent as source text, so it cannot capture variables. */
export type ServerFunction<T> = (io: Server, context: typeof CONTEXT) => T;

const mesh = await Mesh.open(peerSettings() as MeshOptions);
await mesh.joined();
const errors: string[] = [];
const http = createServer();
const adapter = createAdapter(mesh, {
  requestTimeoutMs: BOUNDED_MS,
  onError: ({ message }) => errors.push(message),
});
const io = new Server(http, { adapter, pingTimeout: BOUNDED_MS });
io.of(/^\/team-/);
io.on("connection", (socket) => {
  socket.data = { server: mesh.id, padding: "x".repeat(150_000) };
  void socket.join(mesh.id);
});
io.on("name", (ack: (id: string) => void) => ack(mesh.id));
await once(http.listen(0, "127.0.0.1"), "listening");

const CONTEXT = { mesh, errors, port: (http.address() as AddressInfo).port, timeoutMs: BOUNDED_MS };

serve(async ({ source }: { source: string }) => ({
  result: await (runInThisContext(source) as ServerFunction<unknown>)(io, CONTEXT),
}));
