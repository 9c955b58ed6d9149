/** Tests `publish()`, `send()` and `subscribe()` in virtual time. */
import { isDeepStrictEqual } from "node:util";
import { describe, expect, test, vi } from "vitest";

import { FaultInjector } from "../../lib/faults/fault_injector.ts";
import { nodeId } from "../../lib/ids.ts";
import { seededRandom } from "../../lib/random.ts";
import type { TransportHandlers } from "../../lib/transport/transport.ts";
import { APPLICATION, withType } from "../../mesh/node/message.ts";
import {
  decodeMessageFrame,
  encodeMessage,
  encodeMessageFrame,
  type MessageFrame,
} from "../../mesh/messaging/frame.ts";
import {
  InvalidTypeError,
  InvalidValueError,
  Mesh,
  MeshClosedError,
  type MeshMessage,
  type MeshTransport,
  type Value,
} from "../../mesh/mod.ts";
import { heapBytes } from "../support/hostile.ts";
import { runs } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { countTraffic, noise } from "./traffic_helpers.ts";

const MIB = 1024 * 1024;

const SEEDS = Array.from({ length: runs(1, 20) }, (_, index) => String(index + 1));

describe("the API", () => {
  test("publish reaches every member and the sender, and send reaches only its addressee", () =>
    simulateMesh(async (sim) => {
      const [a, b, c] = await sim.openAll(["a", "b", "c"]);
      const received = [a, b, c].map((mesh) => {
        const messages: MeshMessage[] = [];
        mesh.subscribe("t", (message) => void messages.push(message));
        return messages;
      });
      expect(a.publish("t", { n: 1 })).toEqual({ queued: 2, dropped: [] });
      expect(a.send("b", "t", Uint8Array.of(2))).toEqual({ queued: 1, dropped: [] });
      expect(a.send("a", "t", 3)).toEqual({ queued: 0, dropped: [] });
      a.publish("other", 4);
      await sim.sleep(100);
      expect(received).toEqual([
        [fromA({ n: 1 }), fromA(3)],
        [fromA({ n: 1 }), fromA(Uint8Array.of(2))],
        [fromA({ n: 1 })],
      ]);
      expect(b.status().storage.entries).toBe(0);
    }));

  test("neither the sender nor a listener can modify what another listener receives", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      for (const mesh of [a, b]) mesh.subscribe<number[]>("t", ({ value }) => void value.fill(9));
      const received = [collect(a), collect(b)];
      const sent = [[1], Uint8Array.of(1)];
      for (const value of sent) a.publish("t", value);
      expect(sent).toEqual([[1], Uint8Array.of(1)]);
      for (const value of sent) value.fill(8);
      await sim.sleep(100);
      for (const values of received) expect(values).toEqual([[1], Uint8Array.of(1)]);
    }));

  test("keeps the order when a listener publishes, and stops at unsubscribe", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const unsubscribe = a.subscribe("t", () => {
        unsubscribe();
        a.publish("t", 2);
      });
      const received = [collect(a), collect(b)];
      a.publish("t", 1);
      a.publish("t", 3);
      await sim.sleep(100);
      for (const values of received) expect(values).toEqual([1, 2, 3]);
    }));

  test("rejects bad input with one error and sends nothing", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const received = [collect(a), collect(b)];
      const listener = vi.fn<() => void>();
      const long = "x".repeat(1025);
      const calls = [
        ["publish", [1, 1], InvalidTypeError, "topic must be a string, got a number"],
        ["publish", ["", 1], InvalidValueError, "topic must have 1 to 1024 characters, got 0"],
        ["publish", ["\uD800", 1], InvalidValueError, "topic must be valid Unicode"],
        ["publish", ["t"], InvalidTypeError, "value must be JSON or a Uint8Array, got undefined"],
        ["publish", ["t", new Uint8Array(4 * MIB + 1)], InvalidValueError, "at most 4194304 bytes"],
        ["publish", ["t", "é".repeat(2 * MIB)], InvalidValueError, "at most 4194304 bytes"],
        ["publish", ["t", 1, { ack: true }], InvalidValueError, "cannot use ack with publish()"],
        ["send", [undefined, "t", 1], InvalidTypeError, "memberId must be a string"],
        ["send", ["nobody", long, 1], InvalidValueError, "1 to 1024 characters, got 1025"],
        ["send", ["b", "t", 1, { ack: true }], InvalidValueError, "cannot use ack with send()"],
        ["subscribe", [long, listener], InvalidValueError, "1 to 1024 characters, got 1025"],
        ["subscribe", ["t"], InvalidTypeError, "listener must be a function"],
        ["subscribe", ["t", listener, { once: true }], InvalidValueError, "cannot use once"],
      ] as const;
      for (const [method, args, type, message] of calls) {
        const call = (): unknown => Reflect.apply(Reflect.get(a, method), a, args);
        expect(call).toThrow(type);
        expect(call).toThrow(message);
      }
      await a.close();
      expect(() => a.publish("t", 1)).toThrow(MeshClosedError);
      expect(() => a.send("b", "t", 1)).toThrow(MeshClosedError);
      expect(() => a.subscribe("t", listener)).toThrow(MeshClosedError);
      expect(received).toEqual([[], []]);
    }));

  test("reports and counts messages to members that are unknown, dead, blocked or too slow", () =>
    simulateMesh(async (sim) => {
      const [a] = await sim.openAll(["a", "b", "c"]);
      expect(a.send("nobody", "t", 1)).toEqual({ queued: 0, dropped: unreachable("nobody") });
      a.partition(["c"]);
      expect(a.publish("t", 1)).toEqual({ queued: 1, dropped: unreachable("c") });
      a.partition([]);
      await sim.sleep(100);
      sim.kill("b");
      const results = range(8).map(() => a.send("b", "t", new Uint8Array(4 * MIB)));
      expect(results.flatMap(({ dropped }) => dropped)).toEqual([
        { id: "b", reason: "queue-full" },
      ]);
      const peer = () => a.peers.find(({ id }) => id === "b")!;
      expect(peer().messageBacklogBytes).toBeGreaterThan(28 * MIB);
      await sim.until(() => peer().status === "dead");
      expect(peer().messageBacklogBytes).toBe(0);
      expect(a.send("b", "t", 1).dropped).toEqual(unreachable("b"));
      expect(a.metrics()).toContain("mesh_dropped_messages_total 11\n");
    }));
});

