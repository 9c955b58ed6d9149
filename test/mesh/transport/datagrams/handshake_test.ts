/** Tests the UDP transport against misconfigured peers, attackers without the key, and NAT. */
import { crc32 } from "node:zlib";
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../../lib/ids.ts";
import {
  decodeControl,
  encodeControl,
  HELLO,
  HELLO_REPLY,
  REJECT,
  RESET,
} from "../../../../mesh/transport/datagrams/control.ts";
import {
  decodeHello,
  encodeIdentity,
  noiseOptionsOf,
} from "../../../../mesh/transport/datagrams/hello.ts";
import { Keyring } from "../../../../mesh/transport/datagrams/keyring.ts";
import { acceptNoise } from "../../../../mesh/transport/datagrams/noise.ts";
import type { Rejection } from "../../../../mesh/transport/datagrams/rejection.ts";
import { DATA, tokenOf } from "../../../../mesh/transport/datagrams/session.ts";
import {
  type DatagramTransport,
  openUdpTransport,
  type UdpTransportOptions,
} from "../../../../mesh/transport/udp/udp_transport.ts";
import { type MeshSimulation, simulateMesh } from "../../../support/simulated_mesh.ts";

const PORT = 7946;
const KEY = new Uint8Array(32).fill(7);
const OTHER_KEY = new Uint8Array(32).fill(8);

interface Node {
  readonly transport: DatagramTransport;
  /** Addresses reported through `onPeer`. */
  readonly routes: string[];
  readonly rejections: Rejection[];
  readonly received: Uint8Array[];
}

describe("refused handshakes", () => {
  test.each([
    ["key", {}, { keys: [OTHER_KEY] }],
    ["encryption", {}, { keys: [] }],
    ["encryption", { keys: [] }, {}],
    ["cluster", {}, { cluster: "other" }],
    ["cluster", { keys: [] }, { keys: [], cluster: "other" }],
    // These names have the same CRC-32, so only the prologue distinguishes them.
    ["cluster", { cluster: "plumless" }, { cluster: "buckeroo" }],
    ["identity", {}, { self: "other" }],
  ])("both sides report a mismatch in %s (%#)", (reason, first, second) =>
    simulateMesh(async (sim) => {
      const a = await open(sim, "a", first);
      const b = await open(sim, "b", second);
      a.transport.reconnect("b", sim.address("b"));
      await sim.sleep(5000);
      expect(a.rejections).toEqual([{ address: sim.address("b"), reason }]);
      expect(b.rejections).toEqual([{ address: sim.address("a"), reason }]);
      expect([...a.routes, ...b.routes]).toEqual([]);
    }),
  );

  test.each([
    ["b", 1],
    ["other", 0],
  ])("a HELLO for b that a key holder answers as %s creates %i routes", (id, routeCount) =>
    simulateMesh(async (sim) => {
      const a = await open(sim, "a", { cluster: "test" });
      const key = new Keyring([KEY]).first;
      // An honest responder refuses a HELLO for another node, so this one is written by hand.
      sim.drop(({ bytes }) => {
        if (bytes[0] !== HELLO) return true;
        const { token, body } = decodeControl(bytes)!;
        const noise = acceptNoise(noiseOptionsOf(key, "test"), decodeHello(body)!.message)!;
        const identity = encodeIdentity({ id: nodeId(id), generation: "1", token: 1 });
        const { message } = noise.respond(OTHER_KEY, identity)!;
        inject(sim, encodeControl(HELLO_REPLY, token, message, key), "b", "a");
        return true;
      });
      a.transport.reconnect("b", sim.address("b"));
      await sim.sleep(100);
      expect(a.routes).toHaveLength(routeCount);
    }),
  );

  test("refuses a removed key that was listed twice", () =>
    simulateMesh(async (sim) => {
      const a = await open(sim, "a");
      const b = await open(sim, "b", { keys: [OTHER_KEY, KEY, KEY] });
      b.transport.keyring.remove(KEY);
      a.transport.reconnect("b", sim.address("b"));
      await sim.sleep(100);
      expect(b.routes).toEqual([]);
      expect(a.rejections).toMatchObject([{ reason: "key" }]);
    }));

  test("both sides report another protocol version", () =>
    simulateMesh(async (sim) => {
      const a = await open(sim, "a");
      const b = await open(sim, "b");
      sim.drop(({ from, to, bytes }) => {
        const copy = Buffer.from(bytes).fill(9, 5, 6);
        copy.writeUInt32LE(crc32(copy.subarray(0, -4)), copy.length - 4);
        inject(sim, copy, from, to);
        return true;
      });
      a.transport.reconnect("b", sim.address("b"));
      await sim.sleep(100);
      const detail = "peer uses protocol version 9, this node uses version 7";
      for (const { rejections } of [a, b])
        expect(rejections).toMatchObject([{ reason: "version", detail }]);
    }));
});

