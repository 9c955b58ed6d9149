/** Tests the UDP transport on real sockets: bind restrictions, name resolution and shutdown. */
import { randomBytes } from "node:crypto";
import { Socket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { nodeId } from "../../../../lib/ids.ts";
import { NODE_PLATFORM } from "../../../../lib/platform/platform.ts";
import {
  type DatagramTransport,
  openUdpTransport,
  type PeerInfo,
  type UdpTransportOptions,
} from "../../../../mesh/transport/udp/udp_transport.ts";
import { Mesh } from "../../../../mesh/mod.ts";
import { eventually } from "../../../support/eventually.ts";

const KEY = new Uint8Array(32).fill(7);

const opened: DatagramTransport[] = [];

afterEach(async () => {
  await Promise.all(opened.splice(0).map((transport) => transport.close()));
});

interface Receiver {
  readonly transport: DatagramTransport;
  readonly texts: string[];
  readonly peers: PeerInfo[];
}

async function open(name: string, options: Partial<UdpTransportOptions> = {}): Promise<Receiver> {
  const transport = await openUdpTransport({ self: name, generation: "1", ...options });
  opened.push(transport);
  const receiver: Receiver = { transport, texts: [], peers: [] };
  transport.onPeer((peer) => receiver.peers.push(peer));
  await transport.start({
    message: (bytes, source) => receiver.texts.push(`${source}: ${Buffer.from(bytes).toString()}`),
    malformed() {},
    lost() {},
  });
  return receiver;
}

describe("openUdpTransport()", () => {
  test("requires an encryption key or the insecure option for a non-loopback address", async () => {
    await expect(open("a", { host: "0.0.0.0" })).rejects.toThrow(
      /^cannot listen on non-loopback address .* without encryption: set a cluster key or pass "insecure: true"$/,
    );
    const b = await open("b", { host: "0.0.0.0", insecure: true });
    expect(b.transport.address, "advertised address").not.toMatch(/^0/);
    await open("c", { host: "0.0.0.0", keys: [KEY] });
    await open("d", { host: "localhost" });
  });

  test("rejects a key of the wrong length", async () => {
    await expect(open("a", { keys: [new Uint8Array(5)] })).rejects.toThrow(
      "cluster key must be 32 bytes, got 5",
    );
  });
});

test.each([
  ["127.0.0.1", "localhost"],
  ["::1", "[::1]"],
])("two peers bound to %s complete a handshake using the host name %s", async (host, name) => {
  const [a, b] = await Promise.all([open("a", { host }), open("b", { host })]);
  const port = b.transport.address.split(":").at(-1)!;
  a.transport.connect(`${name}:${port}`);
  await eventually(() => a.peers.length === 1 && b.peers.length === 1);
  expect(a.peers).toEqual([{ id: "b", generation: "1", address: b.transport.address }]);
  expect(b.peers).toEqual([{ id: "a", generation: "1", address: a.transport.address }]);
  await b.transport.send(nodeId("a"), Buffer.from("hello"));
  await eventually(() => a.texts.length > 0);
  expect(a.texts).toEqual(["b: hello"]);
});

test("connect() rejects an address without a port", async () => {
  const { transport } = await open("a");
  expect(() => transport.connect("localhost")).toThrow(
    'address must be host:port, got "localhost"',
  );
});

test("delivers a message sent just before close()", async () => {
  const [a, b] = await Promise.all([open("a"), open("b")]);
  a.transport.setAddress(nodeId("b"), b.transport.address);
  void a.transport.send(nodeId("b"), Buffer.from("goodbye"));
  await a.transport.close();
  await eventually(() => b.texts.length > 0);
  expect(b.texts).toEqual(["a: goodbye"]);
});

test("ignores a datagram from source port 0", async () => {
  const bind = vi.spyOn(Socket.prototype, "bind");
  onTestFinished(() => bind.mockRestore());
  await open("a", { keys: [KEY] });
  // Sending from port 0 would require a raw socket, so simulate the datagram by emitting a
  // `message` event.
  const socket = bind.mock.contexts[0] as Socket;
  const source = { address: "127.0.0.1", family: "IPv4", port: 0, size: 1 };
  expect(() => socket.emit("message", Buffer.of(3), source)).not.toThrow();
});

test.each(["127.0.0.1:0", "no-port", "[]:1"])(
  "a mesh keeps working when a peer advertises the address %s",
  async (address) => {
    await using a = await Mesh.open({ id: "a" });
    const events: unknown[] = [];
    a.on("peer", ({ id }) => events.push(id));
    const transport = await openUdpTransport({ self: "b" });
    Object.defineProperty(transport, "address", { value: address });
    await using b = await Mesh.open({ id: "b", transport, peers: [a.status().address] });
    await eventually(() => a.status().alive === 1);
    expect(events).toContain(b.id);
  },
);

describe("the TCP port of a mesh", () => {
  test.each([
    ["127.0.0.1", "127.0.0.1"],
    ["localhost", "0.0.0.0"],
  ])("carries heavy writes between %s and %s, and is released", async (hostA, hostB) => {
    await using a = await Mesh.open({ id: "a", keys: [KEY], bind: { host: hostA } });
    const { address } = a.status();
    const options = { keys: [KEY], bind: { host: hostB }, advertise: "127.0.0.1" };
    await using b = await Mesh.open({ id: "b", ...options, peers: [address] });
    await b.joined();
    let count = 0;
    const write = async (): Promise<void> => {
      for (const mesh of [a, b]) mesh.set(String(count++ % 100), randomBytes(50_000));
      await Promise.all([a.writable(), b.writable()]);
    };
    while (a.status().tcpPeers.length === 0) await write();
    for (let i = 0; i < 20; i++) await write();
    await Promise.all([a.replicated(), b.replicated()]);
    expect(b.status().keyCount).toBe(Math.min(count, 100));
    for (const [key, value] of a.entries())
      expect(Buffer.compare(b.get(key) as Uint8Array, value as Uint8Array)).toBe(0);
    await a.close();
    await listenTcp(portOf(address));
  });

  test("is not used with `tcp: false`", async () => {
    const port = await listenTcp(0);
    const warn = vi.fn<(error: Error) => void>();
    await using mesh = await Mesh.open({
      bind: port,
      tcp: false,
      platform: { ...NODE_PLATFORM, warn },
    });
    expect([portOf(mesh.status().address), warn.mock.calls]).toEqual([port, []]);
  });

  test("is reported if another server has it, and the mesh still replicates", async () => {
    const port = await listenTcp(0);
    const warn = vi.fn<(error: Error) => void>();
    await using a = await Mesh.open({ bind: port, platform: { ...NODE_PLATFORM, warn } });
    expect(String(warn.mock.lastCall)).toMatch(/uses only UDP: .*EADDRINUSE.*`tcp: false`/);
    await using b = await Mesh.open({ peers: [a.status().address] });
    await b.joined();
    b.set("key", 1);
    await eventually(() => a.get("key") === 1);
  });

  test("is chosen again if the free UDP port is taken for TCP", async () => {
    const bindTcp = vi
      .fn<typeof NODE_PLATFORM.bindTcp>(NODE_PLATFORM.bindTcp)
      .mockRejectedValueOnce(new Error("EADDRINUSE"));
    const { transport } = await open("a", { tcp: true, platform: { ...NODE_PLATFORM, bindTcp } });
    expect(transport.tcpError).toBeUndefined();
    expect(bindTcp).toHaveBeenLastCalledWith("127.0.0.1", portOf(transport.address));
  });
});

function portOf(address: string): number {
  return Number(address.split(":").at(-1));
}

/** Listens until the test ends, and returns the port. */
async function listenTcp(port: number): Promise<number> {
  const server = createServer();
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}
