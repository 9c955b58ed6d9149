/** Maps the labels of edge lists to robots. */
import { expect, test } from "vitest";
import { parseEdgeList } from "../../../lib/tables/edge_list.ts";
import { NodeLabels } from "../../../lib/tables/node_labels.ts";

test.for<[text: string, labels: string[] | undefined]>([
  ["x y\nb a\na c\n", ["b", "a", "c"]],
  ["1 2\n100 30\n30 4\n", ["4", "30", "100"]],
  ['from,to\n"a\rb",c\n', ["a\nb", "c"]],
  ["3 2\n2 1\n", undefined],
  ["r2 r1\nr2 r3\n", undefined],
])("lists the labels of the largest part of %j, unless they match the robots", ([text, labels]) => {
  expect(parseEdgeList(text, { largest: "true" }).labels?.toArray()).toEqual(labels);
});

test("describes all labels of a small graph, and the first of a large one", () => {
  const labels = Array.from({ length: 21 }, (_, i) => `${i}`);
  expect(new NodeLabels(labels.slice(1)).describe()).toMatch(/^r1 "1", .*, r20 "20"$/);
  expect(new NodeLabels(labels).describe()).toBe(
    'r1 "0", r2 "1", r3 "2" and 18 more, which --json lists',
  );
});

test.for([
  ["Sao Paulo", 'r2 "São Paulo"'],
  ["london hq", 'r1 "London HQ"'],
  ["Washington", 'r3 "Washington, D.C."'],
  ["Lima", undefined],
  ["", undefined],
] as const)("suggests for %j the label %s", ([text, meant]) => {
  expect(new NodeLabels(["London HQ", "São Paulo", "Washington, D.C."]).suggest(text)).toBe(meant);
});

test.for([
  ["Zu\u0308rich + 30", "r1+r5"],
  ["Zürich,r5-r6", "r1+r5-r6"],
  ["Washington, DC+Zürich", "r2+r1"],
  ['Zürich+"Washington, DC"', "r1+r2"],
  ["C++", "r3"],
  ["r1+Washington, DC", "r1+r2"],
  ["r1,r2", "r1,r2"],
] as const)("reads the list %j as %s", ([list, robots]) => {
  const labels = new NodeLabels(["Zürich", "Washington, DC", "C++", "r1", "30"]);
  expect(labels.toRobots(list, (label) => expect.unreachable(label))).toBe(robots);
});
