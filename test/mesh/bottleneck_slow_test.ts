/** Tests that retries and suspicions do not sustain an overload (congestion collapse). */
import { expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { HELLO } from "../../mesh/transport/datagrams/control.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { recordEvents } from "./membership/membership_helpers.ts";
import { fill } from "./scenarios.ts";
import { openCluster } from "./traffic_helpers.ts";
import { byTier, LONG } from "../support/runs.ts";

/** An idle node sends a probe and an ack per second, and occasionally its member list. */
const IDLE_DATAGRAMS_PER_SECOND_MAX = 3;

/** One queue that all datagrams pass through. */
class Bottleneck {
  readonly #sim: MeshSimulation;
  #busyUntilMs = 0;

  constructor(sim: MeshSimulation, datagramsPerSecond: number, queueMsMax: number) {
    this.#sim = sim;
    sim.drop(() => this.queueMs > queueMsMax);
    sim.cluster.network.inject({
      decide: () => {
        this.stall(1000 / datagramsPerSecond);
        const copies = [{ delayMs: this.queueMs, bytes: undefined, toSender: false }];
        return { kind: "deliver", firings: [], copies };
      },
    });
  }

  get queueMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#sim.nowMs());
  }

  stall(durationMs: number): void {
    this.#busyUntilMs = this.#sim.nowMs() + this.queueMs + durationMs;
  }
}

async function openInTurn(sim: MeshSimulation, size: number): Promise<Mesh[]> {
  const nodes: Mesh[] = [];
  for (let index = 0; index < size; index++) {
    nodes.push(await sim.open(`n${index}`, { seeds: ["n0"] }));
    await sim.sleep(100);
  }
  return nodes;
}

/** Waits until all nodes see each other as alive and have sent only idle traffic for five seconds. */
async function expectIdle(sim: MeshSimulation, nodes: Mesh[], queue: Bottleneck): Promise<void> {
  const sentCount = (): number =>
    nodes.reduce((sum, { id }) => sum + sim.process(id).usage.datagramsSent, 0);
  for (let round = 0; round < 24; round++) {
    const before = sentCount();
    await sim.sleep(5000);
    expect(queue.queueMs).toBeLessThan(20_000);
    const isQuiet = (sentCount() - before) / 5 / nodes.length < IDLE_DATAGRAMS_PER_SECOND_MAX;
    const isFormed = nodes.every((node) => node.status().alive === nodes.length - 1);
    if (isQuiet && isFormed && queue.queueMs < 200) return;
  }
  throw new Error("the mesh is not idle after two minutes");
}

for (const [rows, tier] of byTier(
  [[20, 150, Infinity]],
  [
    [50, 750, Infinity],
    [50, 750, 200],
    [50, 400, Infinity],
    [50, 400, 200],
    [100, 1500, Infinity],
  ],
))
  test.each(rows)(
    "%i nodes behind %i datagrams/s and a queue of up to %d ms form a mesh and become idle",
    tier,
    (size, datagramsPerSecond, queueMsMax) =>
      simulateMesh(async (sim) => {
        const bottleneck = new Bottleneck(sim, datagramsPerSecond, queueMsMax);
        await expectIdle(sim, await openInTurn(sim, size), bottleneck);
      }),
  );

test("no member fails when a bottleneck appears later and stalls for 8 s", LONG, () =>
  simulateMesh(async (sim) => {
    const nodes = await openInTurn(sim, 50);
    await sim.sleep(60_000);
    const events: unknown[] = [];
    for (const node of nodes) node.on("peer", (event) => events.push(event));
    const bottleneck = new Bottleneck(sim, 750, Infinity);
    bottleneck.stall(8000);
    await expectIdle(sim, nodes, bottleneck);
    expect(events).toEqual([]);
  }),
);

test("a node whose handshake budget is used up still tells every member that it closes", () =>
  simulateMesh(async (sim) => {
    const nodes = await openInTurn(sim, 24);
    await sim.sleep(2000);
    let helloCount = 0;
    const heal = sim.drop(({ from, to, bytes }) => {
      const isDropped = [from, to].includes("late") && ![from, to].includes("n0");
      if (isDropped && from === "late" && bytes[0] === HELLO) helloCount += 1;
      return isDropped;
    });
    const late = await sim.open("late", { seeds: ["n0"] });
    await sim.sleep(2000);
    // The budget is a burst of 16, and then 2 per second.
    expect(helloCount).toBeLessThanOrEqual(20);
    heal();
    void late.close();
    await sim.sleep(20);
    const statuses = nodes.map(({ peers }) => peers.find(({ id }) => id === "late")?.status);
    expect(new Set(statuses)).toEqual(new Set(["left"]));
  }));

test("a node does not keep retransmitting to 30 peers that are all slow at once", () =>
  simulateMesh(async (sim) => {
    const [writer, ...peers] = await openCluster(sim, 31);
    writer!.set("measures the round trips", 1);
    await sim.sleep(6000);
    const retransmissions = (): number =>
      Number(/^hearsay_\w*retransmissions\w* (\d+)/m.exec(writer!.metrics())![1]);
    const before = retransmissions();
    for (const { id } of peers) sim.process(id).pause();
    writer!.set("x", 1);
    await sim.sleep(600);
    expect(retransmissions() - before).toBeLessThan(3 * peers.length);
  }));

test.each([100, 200, 400])(
  "a node that closes with writes queued at %i datagrams per second is seen as left",
  (datagramsPerSecond) =>
    simulateMesh(
      async (sim) => {
        const [a, b] = await sim.openAll(["a", "b"]);
        const log = recordEvents(b);
        const queue = new Bottleneck(sim, datagramsPerSecond, 1000);
        fill(a, 5000, 1000);
        await sim.sleep(1000);
        // Give up on the writes, for which close() would otherwise wait.
        const controller = new AbortController();
        const drained = a.drain({ signal: controller.signal }).catch(() => {});
        controller.abort();
        await drained;
        await a.close();
        await sim.sleep(queue.queueMs + 100);
        expect(b.status().keyCount).toBeLessThan(5000);
        expect(log).toEqual(["a left"]);
      },
      // At this distance, bulk messages share the datagram link with the notice.
      { latencyMs: 20 },
    ),
);
