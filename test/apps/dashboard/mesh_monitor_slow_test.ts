/** Tests the verdict on whether replicas agree, with real nodes in virtual time. */
import { expect, test } from "vitest";

import { MeshDashboard } from "../../../apps/dashboard/mesh_dashboard.ts";
import {
  formatViewMetrics,
  MeshMonitor,
  type MeshView,
} from "../../../apps/dashboard/mesh_monitor.ts";
import { type Mesh, MeshObserver } from "../../../mesh/mod.ts";
import { parseMeshMetrics } from "../../support/metrics.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";

/** Returns one view per second, while each of `writers` writes four times per second. */
type Watch = (seconds: number, writers?: readonly Mesh[]) => Promise<MeshView[]>;

async function observe(sim: MeshSimulation): Promise<Watch> {
  const monitor = new MeshMonitor();
  const observer = await MeshObserver.open({
    bind: sim.address("observer"),
    peers: [sim.address("a")],
    insecure: true,
    platform: sim.host("observer").spawn().platform,
    memberList: (id, members) => monitor.setMemberList(id, members),
    sample: (sample) => monitor.add(sample, sim.nowMs()),
  });
  await sim.sleep(3000);
  return async (seconds, writers = []) => {
    const views: MeshView[] = [];
    for (let step = 1; step <= 4 * seconds; step++) {
      for (const mesh of writers) mesh.set(mesh.id, step);
      await sim.sleep(250);
      if (step % 4 === 0) views.push(monitor.update(observer.members, sim.nowMs()));
    }
    return views;
  };
}

function verdicts(views: readonly MeshView[]): string[] {
  return [...new Set(views.map(({ agreement }) => agreement))];
}

function finalStates(views: readonly MeshView[]): Record<string, string> {
  return Object.fromEntries(views.at(-1)!.nodes.map(({ member, replica }) => [member.id, replica]));
}

/** Returns the text of a part of the dashboard. */
function textOf(part: "agreement" | "sides", view: MeshView): string {
  const markup = new MeshDashboard().update(view, 0, undefined)[part]!;
  return markup.replaceAll(/(<[^>]*>|\s)+/g, " ").trim();
}

test("draws the sides of a partition and never calls it agreement, even without writes", () =>
  simulateMesh(async (sim) => {
    const [, b, , d] = await sim.openAll(["a", "b", "c", "d", "e"]);
    for (const mesh of [b, d]) mesh.partition(["a", "c", "e"]);
    // The dashboard starts during the partition, so it has seen no member fail.
    await sim.sleep(30_000);
    const watch = await observe(sim);
    const view = (await watch(3)).at(-1)!;
    expect(textOf("agreement", view)).toMatch(/^The mesh is partitioned 5 of 5 .* the same data/);
    expect(textOf("sides", view)).toBe("3 nodes, connected a c e partition 2 nodes, connected b d");
    for (const mesh of [b, d]) mesh.partition([]);
    const healed = (await watch(60)).at(-1)!;
    expect(textOf("agreement", healed)).toMatch(/^Replicas agree/);
    expect(textOf("sides", healed)).toBe("");
  }));

test("does not report agreement while the table lists a suspected or dead member", () =>
  simulateMesh(async (sim) => {
    const [, , c] = await sim.openAll(["a", "b", "c"]);
    const watch = await observe(sim);
    c.partition(["a", "b"]);
    const headlines = (await watch(30))
      .filter(({ nodes }) => nodes.some(({ reading }) => reading!.metrics.members.alive < 3))
      .map((view) => textOf("agreement", view).replace(/ 3 of 3.*/, ""));
    expect([...new Set(headlines)]).toEqual([
      "Some nodes cannot reach each other",
      "The mesh is partitioned",
    ]);
  }));

