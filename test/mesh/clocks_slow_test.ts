/** Tests that a skewed clock is reported and outvoted, and that it does not reorder writes. */
import { describe, expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { runs } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { createMemoryNetwork, openWithTransport } from "./membership/membership_helpers.ts";

const HOUR_MS = 3_600_000;
const IDS = ["a", "b", "c", "d", "e"];
const WRITE_COUNT = runs(30, 10_000);

/** Time in which every node exchanges a probe with every other node. */
const SETTLE_MS = 10_000;

/** The documented time within which a node records a step of its wall clock. */
const NOTICE_MS = 100;

/** Starts one node for each wall clock offset, in order. */
async function startMesh(
  sim: MeshSimulation,
  skewsMs: readonly number[],
  pauseMs = 3000,
): Promise<Mesh[]> {
  const nodes: Mesh[] = [];
  for (const [i, skewMs] of skewsMs.entries()) {
    sim.host(IDS[i]!).clockSkewMs = skewMs;
    nodes.push(await sim.open(IDS[i]!, { seeds: ["a"] }));
    await sim.sleep(pauseMs);
  }
  await sim.sleep(SETTLE_MS);
  return nodes;
}

/** Samples mesh time for a while and returns its distinct errors, rounded to 100 ms. */
async function sampleErrorsMs(
  sim: MeshSimulation,
  nodes: readonly Mesh[],
  forMs = SETTLE_MS,
): Promise<number[]> {
  const { wallMs } = sim.host("reference").spawn().platform;
  const errorsMs = new Set<number>();
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += 100) {
    for (const mesh of nodes) errorsMs.add(100 * Math.round((mesh.nowMs() - wallMs()) / 100));
    await sim.sleep(100);
  }
  return [...errorsMs];
}

function expectSkewed(nodes: readonly Mesh[], ids: readonly string[]): void {
  for (const mesh of nodes) expect(mesh.status().skewedNodes.toSorted()).toEqual(ids);
}

const CLOCKS = ["a", "c"].flatMap((skewedId) =>
  [HOUR_MS, -HOUR_MS].map((aheadMs) => [skewedId, aheadMs] as const),
);

describe.each(CLOCKS)("when the clock of %s is off by %i ms", (skewedId, aheadMs) => {
  const skewsMs = IDS.map((id) => (id === skewedId ? aheadMs : 0));

  test(`the latest write wins in each of ${WRITE_COUNT} rounds, even if it comes from a partitioned node`, () =>
    simulateMesh(
      async (sim) => {
        const nodes = await startMesh(sim, skewsMs);
        const random = seededRandom("writes");
        const pick = (): Mesh => nodes[randomBelow(random, nodes.length)]!;
        for (let value = 0; value < WRITE_COUNT; value++) {
          const last = pick();
          const isPartitioned = random() < 0.2;
          if (isPartitioned) sim.partition([last.id]);
          for (const mesh of [pick(), last]) {
            mesh.set("x", [value, mesh.id]);
            await sim.sleep(100);
          }
          sim.heal();
          await sim.sleep(isPartitioned ? 2000 : 100);
          expect(nodes.map((mesh) => mesh.get("x"))).toEqual(IDS.map(() => [value, last.id]));
          if (value % 10 !== 0) continue;
          // Also make the clock jump while the node is running. A jump ahead counts as a suspension
          // until a peer answers, which takes one round trip after the node has noticed it.
          sim.host(skewedId).clockSkewMs = value % 20 === 0 ? aheadMs : 0;
          await sim.sleep(NOTICE_MS + 20);
        }
      },
      { timeLimitMs: 10 * HOUR_MS },
    ));

  test.each([0, 3000])(
    "mesh time is correct and the node is named until it leaves (starts %i ms apart)",
    (pauseMs) =>
      simulateMesh(async (sim) => {
        const nodes = await startMesh(sim, skewsMs, pauseMs);
        expect(await sampleErrorsMs(sim, nodes)).toEqual([0]);
        expectSkewed(nodes, [skewedId]);
        const [skewed] = nodes.splice(IDS.indexOf(skewedId), 1);
        expect(skewed!.status().clockSkewMs).toBeCloseTo(aheadMs, -2);
        await skewed!.close();
        await sim.sleep(2000);
        expectSkewed(nodes, []);
      }),
  );
});

