/** Tests the TCP channel in virtual time: when it is used, and that no failure of it loses data. */
import { describe, expect, test } from "vitest";
import type { Platform } from "../../../../lib/platform/platform.ts";
import type { TcpSocket } from "../../../../lib/platform/tcp_port.ts";
import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import type { SendOptions } from "../../../../lib/transport/transport.ts";
import type { Mesh } from "../../../../mesh/mod.ts";
import { openUdpTransport } from "../../../../mesh/transport/udp/udp_transport.ts";
import { modelPath } from "../../../support/bulk_transfer.ts";
import { seedFor } from "../../../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../../../support/simulated_mesh.ts";
import { fill } from "../../scenarios.ts";
import { noise } from "../../traffic_helpers.ts";

const PORT = 7946;
const KEY = new Uint8Array(32).fill(7);
const NEW_KEY = new Uint8Array(32).fill(8);

/** A node's two ports. Anything more is a connection. */
const IDLE_SOCKETS = 2;

/** Records and disturbs what a process writes to the TCP connections that it opens. */
class Tap {
  readonly sockets: TcpSocket[] = [];
  readonly written: Uint8Array[] = [];
  /** Returns the chunks that reach the network in place of `bytes`. */
  alter = (bytes: Uint8Array): Uint8Array[] => [bytes];

  wrap(platform: Platform): Platform {
    const bindTcp: Platform["bindTcp"] = async (...address) => {
      const port = await platform.bindTcp(...address);
      return { ...port, connect: (...to) => this.#wrapSocket(port.connect(...to)) };
    };
    return { ...platform, bindTcp };
  }

  #wrapSocket(socket: TcpSocket): TcpSocket {
    this.sockets.push(socket);
    const write = (bytes: Uint8Array): void => {
      this.written.push(bytes);
      for (const chunk of this.alter(bytes)) socket.write(chunk);
    };
    return { ...socket, write };
  }
}

/** Two transports, of which `a` sends numbered messages to `b`. */
async function openPair(sim: MeshSimulation, keys: Uint8Array[] = [KEY], hasTcpOnB = true) {
  const tap = new Tap();
  const received: number[] = [];
  const losses: number[] = [];
  const open = async (self: string) => {
    const process = sim.host(self).spawn();
    const transport = await openUdpTransport({
      self,
      host: sim.host(self).ip,
      port: PORT,
      keys,
      insecure: true,
      tcp: self === "a" || hasTcpOnB,
      platform: self === "a" ? tap.wrap(process.platform) : process.platform,
    });
    await transport.start({
      message: (bytes) => void received.push(Buffer.from(bytes).readUInt32LE()),
      malformed() {},
      lost: (_to, count) => void losses.push(count),
    });
    return Object.assign(transport, { process });
  };
  const a = await open("a");
  const b = await open("b");
  a.setAddress(b.self, b.address);
  const message = Buffer.from(noise("message", 10_000));
  let sentCount = 0;
  return {
    a,
    b,
    tap,
    received,
    losses,
    open,
    /** Sends 1 MB per second, and reuses the buffer as callers may. */
    async sendFor(durationMs: number, options: SendOptions = { bulk: true }): Promise<void> {
      for (const endMs = sim.nowMs() + durationMs; sim.nowMs() < endMs; await sim.sleep(10)) {
        message.writeUInt32LE(sentCount++);
        await a.send(b.self, message, options);
      }
    },
    async expectNoLoss(): Promise<void> {
      await sim.sleep(5000);
      expect({ count: new Set(received).size, losses }).toEqual({ count: sentCount, losses: [] });
    },
  };
}

/** Opens a connection to `b` from a host without the key. */
async function openStranger(sim: MeshSimulation) {
  const port = await sim.host("stranger").spawn().platform.bindTcp("0.0.0.0", PORT);
  return (...chunks: Uint8Array[]) => {
    const state = { receivedBytes: 0, isEnded: false };
    const socket = port.connect(sim.host("b").ip, PORT);
    socket.listen(
      ({ length }) => (state.receivedBytes += length),
      () => {
        state.isEnded = true;
        socket.close();
      },
    );
    for (const chunk of chunks) socket.write(chunk);
    return state;
  };
}

