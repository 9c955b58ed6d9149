/**
 * Tests that a mesh converges over a given transport, including after restarts and partitions.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { robotId } from "../../lib/ids.ts";
import { Mesh, MeshObserver } from "../../mesh/mod.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import type { Harness } from "./harness.ts";

/** Fast probes, so that failures are detected within a second or two. */
const FAST_PROBES = { probeIntervalMs: 200, probeTimeoutMs: 100 };

function contentOf(mesh: Mesh): string {
  return JSON.stringify([Object.fromEntries(mesh.entries()), mesh.counter("visits").value]);
}

export function meshConformance(open: () => Promise<Harness>): void {
  let harness: Harness;
  let opened: (Mesh | MeshObserver)[];

  beforeEach(async () => {
    harness = await open();
    opened = [];
  });
  afterEach(async () => {
    await Promise.all(opened.map((mesh) => mesh.close()));
    await harness.dispose();
  });

  async function join(id: string, seeds: readonly Mesh[] = []): Promise<Mesh> {
    const transport = await harness.transport(robotId(id));
    // Members have no address on transports that route by ID.
    const peers = seeds.map((mesh) => mesh.status().address || mesh.id);
    const mesh = await Mesh.open({ id, transport, peers, ...FAST_PROBES });
    opened.push(mesh);
    return mesh;
  }

  /** Attaches an observer and collects its events as strings such as `a wrote`. */
  async function watch(mesh: Mesh): Promise<ReadonlySet<string>> {
    const seen = new Set<string>();
    const observer = await MeshObserver.open({
      transport: await harness.transport(robotId("page")),
      peers: [mesh.status().address || mesh.id],
      event: ({ node, kind }) => void seen.add(`${node} ${kind}`),
    });
    opened.push(observer);
    return seen;
  }

  test("three members converge after one crashes and restarts", async () => {
    const a = await join("a");
    const b = await join("b", [a]);
    const c = await join("c", [a]);
    const all = [a, b, c];
    const seen = await watch(a);
    await eventually(() => all.every((mesh) => mesh.status().alive === 2));
    await eventually(() => ["a", "b", "c"].every((id) => seen.has(`${id} started`)));
    for (const mesh of all) {
      mesh.set(mesh.id, "was here");
      mesh.counter("visits").add();
    }
    await c.flush();
    // Simulate a crash: partition the node first so that it cannot announce that it is leaving.
    c.partition(["a", "b"]);
    await c.close();
    await eventually(() => [a, b].every((mesh) => mesh.status().alive === 1));
    a.set("c", "is away");
    b.delete("b");
    const restarted = await join("c", [b]);
    restarted.counter("visits").add();
    const expected = JSON.stringify([{ a: "was here", c: "is away" }, 4]);
    await eventually(() => [a, b, restarted].every((mesh) => contentOf(mesh) === expected));
    // All the data can arrive from one peer before the other is known to be alive.
    await expect.poll(() => restarted.status().alive, { timeout: BOUNDED_MS }).toBe(2);
    for (const event of ["a wrote", "a merged", "b failed", "b returned"])
      await eventually(() => seen.has(event));
  });

  test("partitioned members exchange no writes until the partition heals", async () => {
    const a = await join("a");
    const b = await join("b", [a]);
    await eventually(() => a.status().alive === 1 && b.status().alive === 1);
    a.partition(["b"]);
    a.set("a", 1);
    b.set("b", 1);
    await eventually(() => a.status().alive === 0 && b.status().alive === 0);
    expect([a.get("b") === 1, b.get("a") === 1]).toEqual([false, false]);
    a.partition([]);
    await eventually(() => a.get("b") === 1 && b.get("a") === 1);
  });
}
