/** Tests the Socket.IO adapter with real clients on three server processes, one of which is killed. */
import { io as connectTo, type Socket } from "socket.io-client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";

import { Peer } from "../../../bench/peer.ts";
import { eventually } from "../../support/eventually.ts";
import type { ServerFunction } from "./socket_io_program.ts";

interface Client {
  readonly socket: Socket;
  /** The arguments of each "news" event since the last call of `receivedBy`. */
  readonly news: unknown[][];
}

const servers = new Map<string, Peer>();
/** One client per server. It is in the room that has the server's name. */
const clients = new Map<string, Client>();
const sockets: Socket[] = [];

beforeAll(async () => {
  const peers: string[] = [];
  for (const id of ["a", "b", "c"]) {
    servers.set(id, new Peer("../test/mesh/adapters/socket_io_program.ts", { id, peers }));
    peers.push(await on(id, (_io, { mesh }) => mesh.status().address));
    clients.set(id, await connect(id));
  }
});
afterAll(async () => {
  for (const socket of sockets) socket.close();
  await Promise.all([...servers.values()].map((server) => server.end()));
});

async function on<T>(id: string, run: ServerFunction<T>): Promise<Awaited<T>> {
  return (await servers.get(id)!.request<{ result: Awaited<T> }>({ source: String(run) })).result;
}

async function connect(id: string, namespace = "/"): Promise<Client> {
  const url = `http://127.0.0.1:${await on(id, (_io, { port }) => port)}${namespace}`;
  const socket = connectTo(url, { forceNew: true, reconnection: false, transports: ["websocket"] });
  sockets.push(socket);
  const news: unknown[][] = [];
  socket.on("news", (...args: unknown[]) => news.push(args));
  socket.on("poll", (ack: (answer: unknown) => void) => ack({ id, bytes: Buffer.from(id) }));
  await new Promise<void>((resolve, reject) =>
    socket.on("connect", resolve).on("connect_error", reject),
  );
  return { socket, news };
}

/** Runs a function on server a, and returns the news that each client received because of it. */
async function receivedBy(run: ServerFunction<unknown>): Promise<Record<string, unknown[][]>> {
  await on("a", run);
  // Messages arrive in order, so nothing is in flight once every client has answered.
  await on("a", (io, { timeoutMs }) => io.timeout(timeoutMs).emitWithAck("poll"));
  return Object.fromEntries([...clients].map(([id, { news }]) => [id, news.splice(0)]));
}