/** Writes 1 MB of new keys per second. */
async function writeFor(sim: MeshSimulation, mesh: Mesh, durationMs: number): Promise<void> {
  for (const endMs = sim.nowMs() + durationMs; sim.nowMs() < endMs; await sim.sleep(10))
    mesh.set(String(mesh.status().keyCount), noise(sim.nowMs(), 10_000));
}

describe.each([
  ["with a key", [KEY]],
  ["without a key", []],
])("%s", (_name, keys) => {
  test("heavy bulk traffic moves to one connection, which closes when the traffic ends", () =>
    simulateMesh(async (sim) => {
      const { a, b, tap, received, ...pair } = await openPair(sim, keys);
      await pair.sendFor(15_000);
      expect([a.tcpPeers, b.tcpPeers, tap.sockets.length]).toEqual([["b"], ["a"], 1]);
      expect(tap.written.length).toBeGreaterThan(0.95 * received.length);
      expect(b.stats().receivedBytes).toBeGreaterThan(10_000 * received.length);
      const plaintext = Buffer.from(noise("message", 10_000)).subarray(100, 132);
      expect(Buffer.concat(tap.written).includes(plaintext)).toBe(keys.length === 0);
      await pair.expectNoLoss();
      expect(new Set(received).size).toBe(received.length);
      expect([a.tcpPeers, b.tcpPeers]).toEqual([[], []]);
      for (const { process } of [a, b])
        expect(process.usage).toMatchObject({ sockets: IDLE_SOCKETS, timers: 0 });
    }));

  test.each<[string, (bytes: Uint8Array) => Uint8Array[]]>([
    ["loses a frame", () => []],
    ["repeats a frame", (bytes) => [bytes, bytes]],
    ["corrupts a frame", (bytes) => [bytes.with(11, bytes[11]! ^ 1)]],
    ["announces a huge frame", (bytes) => [bytes.with(3, 1)]],
  ])("no message is lost if TCP %s, and a new connection is used later", (_fault, alter) =>
    simulateMesh(async (sim) => {
      const { a, b, tap, ...pair } = await openPair(sim, keys);
      await pair.sendFor(1000);
      const pass = tap.alter;
      tap.alter = (bytes) => {
        tap.alter = pass;
        return alter(bytes);
      };
      await pair.sendFor(100);
      expect([a.tcpPeers, b.tcpPeers]).toEqual([[], []]);
      await pair.sendFor(3000);
      expect([a.tcpPeers, tap.sockets.length]).toEqual([["b"], 2]);
      await pair.expectNoLoss();
    }),
  );
});

describe("the choice of channel", () => {
  test("messages that are not marked as bulk never use TCP", () =>
    simulateMesh(async (sim) => {
      const { tap, ...pair } = await openPair(sim);
      await pair.sendFor(1000);
      const frameCount = tap.written.length;
      await pair.sendFor(5000, {});
      expect([tap.sockets.length, tap.written.length]).toEqual([1, frameCount]);
      await pair.expectNoLoss();
    }));

  test("a distant peer gets no connection", () =>
    simulateMesh(async (sim) => {
      modelPath(sim, { roundTripMs: 40 });
      const { tap, ...pair } = await openPair(sim);
      await pair.sendFor(3000);
      expect(tap.sockets).toEqual([]);
    }));

  test.each([200, 800])(
    "a stream that lags by %i ms is left without sending anything twice",
    (lagMs) =>
      simulateMesh(async (sim) => {
        const { a, tap, received, ...pair } = await openPair(sim);
        await pair.sendFor(1000);
        tap.alter = (bytes) => {
          sim.cluster.after(lagMs, () => tap.sockets[0]!.write(bytes));
          return [];
        };
        await pair.sendFor(lagMs + 500);
        expect(a.tcpPeers).toEqual([]);
        await pair.expectNoLoss();
        expect(new Set(received).size).toBe(received.length);
      }),
  );

  test("a stream stays in use while its receiver is merely busy", () =>
    simulateMesh(async (sim) => {
      const { b, tap, ...pair } = await openPair(sim);
      await pair.sendFor(1000);
      b.process.pause();
      await pair.sendFor(1000);
      b.process.resume();
      await pair.sendFor(3000);
      expect(tap.sockets).toHaveLength(1);
      await pair.expectNoLoss();
    }));
});

