import { expect, test } from "vitest";

import {
  buildGraph,
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
} from "../../../lib/gossip/topology.ts";

type Name = GeneratedTopology["name"];

/** Returns the neighbors of each node. */
function generate(name: Name, size: number, given = {}, seed = "1"): number[][] {
  const graph = buildGraph(
    { name, parameters: { ...TOPOLOGY_DEFAULTS[name], ...given } },
    size,
    seed,
  )!;
  return Array.from({ length: size }, (_, node) => [...graph.neighbors(node)]);
}

/** Returns the fraction of the paths of two edges that a third edge closes. */
function clustering(lists: number[][]): number {
  const closed = lists.flatMap((list) =>
    list.flatMap((a) => list.filter((b) => a < b).map((b) => lists[a]!.includes(b))),
  );
  return closed.filter(Boolean).length / closed.length;
}

test.each([
  ["line", 4, "1 0,2 1,3 2"],
  ["ring", 4, "1,3 0,2 1,3 0,2"],
  ["ring", 2, "1 0"],
  ["ring", 1, ""],
  ["star", 4, "1,2,3 0 0 0"],
  ["grid", 5, "1,3 0,2,4 1 0,4 1,3"],
  ["tree", 6, "1,2 0,3,4 0,5 1 1 2"],
] as const)("a %s of %i has the neighbors %s", (name, size, expected) => {
  expect(generate(name, size).join(" ")).toBe(expected);
});

test.each([
  ["random-regular", { degree: 3 }, (n: number) => 1.5 * n],
  ["random-regular", { degree: 5 }, (n: number) => 2.5 * n],
  ["small-world", { rewire: 1 }, (n: number) => 2 * n],
  ["scale-free", { links: 3 }, (n: number) => 3 * (n - 3)],
] as const)("%s with %j is connected, and depends only on the seed", (name, given, edgesOf) => {
  // About one in 500 graphs of eight nodes with degree 3 is disconnected at the first attempt.
  for (let seed = 0; seed < 2000; seed++) {
    const size = seed < 20 ? 6 + 2 * seed : 8;
    const lists = generate(name, size, given, `${seed}`);
    const reached = new Set([0]);
    for (const node of reached) for (const other of lists[node]!) reached.add(other);
    expect([reached.size, lists.flat().length / 2]).toEqual([size, edgesOf(size)]);
  }
  expect(generate(name, 50, given)).toEqual(generate(name, 50, given));
  expect(generate(name, 50, given)).not.toEqual(generate(name, 50, given, "2"));
});

test("a random regular graph has equal degrees, and no trace of the initial lattice", () => {
  const lists = generate("random-regular", 2000);
  expect(new Set(lists.map(({ length }) => length))).toEqual(new Set([4]));
  expect(lists.filter((list, node) => list.includes(node + 1)).length).toBeLessThan(15);
});

test.each([0, 0.1, 0.5])("a small world with rewire=%d has the predicted clustering", (rewire) => {
  // Barrat and Weigt 2000, "On the Properties of Small-World Network Models".
  expect(clustering(generate("small-world", 2000, { rewire }))).toBeCloseTo(
    0.5 * (1 - rewire) ** 3,
    1,
  );
});

test("the degrees of a scale-free graph follow a power law", () => {
  const lists = generate("scale-free", 20_000);
  for (const degree of [3, 10, 20]) {
    const fraction = lists.filter(({ length }) => length >= degree).length / lists.length;
    expect(Math.abs((fraction * degree * (degree + 1)) / 6 - 1)).toBeLessThan(0.15);
  }
});