test("links that have recovered from an outage do not delay the next retransmission", () =>
  simulateMesh(async (sim) => {
    const a = await open(sim, "a");
    const peers = await Promise.all(Array.from({ length: 30 }, (_, i) => open(sim, `n${i}`)));
    for (const { transport } of peers) transport.connect(sim.address("a"), undefined, 1);
    await sim.sleep(1000);
    /** Returns how long it takes to deliver messages whose first transmission is lost. */
    const sendWithLoss = async (recipients: readonly Node[]): Promise<number> => {
      const startMs = sim.nowMs();
      sim.cluster.after(
        5,
        sim.drop(() => true),
      );
      for (const { transport } of recipients)
        void a.transport.send(transport.self, Uint8Array.of(1));
      await sim.until(() => recipients.every(({ received }) => received.length > 0));
      for (const { received } of recipients) received.length = 0;
      return sim.nowMs() - startMs;
    };
    const normalMs = await sendWithLoss(peers.slice(0, 1));
    await sendWithLoss(peers.slice(2));
    await sim.sleep(200);
    expect(await sendWithLoss(peers.slice(1, 2))).toBeLessThan(1.5 * normalMs);
  }));

describe("an attacker without the key", () => {
  test("cannot abort a handshake with a forged REJECT or reply", () =>
    simulateMesh(async (sim) => {
      sim.drop(({ bytes }) => {
        for (const kind of bytes[0] === HELLO ? [REJECT, HELLO_REPLY] : [])
          inject(sim, encodeControl(kind, tokenOf(bytes), Uint8Array.of(3)), "b", "a");
        return false;
      });
      await expectDelivery(sim, ...(await openPair(sim)));
    }));

  test("never gets more bytes than it sent, even from a node with the longest names", () =>
    simulateMesh(async (sim) => {
      const recorded = record(sim, "b");
      const [a, b] = await openPair(sim, { self: "b".repeat(64), generation: "1".repeat(128) });
      expect(a.routes).toHaveLength(1);
      const junk = [HELLO, DATA].flatMap((kind) => [Uint8Array.of(kind), encodeControl(kind, 1)]);
      for (const bytes of [...recorded, ...junk]) {
        const before = b.transport.stats().sentBytes;
        inject(sim, bytes, "attacker", "b");
        await sim.sleep(1000);
        expect(b.transport.stats().sentBytes - before).toBeLessThanOrEqual(bytes.length);
      }
    }));

  test("cannot move a route by delivering every datagram before its original", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await openPair(sim);
      sim.drop(({ to, bytes }) => {
        inject(sim, bytes, "attacker", to);
        return false;
      });
      for (let i = 0; i < 30; i++) await expectDelivery(sim, a, b);
      expect([a.routes, b.routes]).toEqual([[sim.address("b")], [sim.address("a")]]);
    }));

  test("cannot move a route by relaying a handshake from a dialed address", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await openPair(sim);
      sim.drop(({ from, to, bytes }) => {
        if (to === "attacker") inject(sim, bytes, to, from === "a" ? "b" : "a");
        return false;
      });
      a.transport.connect(sim.address("attacker"));
      await sim.sleep(5000);
      expect([...a.routes, ...b.routes]).not.toContain(sim.address("attacker"));
      await expectDelivery(sim, a, b);
    }));

  test("cannot force many key exchanges or block a handshake by replaying HELLOs", () =>
    simulateMesh(async (sim) => {
      const hellos = record(sim, "absent");
      const a = await open(sim, "a");
      const b = await open(sim, "b");
      for (let i = 0; i < 200; i++) a.transport.reconnect("b", sim.address("absent"));
      const responses = record(sim, "attacker");
      for (const hello of [...hellos, ...hellos]) inject(sim, hello, "attacker", "b");
      a.transport.reconnect("b", sim.address("b"));
      await sim.sleep(50);
      const replies = responses.filter(([kind]) => kind === HELLO_REPLY);
      expect(new Set(replies.map(String)).size).toBe(64);
      expect(b.routes).toEqual([sim.address("a")]);
    }));

  test("cannot block a handshake by relaying another node's RETRY", () =>
    simulateMesh(async (sim) => {
      const [a, b] = [await open(sim, "a"), await open(sim, "b"), await open(sim, "c")];
      const hellos = record(sim, "absent");
      a.transport.reconnect("absent", sim.address("absent"));
      // Make both nodes demand cookies.
      for (const to of ["b", "c"])
        for (let i = 0; i < 64; i++) inject(sim, hellos[0]!, "absent", to);
      sim.drop(({ from, to, bytes }) => {
        if (from === "a") inject(sim, bytes, "attacker", "c");
        if (to === "attacker") inject(sim, bytes, "attacker", "a");
        return false;
      });
      a.transport.reconnect("b", sim.address("b"));
      await sim.sleep(100);
      expect(b.routes).toEqual([sim.address("a")]);
    }));

  test("cannot abort a handshake by reflecting its HELLO", () =>
    simulateMesh(async (sim) => {
      sim.drop(({ bytes }) => {
        if (bytes[0] === HELLO) inject(sim, bytes, "attacker", "a");
        return false;
      });
      await expectDelivery(sim, ...(await openPair(sim)));
    }));

  test("cannot move a route with a datagram withheld since before the peer restarted", () =>
    simulateMesh(async (sim) => {
      const old = await open(sim, "old", { self: "a" });
      const b = await open(sim, "b");
      const withheld: Uint8Array[] = [];
      sim.drop(({ from, to, bytes }) => {
        if (to !== "attacker") return false;
        if (bytes[0] === DATA) withheld.push(new Uint8Array(bytes));
        else inject(sim, bytes, to, from === "old" ? "b" : "old");
        return true;
      });
      old.transport.connect(sim.address("attacker"));
      await sim.sleep(100);
      await old.transport.close();
      const a = await open(sim, "a");
      a.transport.connect(sim.address("b"));
      await sim.sleep(60_000);
      inject(sim, withheld[0]!, "attacker", "b");
      await sim.sleep(100);
      expect(b.routes).toEqual([sim.address("a")]);
      await expectDelivery(sim, b, a);
    }));

  test("causes one handshake and no loss with a burst of forged RESETs", () =>
    simulateMesh(async (sim) => {
      const sent = record(sim, "b");
      const [a, b] = await openPair(sim);
      const reset = encodeControl(RESET, tokenOf(sent.splice(0).at(-1)!));
      for (let i = 0; i < 100; i++) inject(sim, reset, "b", "a");
      await expectDelivery(sim, a, b);
      expect(sent.filter(([kind]) => kind === HELLO)).toHaveLength(1);
    }));
});

