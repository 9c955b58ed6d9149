/** Tests the UDP transport on real sockets: bind restrictions, name resolution and shutdown. */
import { Socket } from "node:dgram";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { robotId } from "../../../../lib/ids.ts";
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
  await b.transport.send(robotId("a"), Buffer.from("hello"));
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
  a.transport.setAddress(robotId("b"), b.transport.address);
  void a.transport.send(robotId("b"), Buffer.from("goodbye"));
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
