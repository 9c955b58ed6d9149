/**
 * A Socket.IO server for a simulated host. It takes commands over HTTP, and prints each broadcast that
 * it sends or receives.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { Server } from "socket.io";
import { Adapter } from "socket.io-adapter";
import { createAdapter } from "../../../mesh/adapters/socket_io.ts";
import { Mesh } from "../../../mesh/mod.ts";

const [delayAfterJoinMs, ...seeds] = process.argv.slice(2);
const peers = seeds.map((host) => `${host}:7946`);
const mesh = await Mesh.open({ id: hostname(), bind: "0.0.0.0:7946", peers, insecure: true });
await mesh.joined();
await sleep(Number(delayAfterJoinMs));

const sender = `${hostname()}-${randomUUID().slice(0, 8)}`;
let count = 0;
let timer: NodeJS.Timeout | undefined;

function broadcast(padding = ""): void {
  const id = `${sender}#${++count}`;
  console.log(`sent ${id}`);
  io.emit("news", id, padding);
}

const COMMANDS: Record<string, (argument: string) => unknown> = {
  broadcast: () => broadcast(),
  every(intervalMs) {
    clearInterval(timer);
    if (intervalMs !== "0") timer = setInterval(broadcast, Number(intervalMs));
  },
  flood: () => Array.from({ length: 9 }, () => broadcast("x".repeat(4_000_000))),
  upload: () => Array.from({ length: 40 }, () => io.to("room").emit("other", "x".repeat(900_000))),
  oversized: () => io.emit("other", "x".repeat(5_000_000)),
  volatile: () => io.volatile.emit("other"),
  fetchSockets: () => void io.fetchSockets().catch(() => {}),
  disconnectSockets: () => io.disconnectSockets(),
  socketsLeave: () => io.socketsLeave("room"),
  closeMesh: () => mesh.close(),
};

const http = createServer((request, response) => {
  const [, command, argument = ""] = request.url!.split("/");
  COMMANDS[command!]!(argument);
  response.end();
});
const adapter = createAdapter(mesh, { onError: ({ message }) => console.log(`error ${message}`) });
// The long timeout leaves the adapter as the only one that closes connections.
const io = new Server(http, { adapter, pingTimeout: 3_600_000 });
io.of("/other");
http.listen(80, () => console.log("listening"));

// oxlint-disable-next-line typescript/unbound-method
const deliver = Adapter.prototype.broadcast;
Adapter.prototype.broadcast = function (packet: { data: string[] }, options) {
  if (packet.data[0] === "news") console.log(`received ${packet.data[1]}`);
  deliver.call(this, packet, options);
};

process.on("SIGTERM", () => {
  clearInterval(timer);
  void io.close();
  void mesh.close().then(() => process.exit());
});
