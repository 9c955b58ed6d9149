import assert from "node:assert/strict";
import dgram, { type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";
import { conforms, next } from "./peers.ts";

conforms("a datagram keeps its boundaries and names its sender", async (peers) => {
  const server = await peers.server(() =>
    bind(Reflect.construct(dgram.Socket, ["udp4"]) as Socket, peers.serverIp),
  );
  const { port } = server.address();
  server.on("message", (bytes, from) => server.send(["re: ", bytes], from.port, from.address));
  await peers.client(async () => {
    const client = await bind(dgram.createSocket("udp4"), peers.clientIp);
    for (const text of ["hello", ""]) {
      const answer = once(client, "message");
      assert.equal(await send(client, text, port, peers.serverIp), text.length);
      const [bytes, from] = (await answer) as [Buffer, RemoteInfo];
      assert.equal(bytes.toString(), `re: ${text}`);
      assert.deepEqual(from, { address: peers.serverIp, family: "IPv4", port, size: bytes.length });
    }
    await once(client.close(), "close");
    assert.throws(() => client.address(), { code: "ERR_SOCKET_DGRAM_NOT_RUNNING" });
  });
  await peers.server(() => server.close());
});

conforms("a connected socket receives only from its peer", async (peers) => {
  const create = (): Promise<Socket> => bind(dgram.createSocket("udp4"), peers.serverIp);
  const [server, stranger] = await peers.server(() => Promise.all([create(), create()]));
  const { port } = server.address();
  server.on("message", (_, from) =>
    stranger.send("stranger", from.port, from.address, () =>
      setTimeout(() => server.send("peer", from.port, from.address), 20),
    ),
  );
  await peers.client(async () => {
    const client = await bind(dgram.createSocket("udp4"), peers.clientIp);
    client.connect(port, peers.serverIp, () => client.send("hello"));
    assert.equal(String(await next(client, "message")), "peer");
    assert.deepEqual(client.remoteAddress(), { address: peers.serverIp, family: "IPv4", port });
    client.disconnect();
    client.send("hello", port, peers.serverIp);
    assert.equal(String(await next(client, "message")), "stranger");
    assert.equal(String(await next(client, "message")), "peer");
    client.close();
  });
  await peers.server(() => [server.close(), stranger.close()]);
});

conforms("bind and send report the errors of the operating system", async (peers) => {
  await peers.server(async () => {
    const address = peers.serverIp;
    const first = dgram.createSocket("udp4");
    const second = dgram.createSocket("udp4");
    assert.throws(() => first.address(), { code: "EBADF", syscall: "getsockname" });
    const { port } = (await bind(first, address)).address();
    await assert.rejects(bind(second, address, port), {
      code: "EADDRINUSE",
      syscall: "bind",
      port,
    });
    await assert.rejects(bind(second, "203.0.113.77"), { code: "EADDRNOTAVAIL" });
    const tooLong = send(first, "x".repeat(65_508), port, address);
    await assert.rejects(tooLong, { code: "EMSGSIZE", syscall: "send", address, port });
    await assert.rejects(send(first, "x", port, "::1"), { code: "EINVAL" });
    first.close();
    second.close();
  });
});

conforms(
  "a connected socket learns that a local port is closed, and a signal closes it",
  async () => {
    const controller = new AbortController();
    const socket = dgram.createSocket({ type: "udp4", signal: controller.signal });
    await bind(socket, "127.0.0.1");
    socket.connect(1, "127.0.0.1", () => socket.send("hello"));
    await assert.rejects(once(socket, "message"), { code: "ECONNREFUSED", syscall: "recvmsg" });
    controller.abort();
    await once(socket, "close");
  },
  { isLocal: true },
);

async function bind(socket: Socket, ip: string, port = 0): Promise<Socket> {
  await once(socket.bind(port, ip), "listening");
  return socket;
}

function send(socket: Socket, text: string, port: number, ip: string): Promise<number> {
  return new Promise((resolve, reject) => {
    socket.send(text, port, ip, (error, size) => (error ? reject(error) : resolve(size)));
  });
}
