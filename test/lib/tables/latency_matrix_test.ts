import { expect, test } from "vitest";
import { parseLatencyMatrix } from "../../../lib/tables/latency_matrix.ts";

const PLAIN = "from,north,east,south\nnorth,0,40.5,1200\neast,41,0,110\nsouth,90,111,0\n";
const ROWS_MS = [
  [0, 40.5, 1200],
  [41, 0, 110],
  [90, 111, 0],
];
const parse = (text: string) => parseLatencyMatrix(text, "m.csv");
const withValues = (change: (ms: number) => string) =>
  PLAIN.replaceAll(/[\d.]+/g, (ms) => change(Number(ms)));
const eachLine = (change: (cells: string[]) => unknown[]) =>
  PLAIN.replaceAll(/.+/g, (line) => change(line.split(",")).join());

test("reads an asymmetric matrix from a spreadsheet, with its rows in any order", () => {
  const text = '# note\r\n"", "Paris, FR" ,b\r\n\r\nb, 3 , 0 # b\r\n"Paris, FR",1,2.5\r\n,,\r\n';
  expect(parse(text)).toEqual({
    file: "m.csv",
    regions: ["Paris, FR", "b"],
    rowsMs: [
      [1, 2.5],
      [3, 0],
    ],
  });
});

test.each([
  ["an empty diagonal", PLAIN.replaceAll(",0", ",")],
  ["dashes on the diagonal", PLAIN.replaceAll(",0", ",-")],
  ["NA on the diagonal", PLAIN.replaceAll(",0", ",NA")],
  ["units", withValues((ms) => `${ms}ms`)],
  ["units after spaces, between spaces", withValues((ms) => `${ms} ms`).replaceAll(",", "  ")],
  ["one value in seconds", PLAIN.replace("1200", "1.2 s")],
  ["seconds in the title", `Latency (s)\n${withValues((ms) => String(ms / 1000))}`],
  ["microseconds in the corner", withValues((ms) => String(ms * 1000)).replace("from", "[µs]")],
  ["units in the header", PLAIN.replace(/,north.*/, ",north (ms),east (ms),south (ms)")],
  ["a unit in words", `Latency in seconds\n${withValues((ms) => String(ms / 1000))}`],
  ...["# Latency (s)", "# unit: s", "Latenz in Sekunden", "Latency(s)"].map((title) => [
    title,
    `${title}\n${withValues((ms) => String(ms / 1000))}`,
  ]),
  ["nanoseconds in the corner", withValues((ms) => String(ms * 1e6)).replace("from", "delay_ns")],
  ["a comment about ping", `# Measured with ping\n${PLAIN}`],
  ["a country in the title", `Between regions (US)\n${PLAIN}`],
  [
    "names that end like units",
    PLAIN.replaceAll("north", "north_us").replaceAll("south", "south (s)"),
  ],
  ["a plural in the corner", PLAIN.replace("from", "Region(s)")],
  ["seconds that are no unit", `# Measured for 60 seconds in us and eu\n${PLAIN}`],
  ["thousands before a decimal point", PLAIN.replace("1200", '"1,200.0"')],
  ["a space between thousands", PLAIN.replace("1200", "1\u202f200")],
  ["names that R has changed", PLAIN.replace("north", "n.1").replace("north", "n-1")],
  ["R's unnamed columns", `"",V1,V2,V3\n${ROWS_MS.map((row, i) => [i + 1, ...row]).join("\n")}`],
  ["no header", PLAIN.replace(/.*/, "")],
  ["no names and decimal commas", "0 40,5 1200\n41,0 0 110\n90,0 111 0"],
  ["a row of units", PLAIN.replace("\n", "\n,ms,ms,ms\n")],
  ["tabs", PLAIN.replaceAll(",", "\t")],
  ["semicolons and decimal commas", PLAIN.replaceAll(",", ";").replace(".", ",")],
  ["spaces and decimal commas", PLAIN.replaceAll(",", " ").replace(".", ",")],
  ["quoted decimal commas", PLAIN.replace("40.5", '"40,5"')],
  ["trailing commas", PLAIN.replaceAll("\n", ",\n")],
  ["an empty first column", PLAIN.replaceAll(/.+/g, ",$&")],
  ["titles", `Latencies of 2026,,,\n,,,\nFrom,To,,\n${PLAIN}`],
  ["a region named NA", PLAIN.replaceAll("north", "NA")],
  ["a column of remarks", eachLine((cells) => [...cells, "note"])],
  ["a header in capitals", PLAIN.replace(/.*/, (header) => header.toUpperCase())],
  ["a header in a comment", `# ${PLAIN}`],
  ["no corner, as in R", PLAIN.replace("from,", "")],
  ["the names last", eachLine(([name, ...cells]) => [...cells, name])],
  ["no names before the rows", eachLine((cells) => cells.slice(1))],
  ["no names", ROWS_MS.join("\n")],
  ["no names and an empty diagonal", ",40.5,1200\n41,,110\n90,111,"],
  ["the numbers of pandas", `,0,1,2\n${ROWS_MS.map((row, i) => [i, ...row]).join("\n")}`],
  ["the header of pandas", `0,1,2\n${ROWS_MS.join("\n")}`],
])("reads the same latencies with %s", (_, text) => {
  expect(parse(text).rowsMs).toEqual(ROWS_MS);
});