describe("falling back to UDP", () => {
  test.each(["refused", "blocked"])("attempts become rare if TCP is %s", (fate) =>
    simulateMesh(async (sim) => {
      const { a, tap, ...pair } = await openPair(sim, [KEY], fate !== "refused");
      tap.alter = () => [];
      await pair.sendFor(20_000);
      expect(a.tcpPeers).toEqual([]);
      expect(tap.sockets.length).toBeOneOf([3, 4, 5]);
      await pair.expectNoLoss();
    }),
  );

  test("no message is lost if TCP stalls", () =>
    simulateMesh(async (sim) => {
      const { a, tap, ...pair } = await openPair(sim);
      await pair.sendFor(1000);
      tap.alter = () => [];
      await pair.sendFor(2500);
      expect(a.tcpPeers).toEqual([]);
      await pair.expectNoLoss();
    }));

  test("the messages of a stalled stream are kept even if the queue for UDP is full", () =>
    simulateMesh(async (sim) => {
      const { a, b, tap, received, losses, ...pair } = await openPair(sim);
      await pair.sendFor(1000);
      await sim.sleep(100);
      const heal = sim.partition(["a"]);
      const message = Buffer.from(noise("large", 100_000));
      let count = received.length;
      while (losses.length === 0) {
        message.writeUInt32LE(count++);
        void a.send(b.self, message, { bulk: true });
      }
      tap.alter = () => [];
      await sim.sleep(3000);
      heal();
      await sim.sleep(10_000);
      expect([new Set(received).size, losses]).toEqual([count - 1, [1]]);
    }));

  test("close() sends the messages of a stalled stream over UDP", () =>
    simulateMesh(async (sim) => {
      const { a, tap, ...pair } = await openPair(sim);
      await pair.sendFor(1000);
      tap.alter = () => [];
      await pair.sendFor(100);
      await a.close();
      await pair.expectNoLoss();
      expect(a.process.usage).toMatchObject({ sockets: 0, timers: 0 });
    }));

  test("a receiver closes the stream of a sender that has vanished", () =>
    simulateMesh(async (sim) => {
      const { b, ...pair } = await openPair(sim);
      await pair.sendFor(1000);
      sim.host("a").powerCut();
      await sim.sleep(11_000);
      expect([b.tcpPeers, b.process.usage.sockets]).toEqual([[], IDLE_SOCKETS]);
    }));

  test("a restarted peer gets a new stream", () =>
    simulateMesh(async (sim) => {
      const pair = await openPair(sim);
      await pair.sendFor(1000);
      sim.host("b").powerCut();
      const restarted = await pair.open("b");
      await pair.sendFor(4000);
      expect(restarted.tcpPeers).toEqual(["a"]);
    }));
});

describe("keys", () => {
  test.each(["a", "b"] as const)("removing the key on %s closes the stream at once", (side) =>
    simulateMesh(async (sim) => {
      const pair = await openPair(sim);
      await pair.sendFor(1000);
      const { keyring } = pair[side];
      keyring.add(NEW_KEY);
      keyring.use(NEW_KEY);
      expect(pair[side].tcpPeers).toHaveLength(1);
      keyring.remove(KEY);
      expect(pair[side].tcpPeers).toEqual([]);
      await sim.sleep(10);
      const count = pair.received.length;
      await pair.sendFor(200);
      expect(pair.received).toHaveLength(count);
    }),
  );

  test("a rotation under load loses no message and continues on TCP", () =>
    simulateMesh(async (sim) => {
      const { a, b, ...pair } = await openPair(sim);
      for (const step of ["add", "use", "remove"] as const) {
        for (const { keyring } of [a, b]) {
          await pair.sendFor(1000);
          keyring[step](step === "remove" ? KEY : NEW_KEY);
        }
      }
      await pair.sendFor(3000);
      expect(a.tcpPeers).toEqual(["b"]);
      await pair.expectNoLoss();
    }));

  test("no two streams or directions share a key", () =>
    simulateMesh(async (sim) => {
      const { tap, ...pair } = await openPair(sim);
      for (let round = 0; round < 2; round++) {
        await pair.sendFor(1000);
        await sim.sleep(3000);
      }
      // The first frame of each stream has the same nonce and no content, so only its key differs.
      const firstFrames = tap.written.filter(({ length }) => length === 26);
      expect(firstFrames).toHaveLength(2);
      expect(firstFrames[0]).not.toEqual(firstFrames[1]);
    }));
});

