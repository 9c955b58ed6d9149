/** Reads the weights of edge lists as latencies. */
import { expect, test } from "vitest";
import { parseEdgeList } from "../../../lib/tables/edge_list.ts";

const LINE = { size: 3, edges: [0, 1, 1, 2] };

const graphOf: typeof parseEdgeList = (...args) => {
  const { labels: _, ...graph } = parseEdgeList(...args);
  return graph;
};

test.for<[name: string, text: string, weight?: string]>([
  ["a third column", "1 2 40\n2 3 2.5\n"],
  ["edges in another order", "2 3 2.5\n2 1 40\n1 2 40\n2 2 9\n2 3 2.5\n"],
  ["Gephi", "Source,Target,Type,Id,Label,Weight\na,b,Undirected,0,,40\nb,c,Undirected,1,,2.5\n"],
  ["pandas", ",source,target,cost\n0,a,b,40\n1,b,c,2.5\n"],
  ["R", '"from" "to" "weight"\n"1" "a" "b" 40\n"2" "b" "c" 2.5\n'],
  ["NetworkX", "0 1 {'color': 'red', 'weight': 40}\n1 2 {'weight': np.float64(2.5)}\n"],
  ["NetworkX with commas", "0,1,{'hops': 1, 'latency': 40}\n1,2,{'hops': 2, 'latency': 2.5}\n"],
  ["NumPy", "# i j w\n0.0e+00 1.0e+00 4.0e+01\n1.0e+00 2.0e+00 2.5e+00\n"],
  ["Matrix Market", "%%MatrixMarket matrix coordinate real symmetric\n3 3 2\n1 2 40\n3 2 2.5\n"],
  ["a latency beside a weight", "from,to,weight,latency\na,b,1,40\nb,c,1,2.5\n"],
  ["a latency beside a round trip", "from,to,rtt,latency\na,b,80,40\nb,c,5,2.5\n"],
  ...["RTT/2", "One-way ping", "Shipping delay"].map((name): [string, string] => [
    name,
    `from,to,${name}\na,b,40\nb,c,2.5\n`,
  ]),
  ["the weight first", "weight,source,target\n40,1,2\n2.5,2,3\n"],
  ["decimal commas", "von;nach;Latenz\n1;2;40\n2;3;2,5\n"],
  ["units in the cells", "1 2 0.04 s\n2 3 2500 us\n"],
  ["seconds in the header", "source,target,Delay (s)\n1,2,0.04\n2,3,0.0025\n"],
  ["microseconds in camel case", "source,target,latencyUs\n1,2,40000\n2,3,2500\n"],
  ["a unit of another column", "source,target,latency,uptime_s\n1,2,40,9\n2,3,2.5,9\n"],
  ["a row of units", "source,target,latency\n,,s\n1,2,0.04\n2,3,0.0025\n"],
  ["a unit in a comment", "# latencies in seconds\n1 2 0.04\n2 3 0.0025\n"],
  ["a column chosen by number", "1 2 7 40\n2 3 7 2.5\n", "4"],
  ["a column chosen by name", "source,target,weight,p50\n1,2,1,40\n2,3,1,2.5\n", "p50"],
  ["a chosen key", "0 1 {'a': 1, 'b': 40}\n1 2 {'a': 1, 'b': 2.5}\n", "b"],
])("reads %s", ([, text, weight]) => {
  const given = weight ? { weight } : {};
  expect(graphOf(text, given, true)).toEqual({ ...LINE, latenciesMs: [40, 2.5] });
  expect(graphOf(text)).toEqual({ ...LINE, hasUnusedWeights: true });
});

test("keeps the latencies of the largest part", () => {
  const list = graphOf("a b 1\nx y 40\ny z 0\n", { largest: "true" }, true);
  expect(list).toEqual({ ...LINE, latenciesMs: [40, 0] });
});

test.for([
  "1 2\n2 3\n",
  "0 1 red\n1 2 blue\n",
  "0 1 {}\n1 2 {}\n",
  ",source,target\n0,a,b\n1,b,c\n",
])("finds no weights in %j", (text) => {
  expect(graphOf(text)).toEqual(LINE);
  expect(() => parseEdgeList(text, {}, true)).toThrow(/line \d has no latency/);
});

test.for<[text: string, message: string]>([
  ["source,target,weight\n1,2,4\n2,3,\n", "line 3 has no latency"],
  ["0 1 {'weight': 4}\n1 2 {}\n", "line 2 has no latency"],
  ["1 2 4\n2 3 -5\n", 'line 2 has "-5" for its latency, which is negative'],
  ["1 2 4\n2 3 60001\n", "exceeds 60,000 ms"],
  ["1 2 4\n2 3 5\n2 1 6\n", 'line 1 has 4 ms between "1" and "2", but a later line has 6 ms'],
  ["1 2 4 7\n2 3 5 7\n", "choose a column, as in FILE:weight=3"],
  ["from;to;weight\n1;2;1.200\n2;3;5\n", "may group thousands"],
  ...["Round-trip latency (ms)", "avgRTT", "ping_ms"].map((name): [string, string] => [
    `from,to,${name}\n1,2,4\n2,3,5\n`,
    `"${name}" means round trips`,
  ]),
])("refuses %j", ([text, message]) => {
  expect(() => parseEdgeList(text, {}, true)).toThrow(message);
});

test("refuses a chosen column that is absent or would have no effect", () => {
  const text = "1 2 4\n2 3 5\n";
  expect(() => parseEdgeList(text, { weight: "4" }, true)).toThrow('in the column "4"');
  expect(() => parseEdgeList(text, { weight: "3" })).toThrow("weight has no effect");
});