describe.each(SEEDS)("over UDP, seed %s", (seed) => {
  const simulate = (run: (sim: MeshSimulation) => Promise<void>) => simulateMesh(run, { seed });

  test("delivers everything in order at 10% loss with reordering, up to close()", () =>
    simulate(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const rules = [
        { kind: "loss", rate: 0.1 },
        { kind: "duplicate", rate: 0.1, copies: 1 },
        { kind: "reorder", rate: 0.3, delayMs: 40 },
      ] as const;
      sim.cluster.network.inject(new FaultInjector({ rules }, seed));
      const received = collect(b, ["t", "u"]);
      for (let i = 0; i < 10_500; i++) {
        if (i % 3 === 0) a.send("b", "u", i);
        else a.publish("t", i);
        if (i < 500) await sim.sleep(2);
      }
      const large = Buffer.from(noise(seed, 300_000))
        .toString("hex")
        .padEnd(4 * MIB - 2);
      a.publish("t", large);
      a.publish("t", "last");
      await a.close();
      expect(isDeepStrictEqual(received, [...range(10_500), large, "last"])).toBe(true);
    }));

  test("packs a burst into few bytes, and leaves no timer afterward", async () => {
    expect(await timersAfterBurst(10_000, seed)).toBe(await timersAfterBurst(0, seed));
  });

  test("a node that has just joined reaches every member, and each can reply", () =>
    simulate(async (sim) => {
      const members = await sim.openAll(["a", "b", "c", "d"]);
      for (const mesh of members)
        mesh.subscribe("ask", ({ from }) => mesh.send(from, "t", mesh.id));
      for (let start = 0; start < 2; start++) {
        const newcomer = await sim.open("e", { seeds: ["a"] });
        const replies = collect(newcomer);
        await newcomer.joined();
        newcomer.publish("ask", null);
        await sim.sleep(500);
        expect(new Set(replies)).toEqual(new Set(["a", "b", "c", "d"]));
        sim.kill("e");
      }
    }));

  test("does not deliver what was sent into a partition after its sides have failed", () =>
    simulate(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const received = collect(b);
      sim.partition(["a"]);
      a.publish("t", "old");
      await sim.until(() => a.status().alive + b.status().alive === 0);
      a.on("peer", () => a.publish("t", "new"));
      sim.heal();
      await sim.sleep(20_000);
      expect(received).toEqual(["new"]);
    }));

  test("delivers what a node sends after a pause, before it hears that it was declared dead", () =>
    simulate(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const received = collect(b);
      a.publish("t", "queued");
      sim.process("a").pause();
      sim.partition(["a"]);
      await sim.until(() => b.status().alive === 0);
      sim.heal();
      sim.process("a").resume();
      a.publish("t", "new");
      await sim.sleep(1000);
      expect(received).toEqual(["queued", "new"]);
    }));

  test.each(["a", "b"])("partition() on %s blocks messages, and nothing waits for them", (id) =>
    simulate(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const received = collect(b);
      const blocker = id === "a" ? a : b;
      a.publish("t", "before");
      await sim.sleep(50);
      a.publish("t", "queued");
      blocker.partition("all");
      a.publish("t", "x".repeat(100_000));
      await sim.sleep(50);
      blocker.partition([]);
      a.publish("t", "after");
      await sim.sleep(50);
      expect(received).toEqual(["before", "after"]);
    }),
  );

  test("a flood on a slow link neither delays writes much nor causes a suspicion", () =>
    simulate(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      let busyUntilMs = 0;
      // The link from a carries 500 kB per second.
      sim.cluster.network.inject({
        decide(from, _to, nowMs, bytes) {
          if (from === "a") busyUntilMs = Math.max(nowMs, busyUntilMs) + bytes.length / 500;
          const delayMs = from === "a" ? busyUntilMs - nowMs : 0;
          const copies = [{ delayMs, bytes: undefined, toSender: false }];
          return { kind: "deliver", firings: [], copies };
        },
      });
      const received = collect(b);
      const value = noise(seed, MIB);
      for (let second = 0; second < 6; second++) {
        while (a.publish("t", value).queued > 0);
        a.set("key", second);
        await sim.sleep(1000);
        expect(b.get("key")).toBe(second);
        expect([...a.peers, ...b.peers].map(({ status }) => status)).toEqual(["alive", "alive"]);
      }
      expect(received.length).toBeGreaterThan(1);
    }));

  test("close() does not wait long for a peer that has stopped", () =>
    simulate(async (sim) => {
      const [a] = await sim.openAll(["a", "b"]);
      sim.kill("b");
      a.publish("t", new Uint8Array(MIB));
      const startMs = sim.nowMs();
      await a.close();
      expect(sim.nowMs() - startMs).toBeLessThan(2500);
      expect(sim.process("a").usage.timers).toBe(0);
    }));
});