describe("a stranger", () => {
  test("cannot replay a stream or displace the current one, and gets no response", () =>
    simulateMesh(async (sim) => {
      const { b, tap, received, ...pair } = await openPair(sim);
      const connect = await openStranger(sim);
      await pair.sendFor(1000);
      const replay = connect(...tap.written);
      await pair.sendFor(1000);
      expect(replay).toEqual({ receivedBytes: 0, isEnded: true });
      expect([b.tcpPeers, tap.sockets.length]).toEqual([["a"], 1]);
      expect(new Set(received).size).toBe(received.length);
    }));

  test("cannot make a node buffer a frame, even with a valid session token", () =>
    simulateMesh(async (sim) => {
      const { tap, ...pair } = await openPair(sim);
      const connect = await openStranger(sim);
      await pair.sendFor(1000);
      const attempt = connect(tap.written[0]!, Uint8Array.of(100, 0, 0, 0));
      await sim.sleep(50);
      expect(attempt).toEqual({ receivedBytes: 0, isEnded: true });
    }));

  test("holds at most 64 connections for 2 s, and does not keep a member out", () =>
    simulateMesh(async (sim) => {
      const { a, b, ...pair } = await openPair(sim);
      const connect = await openStranger(sim);
      const random = seededRandom(seedFor("strangers"));
      const attempts = [];
      while (attempts.length < 200) {
        attempts.push(connect(Uint8Array.of(randomBelow(random, 256))));
        if (random() < 0.05) await sim.sleep(20 * random());
      }
      await sim.sleep(100);
      expect(b.process.usage.sockets).toBe(IDLE_SOCKETS + 64);
      await pair.sendFor(2100);
      expect(attempts.filter(({ isEnded }) => !isEnded)).toEqual([]);
      expect(a.tcpPeers).toEqual(["b"]);
    }));
});

describe("a mesh", () => {
  test("uses TCP for a large sync, but not for occasional writes", () =>
    simulateMesh(async (sim) => {
      const source = await sim.open("source");
      fill(source, 2000, 10_000);
      const newcomer = await sim.open("new", { seeds: ["source"] });
      await newcomer.joined();
      expect(newcomer.status()).toMatchObject({ keyCount: 2000, tcpPeers: ["source"] });
      // Over UDP alone, the 20 MB would take 18,000 datagrams.
      expect(sim.process("source").usage.datagramsSent).toBeLessThan(6000);
      for (let i = 0; i < 50; i++) {
        source.set("counter", i);
        await sim.sleep(100);
      }
      for (const host of ["source", "new"]) expect(sim.host(host).tcp.connections.size).toBe(0);
    }));

  test("applies partition() to an open stream", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      await writeFor(sim, a, 1000);
      b.partition(["a"]);
      const before = b.status();
      await writeFor(sim, a, 200);
      expect(before.tcpPeers).toEqual(["a"]);
      expect(b.status().keyCount).toBe(before.keyCount);
      b.partition([]);
      await sim.until(() => b.status().keyCount === a.status().keyCount);
    }));

  test("applies a fault plan to an open stream", () =>
    simulateMesh(async (sim) => {
      const b = await sim.open("b");
      const rules = [{ kind: "loss", rate: 1, afterMs: 2000, untilMs: 4000 }] as const;
      const a = await sim.open("a", { seeds: ["b"], faults: { rules } });
      await writeFor(sim, a, 2050);
      const before = b.status();
      await writeFor(sim, a, 1500);
      expect(before.tcpPeers).toEqual(["a"]);
      expect(b.status().keyCount).toBe(before.keyCount);
      await sim.until(() => b.status().keyCount === a.status().keyCount);
    }));
});

test("streams are encoded as this protocol version specifies", () =>
  simulateMesh(async (sim) => {
    const { tap, ...pair } = await openPair(sim);
    await pair.sendFor(1000);
    const [preamble, first] = tap.written.map((bytes) => Buffer.from(bytes).toString("hex"));
    expect([preamble, first]).toMatchInlineSnapshot(`
      [
        "db5770fe01000000",
        "1000000000000000000039500de774a6bf67c7c82bc997515d62",
      ]
    `);
  }));