describe("NAT", () => {
  test("follows a peer whose address changes within 600 ms", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await openPair(sim);
      sim.drop(({ from, to, bytes }) => {
        if (from === "a") inject(sim, bytes, "nat", to);
        if (to === "nat") inject(sim, bytes, from, "a");
        return true;
      });
      await expectDelivery(sim, a, b);
      await sim.sleep(500);
      await expectDelivery(sim, b, a);
    }));

  test.each([
    ["gateway", false],
    ["public", true],
  ])("recognizes its own HELLO from the %s address (advertised: %s)", (source, isAdvertised) =>
    simulateMesh(async (sim) => {
      const a = await open(sim, "a", isAdvertised ? { advertise: sim.address("public") } : {});
      sim.drop(({ bytes }) => {
        inject(sim, bytes, source, "a");
        return true;
      });
      const ids: string[] = [];
      a.transport.connect(sim.address("public"), (id) => ids.push(id));
      await sim.sleep(1000);
      expect([ids, a.routes]).toEqual([["a"], []]);
    }),
  );
});

async function open(
  sim: MeshSimulation,
  name: string,
  options: Partial<UdpTransportOptions> = {},
): Promise<Node> {
  const host = sim.host(name);
  const transport = await openUdpTransport({
    self: name,
    host: host.ip,
    port: PORT,
    keys: [KEY],
    insecure: true,
    platform: host.spawn().platform,
    ...options,
  });
  const node: Node = { transport, routes: [], rejections: [], received: [] };
  transport.onPeer(({ address }) => node.routes.push(address));
  transport.onRejected((rejection) => node.rejections.push(rejection));
  await transport.start({
    message: (bytes) => node.received.push(bytes),
    malformed() {},
    lost() {},
  });
  return node;
}

/** Connects host "a" to host "b", which gets `options`. */
async function openPair(
  sim: MeshSimulation,
  options?: Partial<UdpTransportOptions>,
): Promise<[Node, Node]> {
  const a = await open(sim, "a");
  const b = await open(sim, "b", options);
  a.transport.connect(sim.address("b"), undefined, 1);
  await sim.sleep(100);
  return [a, b];
}

/** Checks that a message arrives without retransmission. Takes 100 ms. */
async function expectDelivery(sim: MeshSimulation, from: Node, to: Node): Promise<void> {
  await from.transport.send(to.transport.self, Uint8Array.of(1), { unreliable: true });
  await sim.sleep(100);
  expect(to.received.splice(0)).toHaveLength(1);
}

/** Delivers a datagram with any source, faster than the network does. */
function inject(sim: MeshSimulation, bytes: Uint8Array, from: string, to: string): void {
  const copy = Buffer.from(bytes);
  const { ip } = sim.host(from);
  sim.cluster.after(0.1, () => sim.host(to).networkInterface.receiverAt(PORT)?.(copy, ip, PORT));
}

/** Returns a live list of the datagrams sent to a host. */
function record(sim: MeshSimulation, host: string): Uint8Array[] {
  const datagrams: Uint8Array[] = [];
  sim.drop(({ to, bytes }) => {
    if (to === host) datagrams.push(new Uint8Array(bytes));
    return false;
  });
  return datagrams;
}