describe("over a transport that does not retransmit", () => {
  test.each(SEEDS)("restores the order and removes duplicates, seed %s", (seed) =>
    simulateMesh(async (sim) => {
      const { network, a, b, received } = await openPair(sim);
      const random = seededRandom(seed);
      network.delaysOf = () => [random() * 500, random() * 3000];
      for (const i of range(300)) {
        a.publish("t", i % 50 === 0 ? String(i).padEnd(100_000) : i);
        await sim.sleep(1);
      }
      await sim.sleep(5000);
      expect(received.map(Number)).toEqual(range(300));
      expect(b.metrics()).toContain("mesh_lost_messages_total 0\n");
    }),
  );

  test("skips lost and corrupted messages after a second, counts them and ignores late copies", () =>
    simulateMesh(async (sim) => {
      const { network, a, b, received } = await openPair(sim);
      let count = 0;
      network.delaysOf = (bytes) => {
        count += 1;
        if (count === 3) bytes[bytes.length - 5]! ^= 1;
        return count === 1 || count === 6 ? [3000] : [1];
      };
      for (const value of [0, 1, 2, 3, "x".repeat(100_000), 5]) {
        a.publish("t", value);
        await sim.sleep(5);
      }
      await sim.sleep(900);
      expect(received).toEqual([]);
      await sim.sleep(150);
      expect(received).toEqual([1, 3, 5]);
      await sim.sleep(5000);
      expect(received).toEqual([1, 3, 5]);
      expect(b.metrics()).toContain("mesh_lost_messages_total 3\n");
    }));

  test("resumes after a whole window has been lost", () =>
    simulateMesh(async (sim) => {
      const { network, a, received } = await openPair(sim);
      network.delaysOf = () => [];
      a.publish("t", new Uint8Array(MIB));
      a.publish("t", "next");
      await sim.sleep(100);
      network.delaysOf = () => [1];
      await sim.sleep(2500);
      expect(received).toEqual(["next"]);
    }));

  test("ignores replayed history after either node restarts or the sender is reaped", () =>
    simulateMesh(async (sim) => {
      const { network, a, b, received } = await openPair(sim);
      a.publish("t", 1);
      await a.close();
      await sim.sleep(100);
      expect(b.removeMember("a")).toBe(true);
      network.replay("b");
      // This frame is still on its way when its sender has restarted.
      const second = await network.open("a", ["b"]);
      network.delaysOf = () => [500];
      second.publish("t", "late");
      await second.close();
      network.delaysOf = () => [1];
      await sim.sleep(10);
      (await network.open("a", ["b"])).publish("t", 2);
      await sim.sleep(1000);
      expect(received).toEqual([1, 2]);
      sim.host("b").powerCut();
      const restarted = collect(await network.open("b", ["a"]));
      network.replay("b");
      await sim.sleep(2000);
      expect(restarted).toEqual([]);
    }));

  test("bounds the memory for a peer that never completes a message or fills a gap", () =>
    simulateMesh(async (sim) => {
      const { network, a, received } = await openPair(sim);
      a.publish("t", 1);
      await sim.sleep(10);
      const valid = decodeMessageFrame(network.history[0]!.bytes.subarray(1))!;
      const inject = (id: string, fields: Partial<MessageFrame>): void => {
        const frame = { ...valid, sender: { ...valid.sender, id }, ...fields };
        network.deliver("b", withType(APPLICATION, encodeMessageFrame(frame)));
      };
      const before = heapBytes();
      const content = new Uint8Array(31 * 1024);
      for (const i of range(1000)) {
        inject("endless", { flags: i === 0 ? 1 : 0, offset: i * 32 * 1024, content });
        inject("gaps", { offset: (i + 1) * MIB, content });
        inject("topics", { start: i * MIB, offset: i * MIB, content: encodeMessage(`${i}`, "1") });
      }
      expect(heapBytes() - before).toBeLessThan(10 * MIB);
      for (const sender of range(runs(0, 60)))
        for (const i of range(128))
          inject(`many${sender}`, { flags: i === 0 ? 1 : 0, offset: i * 32 * 1024, content });
      expect(heapBytes() - before).toBeLessThan(140 * MIB);
      inject("malformed", { content: encodeMessage("t", "{") });
      inject("truncated", { content: encodeMessage("t", "123").subarray(0, -1) });
      a.publish("t", 2);
      await sim.sleep(10);
      expect(received).toEqual([1, 2]);
    }));
});

