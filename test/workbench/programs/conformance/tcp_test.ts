import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import dns from "node:dns";
import { once } from "node:events";
import net, { type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { getSystemErrorName, promisify } from "node:util";
import { conforms, FLOOD_BYTES, listen, next, type Peers } from "./peers.ts";

const addressesOf = (socket: Socket): unknown[] => [
  [socket.localAddress, socket.localPort, socket.localFamily],
  [socket.remoteAddress, socket.remotePort, socket.remoteFamily],
];

conforms("a connection emits its events in order and reports both addresses", async (peers) => {
  const [accepted, connected] = await connect(
    peers,
    async (socket) => {
      const addresses = addressesOf(socket);
      assert.deepEqual(await record(socket.end("hello")), ["finish", "end", "close false"]);
      return addresses;
    },
    async (socket) => {
      assert.equal(socket.constructor, net.Socket);
      assert.deepEqual([socket.readyState, socket.pending], ["opening", true]);
      const events = record(socket);
      await once(socket, "connect");
      const addresses = addressesOf(socket);
      assert.deepEqual(
        [socket.localAddress, socket.remoteAddress],
        [peers.clientIp, peers.serverIp],
      );
      const expected = ["connect", "ready", "data hello", "end", "finish", "close false"];
      assert.deepEqual(await events, expected);
      assert.deepEqual([socket.bytesRead, socket.bytesWritten], [5, 0]);
      return addresses;
    },
  );
  assert.deepEqual(accepted, connected.toReversed());
});

conforms("a client binds to a local address only if its host has it", async (peers) => {
  const server = net.createServer((socket) => socket.end(socket.remoteAddress!));
  const port = await peers.server(() => listen(server, peers.serverIp));
  await peers.client(async () => {
    const from = (localAddress: string) =>
      net.connect({ host: peers.serverIp, port, localAddress });
    assert.ok((await record(from(peers.clientIp))).includes(`data ${peers.clientIp}`));
    await assert.rejects(once(from("203.0.113.1"), "connect"), { code: "EADDRNOTAVAIL" });
  });
  await peers.server(() => server.close());
});

conforms("a half-closed connection still carries data in the other direction", async (peers) => {
  const [received, answered] = await connect(
    peers,
    async (socket) => {
      socket.allowHalfOpen = true;
      socket.on("end", () => setTimeout(() => socket.end("answer"), 20));
      return record(socket);
    },
    (socket) => record(socket.end("question")),
  );
  assert.deepEqual(received, ["data question", "end", "finish", "close false"]);
  assert.deepEqual(answered, ["connect", "ready", "finish", "data answer", "end", "close false"]);
});

conforms("strings in any encoding, views and corked writes arrive as written", async (peers) => {
  const [received] = await connect(
    peers,
    async (socket) => Buffer.concat(await socket.toArray()).toString("hex"),
    async (socket) => {
      const reused = new Uint8Array([0, 1, 2, 3]);
      await new Promise((resolve) => socket.write(reused.subarray(1, 3), resolve));
      reused.fill(9);
      socket.cork();
      socket.write("é", "latin1");
      socket.write("");
      socket.write("abcd", "hex");
      socket.write(Buffer.of(7));
      socket.uncork();
      await record(socket.end("é"));
      assert.equal(socket.bytesWritten, 8);
    },
  );
  assert.equal(received, "0102e9abcd07c3a9");
});

conforms("resetAndDestroy makes the peer's read fail with ECONNRESET", async (peers) => {
  const [resetting, reset] = await connect(
    peers,
    (socket) => record(socket.once("data", () => socket.resetAndDestroy())),
    async (socket) => {
      socket.write("x");
      const [error, events] = await Promise.all([next(socket, "error"), record(socket)]);
      assertError(error, "read ECONNRESET", { code: "ECONNRESET", syscall: "read" });
      return events;
    },
  );
  assert.deepEqual(resetting, ["data x", "close false"]);
  assert.deepEqual(reset, ["connect", "ready", "error ECONNRESET", "close true"]);
});

conforms("closing a socket with unread data resets the connection", async (peers) => {
  const written = Promise.withResolvers<unknown>();
  const [, events] = await connect(
    peers,
    async (socket) => {
      await written.promise;
      await sleep(50);
      socket.destroy();
    },
    (socket) => {
      socket.write("unread", written.resolve);
      return record(socket);
    },
    { pauseOnConnect: true },
  );
  assert.deepEqual(events, ["connect", "ready", "error ECONNRESET", "close true"]);
});

conforms("writing to a peer that has closed fails with EPIPE", async (peers) => {
  await connect(
    peers,
    (socket) => socket.destroy(),
    async (socket) => {
      socket.allowHalfOpen = true;
      await once(socket.resume(), "end");
      const writer = setInterval(() => socket.write("late"), 5);
      const error = await next(socket, "error");
      clearInterval(writer);
      assertError(error, "write EPIPE", { code: "EPIPE", syscall: "write" });
    },
  );
});

conforms("writing after end or destroy fails", async (peers) => {
  await connect(peers, record, async (socket) => {
    const events = record(socket);
    await once(socket, "connect");
    const write = (): Promise<void> => promisify(socket.write.bind(socket))("late");
    socket.end();
    await assert.rejects(write(), { code: "ERR_STREAM_WRITE_AFTER_END" });
    await events;
    await assert.rejects(write(), { code: /ERR_STREAM_(WRITE_AFTER_END|DESTROYED)/ });
  });
});

conforms("a port without a listener refuses connections", async (peers) => {
  // Only the superuser can listen on this port, so no other test takes it.
  const address = peers.serverIp;
  const port = 1;
  await peers.client(async () => {
    const socket = net.connect(port, address);
    const [error, events] = await Promise.all([next(socket, "error"), record(socket)]);
    const fields = { code: "ECONNREFUSED", syscall: "connect", address, port };
    assertError(error, `connect ECONNREFUSED ${address}:${port}`, fields);
    assert.deepEqual(events, ["error ECONNREFUSED", "close true"]);
  });
});

conforms("listen fails on a busy port and on a foreign address", async (peers) => {
  await peers.server(async () => {
    const first = net.createServer();
    const address = peers.serverIp;
    const port = await listen(first, address);
    assert.deepEqual(first.address(), { address, family: "IPv4", port });
    const busy = await next(net.createServer().listen(port, address), "error");
    const message = `listen EADDRINUSE: address already in use ${address}:${port}`;
    assertError(busy, message, { code: "EADDRINUSE", syscall: "listen", address, port });
    await assert.rejects(once(net.createServer().listen(port), "listening"), {
      code: "EADDRINUSE",
    });
    await assert.rejects(listen(net.createServer(), "203.0.113.77"), { code: "EADDRNOTAVAIL" });
    await once(first.close(), "close");
    assert.equal(first.address(), null);
  });
});

conforms("a server closes only after its last connection", async (peers) => {
  await connect(
    peers,
    async (socket) => {
      const { server } = socket as Socket & { server: net.Server };
      const closed = next(server, "close").then(() => socket.destroyed);
      await sleep(20);
      socket.resume().end();
      assert.equal(await closed, true);
    },
    record,
  );
});

conforms("a slow reader blocks the writer, and then receives every byte", async (peers) => {
  const blocked = Promise.withResolvers<void>();
  const chunk = Buffer.alloc(64 * 1024, "0123456789abcdef");
  const [received, sent] = await connect(
    peers,
    async (socket) => {
      await blocked.promise;
      return Buffer.concat(await socket.toArray());
    },
    async (socket) => {
      await once(socket, "connect");
      let size = 0;
      // A write that the kernel accepts at once leaves nothing in the stream's buffer.
      for (; socket.writableLength === 0; size += chunk.length) {
        assert.ok(size < FLOOD_BYTES);
        socket.write(chunk);
        await sleep(0);
      }
      assert.equal(socket.write(chunk), false);
      blocked.resolve();
      await once(socket, "drain");
      await record(socket.end());
      return size + chunk.length;
    },
  );
  assert.ok(received.equals(Buffer.alloc(sent, chunk)));
});

conforms("a blocked write fails when the peer resets the connection", async (peers) => {
  const blocked = Promise.withResolvers<void>();
  await connect(
    peers,
    async (socket) => {
      await blocked.promise;
      socket.resetAndDestroy();
    },
    async (socket) => {
      await once(socket, "connect");
      const events = record(socket);
      const written = new Promise((resolve) => socket.write(Buffer.alloc(FLOOD_BYTES), resolve));
      blocked.resolve();
      await written;
      assert.deepEqual((await events).slice(-2), ["error ECONNRESET", "close true"]);
    },
    { pauseOnConnect: true },
  );
});

conforms("an idle timeout fires without closing the socket", async (peers) => {
  const [, events] = await connect(peers, record, async (socket) => {
    await once(socket, "ready");
    return record(socket.setTimeout(30, () => socket.end()));
  });
  assert.deepEqual(events.toSorted(), ["close false", "end", "finish", "timeout"]);
});

conforms("a socket that was destroyed while connecting can connect again", async (peers) => {
  const server = net.createServer((socket) => socket.on("error", () => {}).end("hello"));
  const port = await peers.server(() => listen(server, peers.serverIp));
  await peers.client(async () => {
    const socket = net.connect(port, peers.serverIp);
    assert.deepEqual(await record(socket.destroy()), ["close false"]);
    assert.ok((await record(socket.connect(port, peers.serverIp))).includes("data hello"));
  });
  await peers.server(() => server.close());
});

conforms("onread fills the caller's buffer", async (peers) => {
  const server = net.createServer((socket) => socket.end("0123456789"));
  const port = await peers.server(() => listen(server, peers.serverIp));
  await peers.client(async () => {
    let text = "";
    const buffer = Buffer.alloc(3);
    const callback = (size: number): boolean => Boolean((text += buffer.toString("utf8", 0, size)));
    await once(net.connect({ port, host: peers.serverIp, onread: { buffer, callback } }), "close");
    assert.equal(text, "0123456789");
  });
  await peers.server(() => server.close());
});

conforms("callbacks run in the async context that created their socket", async (peers) => {
  const storage = new AsyncLocalStorage<string>();
  const seen: Record<string, string | undefined> = {};
  const see = (name: string) => (): void => void (seen[name] = storage.getStore());
  const server = net.createServer((socket) => {
    see("connection")();
    socket.on("data", see("accepted data")).on("data", () => socket.end("y"));
  });
  const port = await peers.server(() => storage.run("server", listen, server, peers.serverIp));
  await peers.client(async () => {
    const socket = storage.run("client", () => net.connect(port, peers.serverIp));
    for (const event of ["connect", "data", "close"]) socket.on(event, see(event));
    await once(socket, "connect");
    storage.run("writer", () => socket.write("x", see("write")));
    await once(socket, "close");
  });
  await peers.server(() => server.close());
  assert.deepEqual(seen, {
    connection: "server",
    "accepted data": undefined,
    write: "writer",
    connect: "client",
    data: "client",
    close: "client",
  });
});

conforms(
  "lookup resolves localhost and addresses, and validates its options",
  async () => {
    const ipv4 = { address: "127.0.0.1", family: 4 };
    assert.deepEqual(await dns.promises.lookup("localhost", 4), ipv4);
    assert.deepEqual((await promisify(dns.lookup)("localhost", { family: 4, all: true }))[0], ipv4);
    assert.deepEqual(await promisify(dns.lookup)("::1"), { address: "::1", family: 6 });
    assert.throws(() => dns.lookup("localhost", 5, () => {}), { code: "ERR_INVALID_ARG_VALUE" });
    const interfaces = Object.values(networkInterfaces()).flat();
    assert.equal(interfaces.find((each) => each?.address === "127.0.0.1")?.cidr, "127.0.0.1/8");
  },
  { isLocal: true },
);

/** Opens one connection, and returns what the two functions return for its ends. */
async function connect<A, B>(
  peers: Peers,
  onServer: (socket: Socket) => A | Promise<A>,
  onClient: (socket: Socket) => Promise<B>,
  options: net.ServerOpts = {},
): Promise<[A, B]> {
  const server = net.createServer(options);
  const accepted = new Promise<A>((resolve) => {
    server.once("connection", (socket) => {
      server.close();
      resolve(onServer(socket));
    });
  });
  const port = await peers.server(() => listen(server, peers.serverIp));
  return Promise.all([accepted, peers.client(() => onClient(net.connect(port, peers.serverIp)))]);
}

/** Returns the events of a socket until it closes. Consecutive chunks count as one event. */
async function record(socket: Socket): Promise<string[]> {
  const events: string[] = [];
  for (const name of ["connect", "ready", "end", "finish", "timeout"])
    socket.on(name, () => events.push(name));
  socket.on("error", (error: NodeJS.ErrnoException) => events.push(`error ${error.code}`));
  socket.on("data", (chunk) => {
    const before = events.at(-1)?.startsWith("data ") ? events.pop() : "data ";
    events.push(before! + chunk.toString());
  });
  const hadError = await next<boolean>(socket, "close");
  return [...events, `close ${hadError}`];
}

function assertError(error: unknown, message: string, fields: Record<string, unknown>): void {
  assert.ok(error instanceof Error);
  const { errno, ...rest } = error as NodeJS.ErrnoException;
  assert.deepEqual(
    [error.message, getSystemErrorName(errno!), rest],
    [message, fields["code"], fields],
  );
}

conforms(
  "a socket closes after the immediates of the same iteration of the event loop",
  async () => {
    const server = net.createServer((socket) => socket.on("error", () => {}).resume());
    const port = await listen(server, "127.0.0.1");
    const orderOf = async (schedule: (action: () => void) => void): Promise<string[]> => {
      const order: string[] = [];
      const socket = net.connect(port, "127.0.0.1", () =>
        schedule(() => {
          socket.destroy();
          setImmediate(() => order.push("immediate"));
        }),
      );
      await next(
        socket.on("close", () => order.push("close")),
        "close",
      );
      await new Promise((resolve) => setImmediate(resolve));
      return order;
    };
    assert.deepEqual(await orderOf((action) => action()), ["immediate", "close"]);
    assert.deepEqual(await orderOf(setImmediate), ["close", "immediate"]);
    await next(server.close(), "close");
  },
  { isLocal: true },
);
