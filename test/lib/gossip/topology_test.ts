import { expect, test } from "vitest";

import { parseEdgeList } from "../../../lib/gossip/edge_list.ts";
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

test.each([
  ["NetworkX", "0 1 {}\n1 2 {'weight': 7, 'color': '#fff'}\n"],
  ["NetworkX with weights", "a b 0.5\nb c 1e-05\n"],
  ["a NetworkX grid", "(0, 0) (0, 1) {}\n(0, 1) (0, 2) {}\n"],
  ["SNAP", "# Directed graph\r\n# FromNodeId\tToNodeId\r\n30\t100\r\n30\t4\r\n4\t30\r\n4\t4\r\n"],
  ["SNAP with ratings and times", "1,2,-4,1289241911.7\n2,3,1,1289241941"],
  ["CSV with a header", "node_1,node_2\n0,1\n1,2\n"],
  ["CSV with a header and weights", "source,target,weight\n0,1,4\n1,2,5\n"],
  ["a header above weighted edges", "source target weight\n0 1 4\n1 2 5\n"],
  ["NetworkX with colors", "0 1 red\n1 2 blue\n"],
  ["NetworkX with lists", "0 1 [4, 2]\n1 2 [5, 2]\n"],
  ["tabs between names with spaces", "Washington, DC\tNew York\tI-95\nNew York\tBoston\tI-90\n"],
  ["commas between names with spaces", "Router 1,2,{}\n2,Router 3,{'a': 1, 'b': 2}\n"],
  ["a spreadsheet with empty rows", ",\r\n1,2\r\n2,3\r\n,\r\n"],
  ["CSV with quotes", '"Washington, DC",New York\nNew York, Boston\n'],
  ["nested tuples", "((0, 0), f(1)) ((0, 0), f(2)) {}\n((0, 0), f(2)) frozenset({1, 2}) {}\n"],
  ["spaces on one line and a tab on another", "1\t2\n2 3\n"],
  ["a comma in one label", "Paris,_Texas Dallas\nDallas Austin\n"],
  ["spaces between coordinates", "0,0 0,1 {}\n0,1 0,2 {}\n"],
  ["a comma and a tab", "1,\t2\n2,\t3\n"],
  ["tabs between coordinates", "0,0\t0,1\n0,1\t0,2\n"],
  ["brackets and quotes in labels", '[::1]:80 5" 2\n5" 6" 2\n'],
  ["weights, one of them 0", "1 2 0\n2 3 1\n3 2 0\n"],
  ["robot names", "\uFEFFr2 r3 # a comment\n\nr2 r1"],
])("parses a line of three nodes: %s", (_, text) => {
  expect(parseEdgeList(text)).toEqual({ size: 3, edges: [0, 1, 1, 2] });
});

test.each([
  ["# nothing\n", "it has no edges"],
  ["1 1\n", "it has no edges"],
  ["1 2\n3\n", 'line 2 must name two nodes, got "3"'],
  ["New York Boston {}\n", "line 1 must name two nodes"],
  ["New York Boston\nNew York Albany\n", "line 2 has text after its two nodes"],
  ["New York Boston\n", "line 1 has text after its two nodes"],
  ["[[0,1],[1,2]]", "line 1 must name two nodes"],
  ['{"directed": false, "nodes": [], "edges": []}', "line 1 must name two nodes"],
  ["0;1;{'weight': 1}\n1;2;{'weight': 1}\n", "line 1 must name two nodes"],
  ["a b [1, 2]\nb c [1, 2]\n", "line 2 has text after its two nodes"],
  ["r1 r2\t1\nr2 r3\t1\n", "it is unclear whether its spaces separate columns"],
  ["1\t2 5\n2\t3 5\n", "it is unclear whether its spaces separate columns"],
  ["Smith,J Jones,K\nJones,K Smith,A\n", "it is unclear whether its spaces separate columns"],
  ["1 -> 2\n2 -> 3\n", "line 1 must name two nodes"],
  ["1\u0000 \u00002\u0000\n", "line 1 must name two nodes"],
  ["0 1 0 1\n1 0 1 0\n0 1 0 1\n1 0 1 0\n", "it is an adjacency matrix"],
  ["0.0,1.0,1.0\n1.0,0.0,1.0\n1.0,1.0,0.0\n", "it is an adjacency matrix"],
  ["1 2 3\n2 3\n", "line 2 has 2 columns, but the lines before it have 3"],
  ["# a line\n4 3\n0 1\n1 2\n2 3\n", 'line 2, "4 3", looks like a header that counts'],
  ["4,3\n1,2\n2,3\n3,4\n", "looks like a header that counts"],
  ["3 4\n0 1\n1 2\n2 3\n", "looks like a header that counts"],
  ["5 3\n0 1\n1 2\n2 3\n", "looks like a header that counts"],
  ["3 2\n0 1\n1 0\n1 2\n2 1\n", "looks like a header that counts"],
  ["4 3\n0 1\n1 2\n2 3\n0 0\n", "looks like a header that counts"],
  ["0,1\na,b\nb,c\n", 'line 1, "0,1", looks like a header, because'],
  ["source,target\na,b\nb,c\n", 'line 1, "source,target", looks like a header, because'],
  ['"from","to"\n"1","2"\n"2","3"\n', "looks like a header, because"],
  ['"","from","to"\n"1","a","b"\n"2","a","c"\n', "looks like a header above numbered rows"],
  [",source,target\n0,0,1\n1,1,2\n", "looks like a header above numbered rows"],
  ["1 2\n2 3\n8 9\n", 'disconnected: node "1" has no path to 2 of the 5 nodes, such as "8"'],
])("rejects the edge list %j", (text, problem) => {
  expect(() => parseEdgeList(text)).toThrow(problem);
});