/** A network that routes by node ID and lets a test decide the fate of each frame. */
class ScriptedNetwork {
  /** Returns the delay of each copy of an application frame. */
  delaysOf: (bytes: Uint8Array) => number[] = () => [1];
  readonly history: { readonly to: string; readonly bytes: Uint8Array }[] = [];
  readonly #sim: MeshSimulation;
  readonly #handlers = new Map<string, TransportHandlers>();

  constructor(sim: MeshSimulation) {
    this.#sim = sim;
  }

  async open(id: string, peers: readonly string[]): Promise<Mesh> {
    const transport: MeshTransport = {
      self: nodeId(id),
      start: async (handlers) => void this.#handlers.set(id, handlers),
      send: async (to, bytes) => {
        const isFrame = bytes[0] === APPLICATION;
        if (isFrame) this.history.push({ to, bytes });
        for (const delayMs of isFrame && to === "b" ? this.delaysOf(bytes) : [1])
          this.#sim.cluster.after(delayMs, () => this.deliver(to, bytes));
      },
      close: async () => void this.#handlers.delete(id),
    };
    const { platform } = this.#sim.host(id).spawn();
    const mesh = await Mesh.open({ transport, peers, platform });
    await mesh.joined();
    return mesh;
  }

  deliver(to: string, bytes: Uint8Array): void {
    this.#handlers.get(to)?.message(bytes, "");
  }

  replay(id: string): void {
    for (const { to, bytes } of this.history) if (to === id) this.deliver(to, bytes);
  }
}

async function openPair(sim: MeshSimulation) {
  const network = new ScriptedNetwork(sim);
  const b = await network.open("b", []);
  const a = await network.open("a", ["b"]);
  return { network, a, b, received: collect(b) };
}

/** Checks that a burst arrives in few bytes, and returns the number of timers afterward. */
function timersAfterBurst(count: number, seed: string): Promise<number> {
  return simulateMesh(
    async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      await sim.sleep(10_000);
      const received = collect(b);
      const trafficBytes = countTraffic(sim);
      for (let i = 0; i < count; i++) a.publish("t", i);
      await sim.sleep(200);
      expect(received).toHaveLength(count);
      expect(trafficBytes()).toBeLessThan(100_000);
      return sim.process("a").usage.timers + sim.process("b").usage.timers;
    },
    { seed },
  );
}

function fromA(value: Value): MeshMessage {
  return { topic: "t", value, from: "a" };
}

function unreachable(id: string) {
  return [{ id, reason: "unreachable" }];
}

function collect(mesh: Mesh, topics = ["t"]): Value[] {
  const values: Value[] = [];
  for (const topic of topics) mesh.subscribe(topic, ({ value }) => void values.push(value));
  return values;
}

function range(length: number): number[] {
  return [...Array(length).keys()];
}