test.each([
  ",a,b,c\na,,4,9\nb,,,5\nc,,,",
  ",a,b,c\na,0,,\nb,4,0,\nc,9,5,0",
  "from,a,b,c\na,0\nb,4,0\nc,9,5,0",
  "a b c\na 0\nb 4 0\nc 9 5 0",
  ",4,9\n4,,5\n9,5,",
  "0,4,9\n4,0,5\n9,5,0",
])("reads %j as a symmetric matrix", (text) => {
  expect(parse(text).rowsMs.join(" ")).toBe("0,4,9 4,0,5 9,5,0");
});

test("takes a comma before three digits as decimal if another value shows that it is", () => {
  expect(parse(";a;b\na;0,5;1,200\nb;1;1").rowsMs[0]).toEqual([0.5, 1.2]);
});

test.each([
  ["# nothing\n", "it is empty"],
  [Array(65).fill(Array(65).fill(7)).join("\n"), "at most 64 regions, got 65"],
  ["#\n,a,,b\na,1,2,3", "line 2 has no name for column 3"],
  [",a,A\na,1,2", 'line 1 names "A" twice'],
  [",a,b\na,1,2\n\nb,1", "line 4 has 1 value for 2 regions"],
  [",a,b\na,1,2,5\nb,1,2", "line 2 has 3 values for 2 regions"],
  [`${PLAIN}Total,1,2,3`, 'line 5 is for "Total", which the header does not name'],
  [`${PLAIN}east,1,2,3`, 'line 5 is a second row for "east"'],
  [",a,b\na,1,2", 'line 1 names "b", which has no row'],
  [
    "from,to,ms\na,b,1\nb,a,2\na,c,3\nc,a,4",
    "line 1 is no header of regions; a matrix has one row",
  ],
  [",4,9\n,,5\n,,", "line 1 is no header of regions"],
  ["1,2,3\n4,5,6", "line 1 is no header of regions"],
  [
    PLAIN.replace("1200", '"1,200"'),
    'line 2 has "1,200" for the latency to "south", which may group',
  ],
  [";a;b\na;0,5;1.200\nb;1;1", 'line 2 has "1.200" for the latency to "b", which may group'],
  [";a;b\na;0;1.200\nb;400;0", "which may group thousands"],
  [
    PLAIN.replace("110", "61s"),
    'line 3 has "61s" for the latency to "south", which exceeds 60,000 ms',
  ],
  [PLAIN.replace("110", "-1"), 'line 3 has "-1" for the latency to "south", which is negative'],
  ...["", "5 km", "NaN", "0x10"].map((cell) => [
    PLAIN.replace("110", cell),
    `line 3 has "${cell}" for the latency to "south", which is not a number`,
  ]),
])("refuses the malformed matrix %#", (text, message) => {
  expect(() => parse(text)).toThrow(message);
});

test.each([PLAIN.replace("from", "RTT"), `Round-trip times,,,\n${PLAIN}`])(
  "refuses the round trips of %j",
  (text) => {
    expect(() => parse(text)).toThrow("means round trips, but a latency is one-way");
  },
);