function testOperations(ids: readonly string[]): void {
  const each = (newsOf: (id: string) => unknown): object =>
    Object.fromEntries(ids.map((id) => [id, newsOf(id)]));

  test("fetchSockets() lists the sockets of all servers, with over 100 KiB each", async () => {
    for (const id of ids) {
      const found = await on(id, async (io) =>
        (await io.fetchSockets()).map(({ data }) => `${data.server} ${data.padding.length}`),
      );
      expect(found.sort()).toEqual(ids.map((server) => `${server} 150000`));
    }
  });

  test("broadcasts respect rooms, except() and local", async () => {
    const received = await receivedBy((io) => {
      io.emit("news", "all");
      io.to("b").emit("news", "only b");
      io.except("b").emit("news", "not b");
      io.local.emit("news", "local");
    });
    expect(received).toEqual({
      ...each(() => [["all"], ["not b"]]),
      a: [["all"], ["not b"], ["local"]],
      b: [["all"], ["only b"]],
    });
  });

  test("remote clients receive the same values as local ones", async () => {
    const received = await receivedBy((io) => {
      const bytes = Uint8Array.of(1, 2, 3, 4);
      const plain = [undefined, new Date(0), { a: undefined }, NaN, new Map(), "\0d1", "\ud800"];
      io.emit("news", ...plain, new URL("http://a/"), () => {}, null);
      io.emit("news", ...plain, Buffer.alloc(1e6, 7), { deep: [bytes.subarray(1), bytes.buffer] });
      io.emit("news", new Uint16Array([1, 2]), { toJSON: () => Buffer.from("x") });
    });
    const asText = (id: string): string => JSON.stringify(received[id]);
    expect(received["a"]).toHaveLength(3);
    expect(ids.filter((id) => asText(id) !== asText("a"))).toEqual([]);
  });

  test("emitWithAck() collects the answers of all clients, one client or local clients", async () => {
    const answers = await on("a", async (io, { timeoutMs }) => {
      const [remote] = await io.in("b").fetchSockets();
      const all = await io.timeout(timeoutMs).emitWithAck("poll");
      const local = await io.local.timeout(timeoutMs).emitWithAck("poll");
      const one = await new Promise((resolve) =>
        remote!
          .timeout(timeoutMs)
          .emit("poll", (_error: unknown, answer: unknown) => resolve(answer)),
      );
      const lists = [all, local, [one]] as { bytes: Buffer }[][];
      return lists.map((list) => list.map(({ bytes }) => bytes.toString()).sort());
    });
    expect(answers).toEqual([ids, ["a"], ["b"]]);
    const ignored = on("a", (io) => io.to("b").timeout(20).emitWithAck("ignored").catch(String));
    expect(await ignored).toBe("Error: operation has timed out");
  });

  test("socketsJoin() and socketsLeave() apply before the next broadcast", async () => {
    const received = await receivedBy((io) => {
      io.socketsJoin("room");
      io.to("room").emit("news", 1);
      io.in("b").socketsLeave("room");
      io.to("room").emit("news", 2);
      io.socketsLeave("room");
    });
    expect(received).toEqual({ ...each(() => [[1], [2]]), b: [[1]] });
  });

  test("serverSideEmit() collects the answers of the other servers", async () => {
    const names = (await on("a", (io) => io.serverSideEmitWithAck("name"))) as string[];
    expect(names.sort()).toEqual(ids.slice(1));
  });

  test("a dynamic namespace works although other servers lack it", async () => {
    const { socket, news } = await connect("b", "/team-1");
    const count = await on("a", async (io) => {
      const team = io.of("/team-1");
      const { length } = await team.fetchSockets();
      team.emit("news", "team");
      team.disconnectSockets();
      return length;
    });
    expect(count).toBe(1);
    await eventually(() => socket.disconnected);
    expect(news).toEqual([["team"]]);
    expect(await receivedBy(() => {})).toEqual(each(() => []));
  });

  test("an oversized broadcast reaches only local clients and is reported", async () => {
    const received = await receivedBy((io) => io.emit("news", "x".repeat(5e6)));
    expect(ids.filter((id) => received[id]!.length > 0)).toEqual(["a"]);
    expect(await on("a", (_io, { errors }) => errors.splice(0))).toEqual([
      expect.stringMatching(/^cannot send a Socket.IO message: /),
    ]);
  });
}

describe("as soon as three servers have started", () => {
  testOperations(["a", "b", "c"]);
});

test("requests in flight when a server is killed return the survivors' answers", async () => {
  const killed = new Promise((resolve) =>
    clients.get("c")!.socket.on("last", () => resolve(servers.get("c")!.end())),
  );
  for (const id of ["a", "b"])
    clients.get(id)!.socket.on("last", (ack: (id: string) => void) => ack(id));
  const acks = on("a", (io, { timeoutMs }) => io.timeout(timeoutMs).emitWithAck("last"));
  await killed;
  clients.delete("c");
  const others = on("b", async (io) => {
    const [found, names] = await Promise.all([io.fetchSockets(), io.serverSideEmitWithAck("name")]);
    return [found.length, names];
  });
  expect(await Promise.all([acks, others])).toEqual([
    expect.arrayContaining(["a", "b"]),
    [2, ["a"]],
  ]);
});

describe("after one server was killed", () => {
  testOperations(["a", "b"]);
});