test("raises no alarm during continuous writes on a slow network", () =>
  simulateMesh(
    async (sim) => {
      const meshes = await sim.openAll(["a", "b", "c"]);
      const watch = await observe(sim);
      await watch(2, meshes);
      const views = await watch(20, meshes);
      expect(verdicts(views)).toEqual(["replicating"]);
      expect(views.at(-1)!.nodes[0]!.reading!.lagMs).toBeGreaterThan(100);
      expect(verdicts(await watch(5)).at(-1)).toBe("identical");
    },
    { latencyMs: 300 },
  ));

test("names the replicas that miss writes during a partition, even if key counts match", () =>
  simulateMesh(async (sim) => {
    const [a, b, c] = await sim.openAll(["a", "b", "c"]);
    const watch = await observe(sim);
    await watch(2, [a, b, c]);
    c.partition(["a", "b"]);
    const views = await watch(8, [a]);
    expect(finalStates(views)).toEqual({ a: "current", b: "current", c: "behind" });
    const { agreement } = new MeshDashboard().update(views.at(-1)!, 0, undefined);
    expect(agreement).toMatch(/Replicas disagree.*: c\.$/);
    const longer = await watch(70, [a, c]);
    expect(verdicts(longer)).toEqual(["diverged"]);
    expect(finalStates(longer)).toEqual({ a: "behind", b: "behind", c: "behind" });
    c.partition([]);
    expect(verdicts(await watch(40)).at(-1)).toBe("identical");
  }));

test("reports a difference in ephemeral keys", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    const watch = await observe(sim);
    a.partition(["b"]);
    a.set("online", true, { ephemeral: true });
    expect(finalStates(await watch(8))).toEqual({ a: "current", b: "behind" });
  }));

test("reports unknown for an unreachable node and exports none of its old values", () =>
  simulateMesh(async (sim) => {
    await sim.openAll(["a", "b"]);
    const watch = await observe(sim);
    sim.drop(({ from, to }) => from === "b" && to === "observer");
    const views = await watch(7);
    expect(verdicts(views)).toEqual(["identical", "unknown"]);
    expect(textOf("sides", views.at(-1)!)).toMatch(/ a no contact 1 node, down or out of reach b$/);
    const samples = Object.entries(parseMeshMetrics(formatViewMetrics(views.at(-1)!)));
    expect(samples.filter(([name]) => name.includes('"b"'))).toEqual([['up{node="b"}', 0]]);
    sim.partition(["observer"]);
    expect(finalStates(await watch(60))).toEqual({ a: "unknown", b: "unknown" });
    sim.heal();
    expect(verdicts(await watch(30)).at(-1)).toBe("identical");
  }));

test("names the nodes that have left, latest first, until they return or are reaped", () =>
  simulateMesh(async (sim) => {
    const [, b, c] = await sim.openAll(["a", "b", "c"], { reapTimeoutMs: 20_000 });
    const watch = await observe(sim);
    const verdict = async (seconds: number): Promise<string> =>
      textOf("agreement", (await watch(seconds)).at(-1)!);
    await b.close();
    expect(await verdict(2)).toBe(
      "Replicas agree 2 of 2 nodes reporting. All have the same data. Recently stopped: b.",
    );
    await c.close();
    expect(await verdict(2)).toMatch(/ stopped: c, b\.$/);
    await sim.open("b", { seeds: ["a"], reapTimeoutMs: 20_000 });
    expect(await verdict(5)).toMatch(/ stopped: c\.$/);
    expect(await verdict(120)).not.toContain("stopped");
  }));

test("omits a node once it has left or been reaped, and does not wait for its lost writes", () =>
  simulateMesh(async (sim) => {
    const [, b, c] = await sim.openAll(["a", "b", "c"], { reapTimeoutMs: 20_000 });
    const watch = await observe(sim);
    await b.close();
    c.partition(["a"]);
    expect(finalStates(await watch(2, [c]))).toEqual({ a: "current", c: "current" });
    sim.kill("c");
    expect(finalStates(await watch(10))).toEqual({ a: "current", c: "unknown" });
    expect(finalStates(await watch(120))).toEqual({ a: "current" });
  }));
