/**
 * Tests mesh nodes in separate processes under packet loss, partitions and concurrent writes. The
 * nodes must converge without losing writes.
 */
import { expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import {
  waitForConvergence,
  type Entries,
  type MeshCommand,
  waitFor,
  startMesh,
} from "../support/mesh_command.ts";
import { LONG } from "../support/runs.ts";

const LOSS = ["--loss", "0.3"];

/** Duration of the write phase. */
const WRITE_PHASE_MS = 60_000;

/** Interval between writes on each node. */
const WRITE_EVERY_MS = 5;

/** Minimum number of writes per node, in case a stall takes up the whole write phase. */
const WRITES_MIN = 50;

const KEY_COUNT = 30;

test("three nodes converge under 30% packet loss", async () => {
  const nodes = await startMesh(["a", "b", "c"], ...LOSS);
  await Promise.all(nodes.map((node) => node.request(`set ${node.id} hello`)));
  await Promise.all(nodes.map((node) => node.request(`set all ${node.id}`)));
  await waitFor(async () => {
    const { all, ...own } = await waitForConvergence(nodes);
    expect(own).toEqual({ a: "hello", b: "hello", c: "hello" });
    expect(["a", "b", "c"]).toContain(all);
  });
});

test(
  "two nodes that declared each other dead merge their writes after the partition heals",
  LONG,
  async () => {
    const nodes = await startMesh(["a", "b"]);
    const [a, b] = nodes as [MeshCommand, MeshCommand];
    await a.request("set old 1");
    await waitFor(async () => expect(await b.list()).toEqual({ old: 1 }));
    await a.request("partition b");
    await Promise.all([a.request("set a 1"), b.request("set b 1"), b.request("del old")]);
    await Promise.all(nodes.map((node) => node.request(`set both ${node.id}`)));
    await waitFor(async () =>
      expect([...(await a.peers("dead")), ...(await b.peers("dead"))]).toEqual(["b", "a"]),
    );
    expect(await a.list()).toEqual({ a: 1, both: "a", old: 1 });
    expect(await b.list()).toEqual({ b: 1, both: "b" });
    await a.request("heal");
    await waitFor(async () => {
      const { both, ...rest } = await waitForConvergence(nodes);
      expect(rest).toEqual({ a: 1, b: 1 });
      expect(["a", "b"]).toContain(both);
    });
  },
);

test("five nodes converge without data loss after random writes and partitions", LONG, async () => {
  const nodes = await startMesh(["a", "b", "c", "d", "e"], ...LOSS);
  const endMs = performance.now() + WRITE_PHASE_MS;
  const written = await Promise.all(nodes.map((node) => writeUntil(endMs, node, nodes)));
  await Promise.all(nodes.map((node) => node.request("heal")));
  const expected = Object.assign({}, ...written) as Entries;
  expect(Object.keys(expected).length).toBeGreaterThan(nodes.length);
  await waitFor(async () => {
    const all = Object.entries(await waitForConvergence(nodes));
    const own = all.filter(([key]) => !key.startsWith("all/"));
    expect(Object.fromEntries(own)).toEqual(expected);
  });
});

/**
 * Makes a node write and delete random keys, with occasional partitions. Some keys are shared with
 * other nodes, and the rest are private to this node.
 *
 * @returns The expected final values of the private keys.
 */
async function writeUntil(
  endMs: number,
  node: MeshCommand,
  nodes: readonly MeshCommand[],
): Promise<Entries> {
  const random = seededRandom(node.id);
  const own = new Map<string, number>();
  for (let count = 1; count <= WRITES_MIN || performance.now() < endMs; count++) {
    const owner = random() < 0.5 ? "all" : node.id;
    const key = `${owner}/${randomBelow(random, KEY_COUNT)}`;
    const isDeletion = random() < 0.3;
    await node.request(isDeletion ? `del ${key}` : `set ${key} ${count}`);
    if (owner === node.id && isDeletion) own.delete(key);
    else if (owner === node.id) own.set(key, count);
    if (count % 50 === 0)
      await node.request(`partition ${nodes[randomBelow(random, nodes.length)]!.id}`);
    if (count % 50 === 25) await node.request("heal");
    await sleep(WRITE_EVERY_MS);
  }
  return Object.fromEntries(own);
}
