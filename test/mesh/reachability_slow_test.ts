/** Tests members that are alive behind a broken link, and members that have been replaced. */
import { describe, expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { seededRandom } from "../../lib/random.ts";
import { seeds } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { recordEvents } from "./membership/membership_helpers.ts";
import { durationMs, fill, limitBandwidth, countBytes } from "./scenarios.ts";

const NAMES = ["a", "b", "c"] as const;

async function openSettled(sim: MeshSimulation): Promise<[Mesh, Mesh, Mesh]> {
  const meshes = await sim.openAll(NAMES);
  await sim.sleep(10_000);
  return meshes;
}

describe.each<[string, (sim: MeshSimulation, a: Mesh) => () => void]>([
  ["in both directions", (sim) => sim.drop(({ from, to }) => from !== "b" && to !== "b")],
  ["from a to c", (sim) => sim.drop(({ from, to }) => from === "a" && to === "c")],
  ["from c to a", (sim) => sim.drop(({ from, to }) => from === "c" && to === "a")],
  [
    "by partition()",
    (_, a) => {
      a.partition(["c"]);
      return () => a.partition([]);
    },
  ],
])("if the link between a and c is broken %s", (_, breakLink) => {
  test("replicated() ends, and the data arrives through b", () =>
    simulateMesh(async (sim) => {
      const [a, , c] = await openSettled(sim);
      breakLink(sim, a);
      for (const limitMs of [6000, 100]) {
        c.set("k", limitMs);
        const result = c.replicated();
        expect(await durationMs(sim, result)).toBeLessThan(limitMs);
        expect(await result).toEqual({ confirmed: ["b"], unconfirmed: ["a"] });
        await sim.until(() => a.get("k") === limitMs, 3000);
      }
    }));

  test("both report it, messages are dropped, and they arrive again after healing", () =>
    simulateMesh(async (sim) => {
      const [a, b, c] = await openSettled(sim);
      const events = [a, b, c].map(recordEvents);
      const received: unknown[] = [];
      a.subscribe("topic", ({ value }) => received.push(value));
      const heal = breakLink(sim, a);
      await sim.sleep(60_000);
      expect(c.peers).toContainEqual(
        expect.objectContaining({ id: "a", status: "alive", isReachable: false }),
      );
      expect(c.publish("topic", 1)).toEqual({
        queued: 1,
        dropped: [{ id: "a", reason: "unreachable" }],
      });
      expect(sim.cluster.warnings.map(({ message }) => message)).toContainEqual(
        expect.stringContaining("member a is unreachable"),
      );
      heal();
      await sim.sleep(1500);
      c.publish("topic", 2);
      expect(await c.replicated()).toEqual({ confirmed: ["a", "b"], unconfirmed: [] });
      await sim.sleep(100);
      expect(received).toEqual([2]);
      expect(events).toEqual([
        ["c unreachable", "c reachable"],
        [],
        ["a unreachable", "a reachable"],
      ]);
    }));
});

test("a sender finds a broken link in a large mesh before its next probe of that member", () =>
  simulateMesh(async (sim) => {
    const names = Array.from({ length: 24 }, (_, index) => `n${index}`);
    const [sender, ...others] = await sim.openAll(names, { seeds: ["n0"] });
    await sim.sleep(10_000);
    const broken = new Set(["n5", "n12", "n20"]);
    sim.drop(({ from, to }) => from === "n0" && broken.has(to));
    sender!.publish("topic", 1);
    await sim.sleep(6000);
    expect(sender!.publish("topic", 2).queued).toBe(others.length - broken.size);
  }));

test("replicated() ends if a member is reachable only across two other members", () =>
  simulateMesh(async (sim) => {
    const names = ["a", "b", "c", "d"] as const;
    const [a] = await sim.openAll(names);
    sim.drop(({ from, to }) => Math.abs(from.charCodeAt(0) - to.charCodeAt(0)) > 1);
    a.set("k", 1);
    const result = a.replicated();
    expect(await durationMs(sim, result)).toBeLessThan(30_000);
    expect((await result).confirmed).toEqual(["b"]);
  }));

test.each<[string, (sim: MeshSimulation) => Promise<unknown>]>([
  [
    "20% packet loss",
    async (sim) => {
      const random = seededRandom("loss");
      sim.drop(() => random() < 0.2);
    },
  ],
  ["a crash", async (sim) => sim.kill("c")],
  ...["a", "c"].map((name): [string, (sim: MeshSimulation) => Promise<void>] => [
    `a pause of node ${name}`,
    async (sim) => {
      sim.process(name).pause();
      await sim.sleep(4500);
      sim.process(name).resume();
    },
  ]),
])("%s does not make a member unreachable", (_, fault) =>
  simulateMesh(async (sim) => {
    const [a] = await openSettled(sim);
    const events = recordEvents(a);
    await sim.sleep(1100);
    a.publish("topic", 0);
    await fault(sim);
    for (let round = 0; round < 120; round++) {
      a.publish("topic", round);
      await sim.sleep(500);
    }
    expect(events.filter((event) => event.includes("reachable"))).toEqual([]);
  }),
);

test("a crashed member delays nothing once a new process has joined at its address", () =>
  simulateMesh(async (sim) => {
    const [a] = await openSettled(sim);
    const events = recordEvents(a);
    sim.kill("c");
    await sim.sleep(300);
    const restarted = await sim.open("c", { id: "new", seeds: NAMES });
    expect(await durationMs(sim, restarted.joined())).toBeLessThan(500);
    for (const mesh of [a, restarted]) {
      mesh.set("k", 1);
      expect(await durationMs(sim, mesh.replicated())).toBeLessThan(100);
    }
    expect(events).toEqual(["new joined", "c failed"]);
  }));

test("a member that wrongly advertises the address of another does not get it declared dead", () =>
  simulateMesh(async (sim) => {
    const [a] = await openSettled(sim);
    const events = recordEvents(a);
    await sim.open("d", { seeds: ["a"], advertise: sim.address("c") });
    await sim.sleep(20_000);
    expect(events.filter((event) => event.startsWith("c "))).toEqual([]);
  }));

test("a download continues from another peer as soon as its source has left", () =>
  simulateMesh(async (sim) => {
    const [source, other] = await sim.openAll(["source", "other"]);
    await other.joined();
    fill(source, 300, 1000);
    await sim.until(() => other.size === 300);
    limitBandwidth(sim, "a", 100_000);
    const receivedBytes = countBytes(sim, "a");
    const a = await sim.open("a", { seeds: ["source"] });
    await sim.until(() => receivedBytes() > 50_000);
    sim.heal();
    sim.drop(({ from, to, bytes }) => from === "source" && to === "a" && bytes.length > 500);
    await source.close();
    expect(await durationMs(sim, a.joined())).toBeLessThan(2000);
    expect(a.size).toBe(300);
  }));

test.each(seeds(3, 50))(
  "writes replicate promptly while old nodes leave just after new ones have joined (seed %s)",
  (seed) =>
    simulateMesh(
      async (sim) => {
        const random = seededRandom(seed);
        await sim.open("seed");
        const serving: Mesh[] = [];
        let startCount = 0;
        const start = async (): Promise<void> => {
          const mesh = await sim.open(`n${startCount++}`, { seeds: ["seed"] });
          await mesh.joined();
          serving.push(mesh);
        };
        const replace = async (): Promise<void> => {
          await sim.sleep(100 * random());
          await start();
          await sim.sleep(100 * random());
          const old = serving.shift()!;
          old.set(old.id, true);
          await old.drain();
          await old.close();
        };
        for (let count = 0; count < 3; count++) await start();
        let slowestMs = 0;
        const stale: string[] = [];
        const write = async (key: string): Promise<void> => {
          const writer = serving[Math.floor(random() * serving.length)]!;
          const readers = [...serving];
          writer.set(key, true);
          // The writer itself may close first.
          const hasEnded = writer.replicated().then(
            () => true,
            () => false,
          );
          slowestMs = Math.max(slowestMs, await durationMs(sim, hasEnded));
          if (!(await hasEnded)) return;
          for (const mesh of readers) if (serving.includes(mesh) && !mesh.get(key)) stale.push(key);
        };
        for (let round = 0; round < 10; round++) {
          const writes = Array.from({ length: 30 }, (_, index) =>
            sim.sleep(10 * index).then(() => write(`${round}/${index}`)),
          );
          await Promise.all([replace(), replace(), ...writes]);
        }
        expect(stale).toEqual([]);
        expect(slowestMs).toBeLessThan(1000);
      },
      { seed },
    ),
);

describe("on slow links", () => {
  test.each(seeds(5, 50))("joined() resolves although one link is broken (seed %s)", (seed) =>
    simulateMesh(
      async (sim) => {
        await sim.openAll(["a", "b"]);
        sim.drop(({ from, to }) => from !== "a" && to !== "a");
        const c = await sim.open("c", { seeds: ["a"] });
        expect(await durationMs(sim, c.joined())).toBeLessThan(60_000);
      },
      { seed, latencyMs: 1200 },
    ),
  );

  test("a node joins a settled mesh of 20 within a few round trips", () =>
    simulateMesh(
      async (sim) => {
        await sim.openAll(Array.from({ length: 19 }, (_, index) => `n${index}`));
        await sim.sleep(40_000);
        const mesh = await sim.open("new", { seeds: ["n0"] });
        expect(await durationMs(sim, mesh.joined())).toBeLessThan(10_000);
      },
      { latencyMs: 300 },
    ));

  test("no message is skipped while it is being retransmitted", () =>
    simulateMesh(
      async (sim) => {
        const [a, b] = await sim.openAll(["a", "b"]);
        await sim.sleep(20_000);
        let receivedCount = 0;
        b.subscribe("topic", () => (receivedCount += 1));
        const random = seededRandom("1");
        sim.drop(() => random() < 0.2);
        for (let index = 0; index < 500; index++) {
          a.send("b", "topic", index);
          await sim.sleep(200);
        }
        await sim.sleep(60_000);
        expect(receivedCount).toBe(500);
      },
      { latencyMs: 1000 },
    ));
});
