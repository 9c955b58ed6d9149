/** Tests requests that concern the sockets of all servers, in particular during a shutdown. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";

import { createAdapter } from "../../../mesh/adapters/socket_io.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { eventually } from "../../support/eventually.ts";

/** Starts a server with one client, which is in the room "room" of `namespace`. */
async function startServer(namespace: string, peers: string[] = []) {
  const mesh = await Mesh.open({ peers });
  await mesh.joined();
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const errors: string[] = [];
  const adapter = createAdapter(mesh, { onError: ({ message }) => errors.push(message) });
  const io = new Server(http, { adapter });
  const nsp = io.of(namespace).on("ping", (ack: (text: string) => void) => ack("pong"));
  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}${namespace}`;
  const client = connect(url, { transports: ["websocket"], reconnection: false });
  onTestFinished(async () => {
    client.close();
    await io.close();
    await mesh.close();
  });
  await eventually(() => nsp.sockets.size > 0);
  const socket = nsp.sockets.values().next().value!;
  await socket.join("room");
  return { mesh, io, nsp, socket, errors };
}

async function startPair(namespace = "/") {
  const staying = await startServer(namespace);
  const closing = await startServer(namespace, [staying.mesh.status().address]);
  await eventually(async () => (await closing.nsp.fetchSockets()).length === 2);
  const ids = async () => (await closing.nsp.in("room").fetchSockets()).map(({ id }) => id);
  return { staying, closing, ids };
}

test("allSockets() returns the IDs of all servers", async () => {
  const { staying, closing } = await startPair();
  await closing.socket.join("local");
  expect(await closing.nsp.allSockets()).toEqual(new Set([staying.socket.id, closing.socket.id]));
  expect(await closing.nsp.in("local").allSockets()).toEqual(new Set([closing.socket.id]));
});

test.each(["/", "/chat"])(
  "a disconnect handler of %s gets answers during io.close()",
  async (name) => {
    const { staying, closing, ids } = await startPair(name);
    let answers: Promise<unknown> | undefined;
    closing.socket.on("disconnect", () => {
      answers = Promise.all([ids(), closing.nsp.serverSideEmitWithAck("ping")]);
    });
    await closing.io.close();
    await closing.mesh.close();
    expect(await answers).toEqual([[staying.socket.id], ["pong"]]);
    expect([closing.errors, staying.errors]).toEqual([[], []]);
  },
);

test("io.close() waits for a handler that makes one request after another", async () => {
  const { staying, closing, ids } = await startPair();
  const answers: string[] = [];
  closing.socket.on("disconnect", async () => {
    for (let i = 0; i < 3; i++) answers.push(...(await ids()));
  });
  await closing.io.close();
  await closing.mesh.close();
  expect([answers, closing.errors]).toEqual([Array(3).fill(staying.socket.id), []]);
});

test("a handler that is slower than io.close() gets answers until the mesh is closed", async () => {
  const { staying, closing, ids } = await startPair();
  await closing.io.close();
  expect(await ids()).toEqual([staying.socket.id]);
  expect(await closing.nsp.serverSideEmitWithAck("ping")).toEqual(["pong"]);
  expect([closing.errors, staying.errors]).toEqual([[], []]);
  await closing.mesh.close();
  expect(await ids()).toEqual([]);
  expect(closing.errors).toEqual([expect.stringMatching(/may lack .*: the mesh is closed/)]);
});

test("fetchSockets() does not reject in a disconnect handler if the mesh closes first", async () => {
  const { closing, ids } = await startPair();
  const answer = new Promise((resolve) => closing.socket.on("disconnect", () => resolve(ids())));
  await closing.mesh.close();
  await closing.io.close();
  expect(await answer).toEqual([]);
});
