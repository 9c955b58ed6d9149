/**
 * Tests which clients an upload disconnects, with real servers and clients. Each upload is sent in one
 * turn of the event loop, so it exceeds the queue on a machine of any speed.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";

import { createAdapter } from "../../../mesh/adapters/socket_io.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { byTier, LONG } from "../../support/runs.ts";

const MIB = 1024 * 1024;
const PIECE = "x".repeat(900_000);

/** An upload blocks the event loop, which must not end a connection on a busy machine. */
const HOUR_MS = 3_600_000;

async function startServer(id: string, seed?: { mesh: Mesh }) {
  const peers = seed ? [seed.mesh.status().address] : [];
  const mesh = await Mesh.open({ id, peers, peerTimeoutMs: HOUR_MS });
  await mesh.joined();
  const errors = new Set<string>();
  const adapter = createAdapter(mesh, { onError: ({ message }) => errors.add(message) });
  const http = createServer().listen(0, "127.0.0.1");
  const io = new Server(http, { adapter, pingTimeout: HOUR_MS });
  onTestFinished(() => io.close().then(() => mesh.close()));
  await once(http, "listening");

  /** Connects a client that records and acknowledges the number in each "news" event. */
  async function addClient(rooms: string[], nsp = "/") {
    io.of(nsp).once("connection", (socket) => void socket.join(rooms));
    const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}${nsp}`;
    const socket = connect(url, { transports: ["websocket"], forceNew: true, reconnection: false });
    onTestFinished(() => void socket.close());
    const received: number[] = [];
    socket.on("news", (n: number, _padding: unknown, ack?: (n: number) => void) => {
      received.push(n);
      ack?.(n);
    });
    await new Promise<void>((resolve) => socket.once("connect", resolve));
    return { socket, received };
  }
  return { mesh, io, errors, addClient };
}

type Client = Awaited<ReturnType<Awaited<ReturnType<typeof startServer>>["addClient"]>>;

function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}

async function expectComplete({ socket, received }: Client, count: number): Promise<void> {
  await eventually(() => received.length >= count || socket.disconnected);
  expect([socket.connected, received]).toEqual([true, range(count)]);
}

async function expectClosedBeforeGap({ socket, received }: Client): Promise<void> {
  await eventually(() => socket.disconnected);
  expect(received).toEqual(range(received.length));
}

/**
 * Makes one peer fall behind, by queueing other messages for it alone. Small broadcasts go between
 * them, because a server gives up on a sender from which no Socket.IO message arrives for five
 * seconds, and a busy machine needs longer than that to drain the queue.
 */
function congest({ mesh, io }: { mesh: Mesh; io: Server }, id: string): void {
  for (let i = 0; i < 24; i++) {
    io.volatile.emit("progress");
    mesh.send(id, "other", new Uint8Array(MIB));
  }
}

for (const [rows, tier] of byTier(
  [{ count: 60, sizeBytes: 900_000 }],
  [
    { count: 600, sizeBytes: 900_000 },
    { count: 80_000, sizeBytes: 100 },
  ],
))
  test.each(rows)(
    "an upload of $count pieces of $sizeBytes bytes disconnects only its recipients",
    tier,
    async ({ count, sizeBytes }) => {
      const a = await startServer("a");
      const b = await startServer("b", a);
      const recipient = await b.addClient(["files"]);
      const others = [
        await b.addClient(["chat"]),
        await b.addClient(["chat", "files", "muted"]),
        await b.addClient(["files"], "/other"),
      ];
      const files = a.io.to("files").except("muted");
      for (const n of range(20)) {
        for (const i of range(count / 20))
          files.emit("news", (n * count) / 20 + i, PIECE.slice(0, sizeBytes));
        a.io.to("chat").emit("news", n, PIECE.slice(0, 20_000));
        a.io.of("/other").emit("news", n);
      }
      files.emit("news", count);
      for (const client of others) await expectComplete(client, 20);
      await expectClosedBeforeGap(recipient);
      expect([...a.errors, ...b.errors]).toEqual([
        "cannot send a Socket.IO message to b (queue-full)",
        "closed 1 Socket.IO connection: the link from a is congested",
      ]);
    },
  );

test("a slow server costs the clients of another one no piece and no acknowledgment", async () => {
  const a = await startServer("a");
  const slow = await startServer("slow", a);
  const fast = await startServer("fast", a);
  const bystander = await slow.addClient([]);
  const recipient = await fast.addClient(["files"]);
  congest(a, "slow");
  const files = a.io.to("files").timeout(BOUNDED_MS);
  const acks = await Promise.all(range(10).map((n) => files.emitWithAck("news", n, PIECE)));
  expect(acks.flat()).toEqual(range(10));
  await expectComplete(recipient, 10);
  await expectComplete(bystander, 0);
});

test("dropped volatile broadcasts, server-side events and oversized messages disconnect no one", async () => {
  const a = await startServer("a");
  const b = await startServer("b", a);
  const client = await b.addClient([]);
  b.io.on("name", (ack: (id: string) => void) => ack("b"));
  congest(a, "b");
  for (let i = 0; i < 10; i++) {
    a.io.volatile.emit("frame", PIECE);
    a.io.serverSideEmit("piece", PIECE);
  }
  a.io.emit("oversized", PIECE.repeat(5));
  a.io.emit("news", 0, PIECE);
  expect(await a.io.serverSideEmitWithAck("name")).toEqual(["b"]);
  await expectComplete(client, 1);
  expect([...b.errors]).toEqual([
    "missed the server-side event 'piece': the link from a is congested",
  ]);
});

test("an upload in replies leaves room for broadcasts and other replies", LONG, async () => {
  const a = await startServer("a");
  const b = await startServer("b", a);
  const client = await b.addClient([]);
  const acks: ((piece: string) => void)[] = [];
  a.io.on("piece", (ack) => acks.push(ack));
  a.io.on("last", (ack: (piece: string) => void) => {
    for (const each of [...acks, ack]) each(PIECE);
    a.io.emit("news", 0, PIECE);
  });
  for (let i = 0; i < 60; i++) b.io.serverSideEmit("piece", () => {});
  expect(await b.io.serverSideEmitWithAck("last")).toHaveLength(1);
  await expectComplete(client, 1);
});

test("a broadcast that waits too long behind other messages counts as lost", LONG, async () => {
  const a = await startServer("a");
  const b = await startServer("b", a);
  const client = await b.addClient([]);
  // The queue takes at least 12 seconds to drain, on a machine of any speed.
  const blocker = new Int32Array(new SharedArrayBuffer(4));
  b.mesh.subscribe("other", () => void Atomics.wait(blocker, 0, 0, 500));
  for (let i = 0; i < 24; i++) a.mesh.send("b", "other", new Uint8Array(MIB));
  a.io.emit("news", 0);
  await eventually(() => client.socket.disconnected || client.received.length > 0);
  expect(client.received).toEqual([]);
  expect([...b.errors]).toEqual([
    "closed 1 Socket.IO connection: messages from a may have been lost",
  ]);
});

test(
  "a server that shuts down during uploads first reports what it has dropped",
  LONG,
  async () => {
    const a = await startServer("a");
    const b = await startServer("b", a);
    const recipients = [await b.addClient(["first"]), await b.addClient(["second"])];
    const bystander = await b.addClient([]);
    congest(a, "b");
    for (const room of ["first", "second"])
      for (const n of range(10)) a.io.to(room).emit("news", n, PIECE);
    await a.io.sockets.adapter.close();
    await a.mesh.close();
    for (const client of recipients) await expectClosedBeforeGap(client);
    b.io.emit("news", 0);
    await expectComplete(bystander, 1);
  },
);