test.each([
  [[0, HOUR_MS]],
  [[0, -HOUR_MS]],
  [[0, 0, HOUR_MS, HOUR_MS]],
  [[0, HOUR_MS, -HOUR_MS]],
  [[0, 950, -950]],
])("reports the offsets %j without naming a node", (skewsMs) =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(sim, skewsMs);
    expectSkewed(nodes, []);
    expect(await sampleErrorsMs(sim, nodes)).toEqual([0]);
    for (const { id, clockSkewMs } of nodes.flatMap(({ peers }) => peers))
      expect(clockSkewMs).toBeCloseTo(skewsMs[IDS.indexOf(id)]!, -2);
  }),
);

test("all nodes settle on the same time if the majority agrees only roughly", () =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(sim, [HOUR_MS, 0, 300, 600, -300]);
    expectSkewed(nodes, ["a"]);
    expect(await sampleErrorsMs(sim, nodes)).toEqual([300]);
  }));

test.each([1, 3])("mesh time follows when all %i wall clocks are corrected", (count) =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(
      sim,
      Array.from({ length: count }, () => HOUR_MS),
    );
    for (const { id } of nodes) sim.host(id).clockSkewMs = 0;
    await sim.sleep(SETTLE_MS);
    expect(await sampleErrorsMs(sim, nodes)).toEqual([0]);
  }),
);

test("a node notices a suspension that follows the correction of its fast clock", () =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(sim, [0, 0, HOUR_MS]);
    sim.host("c").clockSkewMs = 0;
    await sim.sleep(NOTICE_MS);
    sim.process("c").suspend();
    await sim.sleep(60_000);
    sim.process("c").resume();
    expect(await sampleErrorsMs(sim, nodes, 100)).toEqual([0]);
  }));

test("a node whose clock jumped keeps the majority's time while it is isolated", () =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(sim, [0, 0, 0]);
    sim.host("a").clockSkewMs = HOUR_MS;
    // The node assumes that it was suspended, until a peer answers.
    expect(await sampleErrorsMs(sim, nodes, 100)).toEqual([HOUR_MS, 0]);
    expect(await sampleErrorsMs(sim, nodes)).toEqual([0]);
    expectSkewed(nodes, ["a"]);
    sim.partition(["a"]);
    expect(await sampleErrorsMs(sim, nodes, 30_000)).toEqual([0]);
  }));

describe.each([-HOUR_MS, -5000, 5000, HOUR_MS])(
  "an isolated node, outvoted by %i ms,",
  (skewMs) => {
    /** Isolates node c, and then applies each step and lets the node notice it. */
    async function isolate(sim: MeshSimulation, steps: readonly string[]): Promise<Mesh> {
      const mesh = (await startMesh(sim, [0, 0, skewMs]))[2]!;
      sim.partition(["c"]);
      await sim.until(() => mesh.status().alive === 0);
      for (const step of steps) {
        if (step.includes("correction")) sim.host("c").clockSkewMs = 0;
        if (step.includes("suspension")) {
          sim.process("c").suspend();
          await sim.sleep(60_000);
          sim.process("c").resume();
        }
        await sim.sleep(NOTICE_MS);
      }
      return mesh;
    }

    test.each([
      "suspension",
      "correction, suspension",
      "suspension, correction",
      "suspension, suspension, correction, suspension",
    ])("has the right time after a %s", (steps) =>
      simulateMesh(async (sim) => {
        const mesh = await isolate(sim, steps.split(", "));
        expect(await sampleErrorsMs(sim, [mesh])).toEqual([0]);
        expect(mesh.status().clockSkewMs).toBeCloseTo(sim.host("c").clockSkewMs, -2);
      }),
    );

    test("learns the time from its peers after a correction during a suspension", () =>
      simulateMesh(async (sim) => {
        const mesh = await isolate(sim, ["correction and suspension"]);
        sim.heal();
        await sim.until(() => mesh.status().alive === 2);
        await sim.sleep(SETTLE_MS);
        expect(await sampleErrorsMs(sim, [mesh])).toEqual([0]);
      }));
  },
);

test("the majority keeps its time when it merges with an older, skewed minority", () =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(sim, [HOUR_MS, HOUR_MS, 0, 0, 0]);
    sim.partition(["a", "b"]);
    await sim.sleep(40_000);
    expect(await sampleErrorsMs(sim, nodes)).toEqual([HOUR_MS, 0]);
    sim.heal();
    expect(await sampleErrorsMs(sim, nodes.slice(2))).toEqual([0]);
    expect(await sampleErrorsMs(sim, nodes)).toEqual([0]);
    expectSkewed(nodes, ["a", "b"]);
  }));

test("reports that were delayed by a pause do not move mesh time", () =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(sim, [0, 0, 0]);
    sim.process("a").pause();
    await sim.sleep(4000);
    sim.partition(["a"]);
    await sim.sleep(2000);
    sim.process("a").resume();
    expect(await sampleErrorsMs(sim, nodes)).toEqual([0]);
  }));

test("a node that missed a correction does not undo it after the majority has left", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await startMesh(sim, [-HOUR_MS, 0]);
    sim.partition(["a"]);
    const c = await sim.open("c", { seeds: ["b"] });
    await sim.sleep(SETTLE_MS);
    await c.close();
    sim.heal();
    await sim.sleep(SETTLE_MS);
    expect(await sampleErrorsMs(sim, [a!, b!])).toEqual([0]);
  }));

test("an outvoted node whose clock jumps while it is alone learns the time from a new peer", () =>
  simulateMesh(async (sim) => {
    const [a, ...others] = await startMesh(sim, [HOUR_MS, 0, 0]);
    for (const mesh of others) await mesh.close();
    await sim.sleep(SETTLE_MS);
    sim.host("a").clockSkewMs = 2 * HOUR_MS;
    const d = await sim.open("d", { seeds: ["a"] });
    await sim.sleep(SETTLE_MS);
    expect(await sampleErrorsMs(sim, [a!, d])).toEqual([0]);
  }));

test("an outvoted clock does not lengthen a TTL after the majority has left", () =>
  simulateMesh(async (sim) => {
    const [a, , c] = await startMesh(sim, [0, 0, HOUR_MS]);
    await a!.close();
    await sim.sleep(SETTLE_MS);
    c!.set("x", 1, { ttlMs: 100 });
    await sim.sleep(200);
    expect(c!.get("x")).toBeUndefined();
  }));

test("a node with a wrong clock has mesh time as soon as it has joined, even if probes are lost", () =>
  simulateMesh(async (sim) => {
    const network = createMemoryNetwork(sim);
    const a = await openWithTransport(sim, { id: "a", transport: network.transport("a") });
    await a.joined();
    const transport = network.transport("b");
    const send = transport.send.bind(transport);
    transport.send = (to, bytes, options) =>
      options?.unreliable ? Promise.resolve() : send(to, bytes, options);
    sim.host("b").clockSkewMs = HOUR_MS;
    const b = await openWithTransport(sim, { id: "b", peers: ["a"], transport });
    await b.joined();
    expect(b.nowMs()).toBeCloseTo(a.nowMs(), -2);
  }));

test("mesh time stays put if every wall clock steps from slightly slow to slightly fast", () =>
  simulateMesh(async (sim) => {
    const nodes = await startMesh(sim, [0, 0, 0]);
    for (const skewMs of [-600, 600]) {
      for (const { id } of nodes) sim.host(id).clockSkewMs = skewMs;
      expect(await sampleErrorsMs(sim, nodes)).toEqual([0]);
    }
  }));
