import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { InvalidValueError } from "../../../lib/errors.ts";
import { parseEdgeList } from "../../../lib/tables/edge_list.ts";
import { runs } from "../../support/runs.ts";

const LINE = { size: 3, edges: [0, 1, 1, 2] };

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
  ["robot names", "r2 r3 # a comment\n\nr2 r1"],
  ["a space between the nodes and a tab before the weight", "r1 r2\t1\nr2 r3\t1\n"],
  ["commas in all labels", "Smith,J Jones,K\nJones,K Smith,A\n"],
  ["labels that look like a header", "node1 node2\nnode2 node3\n"],
  ["letters that look like a header", "u v\nv w\n"],
  ["letters that differ in case", "a A\nA b\n"],
  ["a node named source", "source a\na target\n"],
  ["a node named like its column", "Source,Target\nAldi,Target\nTarget,Walmart\n"],
  ["Gephi", "Source,Target,Type,Id,Label,Weight\na,b,Undirected,0,,1\nb,c,Undirected,1,,1\n"],
  ["Gephi with intervals", "Source,Target,Start,End\n1,2,7,8\n2,3,8,9\n"],
  ["an ID first", "Id,Source,Target\n0,1,2\n1,2,3\n"],
  ["a type between the nodes", "Source,Type,Target\n1,0,2\n2,0,3\n"],
  ["the target first", "TARGET;weight;SOURCE\nb;0,5;a\nc;1,5;b\n"],
  ["a contact list", "time,i,j\n20,1,2\n40,2,3\n"],
  ["a header in a comment", "# t i j\n20 1 2\n40 2 3\n"],
  ["a sentence in a comment", "# links from here to\n1 2 7 8\n2 3 8 9\n"],
  ["a column named #", "#,Source,Target\n7,1,2\n8,2,3\n"],
  ["names and IDs", "source_name,source_id,target_id,target_name\nx,1,2,y\nx,2,3,y\n"],
  ["longer names", "Airline,Source airport,Destination airport\nX,a,b\nX,b,c\n"],
  ["Neo4j", ":TYPE,:START_ID,:END_ID\nKNOWS,1,2\nKNOWS,2,3\n"],
  ["unusual names beside attributes", "Date,White,Black,Score\n1,a,b,1\n2,b,c,0\n"],
  ["unusual names above numbers", "caller,callee\n1,2\n2,3\n"],
  ["pandas with its index", ",source,target\n0,7,8\n1,8,9\n"],
  ["pandas with its index and no names", ",0,1\n0,a,b\n1,b,c\n"],
  ["R's write.csv", '"","from","to"\n"1","a","b"\n"2","b","c"\n'],
  ["R's write.table", '"from" "to"\n"1" "New York" "b"\n"2" "b" "c"\n'],
  ["a printed data frame", "   source  target\n0       7       8\n1       8       9\n"],
  ["a trailing comma below the header only", "source,target\n1,2,\n2,3,\n"],
  ["a comment that names two of three columns", "# source target\n1 2 1\n2 3 1\n"],
  ["German", "Von;Nach;Gewicht\nAnna;Ben;1,3\nBen;Cleo;2\n"],
  ["Markdown", "| from | to |\n|:--|--:|\n| a | b |\n| b | c |\n"],
  ["psql", " src | dst\n-----+-----\n a   | b\n b   | c\n"],
  ["a disabled edge", "from,to\na,b\n#a,c\nb,c\n"],
  ["KONECT", "% sym unweighted\n% 2 3 3\n1 2\n2 3\n"],
  ["Matrix Market", "%%MatrixMarket matrix coordinate pattern symmetric\n3 3 2\n3 2\n2 1\n"],
  ["a title", "Links from here to there,,\n,,\nfrom,to,km\n,,-\n1,2,3\n2,3,4\n"],
  ["details above the header", "Author,Jane\nYear,2026\nSource,Target\na,b\nb,c\n"],
  ["an empty first column", ",1,2\n,2,3\n"],
  ["a title without a header", "The whole network\n1 2\n2 3\n"],
  ["Excel's separator line", "sep=;\nfrom;to\na;b\nb;c\n"],
  ["joined files", "Source,Target\na,b\nSource,Target\nb,c\n"],
  ["rows that end early", "Source,Target,Label\na,b\nb,c,x\n"],
  ["decimal commas after semicolons", "1;2;0,5\n2;3;1,5\n"],
  ["decimal commas after spaces", "1 2 0,5\n2 3 0,5\n"],
  ["semicolons inside an attribute", "a,b,x;y\nb,c,x;y\n"],
  ["a space after each semicolon", "1; 2\n2; 3\n"],
  ["quotes between spaces", '"Host 1" 10\n10 "Host 2"\n'],
  ["quotes in one line only", 'Boston, "New York"\nNew York,Chicago\n'],
  ["quotes and lines in a text", 'from,to,text\n1,2,"the ""old"", slow\n#link"\n2,3,c\n'],
  ["a comment after quotes", 'a,"b" # first\nb,c #second\n'],
  ["numbers that were floats", "1,2.0\n2,3.000000000000000000e+00\n"],
  ["an accent in two forms", "a,Zu\u0308rich\nZ\u00fcrich,b\n"],
  ["labels that start with # or %", 'from,to\n"#a",%b\n%b,Room #5\n'],
])("parses a line of three nodes: %s", (_, text) => {
  expect(parseEdgeList(text)).toMatchObject(LINE);
});

test.each([
  ["# nothing\n", "it has no edges"],
  ["1 1\n", "it has no edges"],
  ["time,i,j\n", "it has no edges"],
  ["Source,Target\n", "it has no edges"],
  ["[[0,1],[1,2]]", "line 1 must name two nodes"],
  ["1 2\n3\n", 'line 2 must name two nodes, got "3" and ""'],
  ['from,to,text\n1,2,"a\nb"\n# note\n\n2,,c\n', 'line 6 must name two nodes, got "2" and ""'],
  ["from,to\n1,2\n2,NA\n", 'line 3 has "NA", which may be no node'],
  ["from,to\na,b\nb,#N/A\n", "which may be no node"],
  ["from,to\na,b\n#REF!,b\n", 'line 3 has "#REF!"'],
  ["1,2\n2,3\n１,3\n", 'line 3 has "１", which may mean "1"'],
  ["from,to,km\na,b,1\nb,c,2\nTotal,,3\n", 'line 4 has "Total"'],
  ["1 2\n2,3\n3,4\n4,5\n", 'line 1 must name two nodes, got "1 2"'],
  ["1 -> 2\n2 -> 3\n", "line 1 must name two nodes"],
  ["New York Boston {}\n", "text after their two nodes"],
  ["New York Boston\nNew York Albany\n", "text after their two nodes"],
  ["a b [1, 2]\nb c [1, 2]\n", "text after their two nodes"],
  ['from,to\na,b\nb,c\nc,d\n"d,e\ne,f\n', "line 5 has a quote that does not end with its cell"],
  ["from,to\nBoston,Albany\nWashington, DC,Boston\n", "line 3 has 3 columns, but line 1 has 2"],
  ["1 2 3\n2 3\n", "line 2 has 2 columns, but line 1 has 3"],
  ["1,2,3,4\n2,3,,\n3,4,,\n", "line 1 starts an adjacency list"],
  ["0 1 0 1\n1 0 1 0\n0 1 0 1\n1 0 1 0\n", "line 1 starts an adjacency matrix"],
  ["0.0,1.0,1.0\n1.0,0.0,1.0\n1.0,1.0,0.0\n", "line 1 starts an adjacency matrix"],
  ["# a line\n4 3\n0 1\n1 2\n2 3\n", "line 2 may count the nodes and edges"],
  ["4,3\n1,2\n2,3\n3,4\n", "line 1 may count"],
  ["3 4\n0 1\n1 2\n2 3\n", "line 1 may count"],
  ["5 3\n0 1\n1 2\n2 3\n", "line 1 may count"],
  ["3 2\n0 1\n1 0\n1 2\n2 1\n", "line 1 may count"],
  ["4 3\n0 1\n1 2\n2 3\n0 0\n", "line 1 may count"],
  ["0,1\na,b\nb,c\n", "line 1 may be a header or a title"],
  ["Person,Friend\na,b\nb,c\n", "line 1 may be a header or a title"],
  ["Table 1\n1 2\n2 3\n", 'may be a header or a title, because no other line has "Table"'],
  ["x,y,z\n1,2,3\n2,3,4\n", 'line 1 does not tell the nodes among "x", "y", "z"; choose the'],
  ["V1,V2,V3\n1,2,3\n2,3,4\n", "line 1 does not tell the nodes"],
  ['"x" "y"\n"1" 2 3\n"2" 3 4\n', "line 1 does not tell the nodes"],
  ["from_a,to_a,from_b,to_b\n1,2,3,4\n", "line 1 does not tell the nodes"],
  ["20 1 2\n20 2 3\n40 2 4\n40 3 4\n60 1 4\n60 3 5\n", "third column seems to have nodes"],
  ["a,knows,b\nb,knows,c\nc,knows,a\n", "third column seems to have nodes"],
  ["% bip unweighted\n1 1\n1 2\n", "each column numbers its own kind of nodes"],
  ["from,to\nann,#rain\n#rain,#sun\n", '"#rain," may start a row or a comment'],
  ["from,to\n#rust,ann\nann,bob\n", '"#rust," may start a row or a comment'],
  ["source,target\n1,2,1\n2,3,1\n3,1,1\n", "line 1 does not tell the nodes"],
  ["person1,person2,from,to\na,b,1,2\nb,c,1,3\n", "line 1 does not tell the nodes"],
  ["p edge 4 4\ne 1 2\ne 2 3\ne 3 1\ne 3 4\n", "FILE:source=2:target=3"],
  ["0,a,b\n1,b,c\n2,c,a\n", "FILE:source=2:target=3"],
  ["0,0,1\n1,0,2\n2,0,3\n3,1,2\n4,1,3\n5,2,3\n", "FILE:source=2:target=3"],
  ["a knows b\nb knows c\nc knows a\n", "FILE:source=1:target=3"],
  ["Albany,Boston\nboston,Albany\n", 'line 2 has "boston", which may mean "Boston"'],
  ["Albany,Boston\nBoston.,Albany\n", 'line 2 has "Boston.", which may mean'],
  ["Albany,New York\nNew\u00a0York,Albany\n", "line 2 has"],
  [`1 2\n2 ${"3".repeat(100_000)}`, "a line has over 100,000 characters"],
  ["1 2\n2 3\n8 9\n", 'no path leads from "1" to "8", and its 2 parts have 3, 2 nodes'],
])("rejects the edge list %#", (text, problem) => {
  expect(() => parseEdgeList(text)).toThrow(problem);
});

test.each(["a b", "r1 r2\nr1 r2"])("reads %j as one edge, not as a header", (text) => {
  expect(parseEdgeList(text)).toMatchObject({ size: 2, edges: [0, 1] });
});

test.each(["1,0,1\n2,1,1\n2,3,1", "0 1 1\n2 1 1\n3 1 1"])("reads the weighted tree %j", (text) => {
  expect(parseEdgeList(text).size).toBe(4);
});

test("reads an edge whose labels recur only after the first 64 KiB", () => {
  const chain = Array.from({ length: 10_000 }, (_, i) => `n${i},n${i + 1},road,`);
  const text = ["Port Said,Cairo,sea,", ...chain, "Cairo,n0,road,"].join("\n");
  expect(parseEdgeList(text).size).toBe(10_003);
});

test("reads a line with a space far down in a list with tabs", () => {
  const chain = Array.from({ length: 10_000 }, (_, i) => `${i}\t${i + 1}\n`);
  expect(parseEdgeList(`${chain.join("")}0 10001`).size).toBe(10_002);
});

describe("parameters", () => {
  test.each([
    ["x,y,z\n9,1,2\n9,2,3\n", { source: "Y", target: "z" }],
    ["x,y,z\n9,1,2\n9,2,3\n", { source: "2", target: "3" }],
    ["A title\nx;y;z\nq;a;b\nq;b;c\n", { source: "y", target: "3" }],
    ["source,target,via\na,q,b\nb,q,c\n", { source: "1", target: "3" }],
    ["20 1 2\n40 2 3\n", { source: "2", target: "3" }],
    ["hub 1\n1 2\n", { source: "1", target: "2" }],
    ["8 9\n3 5\n5 7\n", { largest: "true" }],
    ["NA EU\nEU None\n", { exact: "true" }],
    ["Ann,Ben\na,b\nb,c\n", { largest: "true" }],
    ["ab Ab\nAb AB\n", { exact: "true" }],
    ["2.0 a\na 2\n", { exact: "true" }],
    ["\u00e9 a\na e\u0301\n", { exact: "true" }],
  ])("reads %j with %j", (text, given) => {
    expect(parseEdgeList(text, given)).toMatchObject(LINE);
  });

  test.each([
    [{ source: "x" }, "source and target must be two columns"],
    [{ source: "0", target: "1" }, "source and target must be two columns"],
    [{ source: "x", target: "x" }, "source and target must be two columns"],
    [{ source: "x", target: "w" }, 'line 1 does not tell the nodes among "x", "y"'],
    [{ source: "1", target: "3" }, 'line 2 must name two nodes, got "1" and ""'],
    [{ degree: "3" }, "unknown parameter degree"],
  ])("refuses %j", (given, problem) => {
    expect(() => parseEdgeList("x,y\n1,2\n2,3\n", given)).toThrow(problem);
  });
});

const attributes = (i: number): Record<string, string> => ({
  Id: `${i}`,
  Weight: `${i},5`,
  Label: i % 2 ? "" : "a; b",
});

describe("random tables", () => {
  const LABELS: ((i: number) => string)[] = [
    (i) => `${i}`,
    (i) => `node${i}`,
    (i) => `Host ${i}`,
    (i) => `${i.toString(36)}é, "the ${"x".repeat(i % 3)}"; a|b`,
    (i) => `名${String.fromCodePoint(0x4e00 + i)}`,
  ];
  const HEADERS = ["Source Target", "from to", "SRC DST", "node_1 node_2", "FromNodeId ToNodeId"];
  const dialects = fc.record({
    label: fc.constantFrom(...LABELS),
    header: fc.option(fc.constantFrom(...HEADERS), { freq: 4 }),
    columns: fc.shuffledSubarray(["Id", "Weight", "Label"]),
    shift: fc.nat(4),
    separator: fc.constantFrom(",", ";", "\t", "|", ", ", " ", "   "),
    lineEnd: fc.constantFrom("\n", "\r\n", "\r"),
    title: fc.constantFrom("", "# Exported, 2026", "The links of our network this year"),
    quotesAll: fc.boolean(),
    hasEmptyRows: fc.boolean(),
    hasTrailingSeparator: fc.boolean(),
  });
  // Each node but the first links to an earlier one, so the graph is connected.
  const graphs = fc
    .array(fc.tuple(fc.nat(), fc.nat()), { minLength: 3, maxLength: 40, size: "max" })
    .map((draws) =>
      draws.flatMap(([a, b], i) => [
        [a % (i + 1), i + 1],
        [i + 1, b % (i + 2)],
      ]),
    );

  function write(
    pairs: number[][],
    dialect: typeof dialects extends fc.Arbitrary<infer T> ? T : never,
  ) {
    const { label, header, separator, quotesAll } = dialect;
    const isSpaced = separator.trim() === "" && separator !== "\t";
    const columns = header ? dialect.columns : dialect.columns.filter((name) => name === "Weight");
    const rows = pairs.map((ends, i) => [
      ...ends.map(label),
      ...columns.map((name) => attributes(i)[name]!),
    ]);
    if (header) rows.unshift([...header.split(" "), ...columns]);
    const lines = rows.map((cells) => {
      const shift = header ? dialect.shift % cells.length : 0;
      return (
        [...cells.slice(shift), ...cells.slice(0, shift)]
          .map((cell) => {
            const needsQuotes =
              cell.includes(separator[0]!) || cell.includes('"') || (isSpaced && cell === "");
            return quotesAll || needsQuotes ? `"${cell.replaceAll('"', '""')}"` : cell;
          })
          .join(separator) + (dialect.hasTrailingSeparator ? separator : "")
      );
    });
    const gap = dialect.hasEmptyRows ? dialect.lineEnd + separator : "";
    return [dialect.title, ...lines].join(gap + dialect.lineEnd);
  }

  test("reads back the graph that was written in any dialect", async () => {
    await fc.assert(
      fc.property(graphs, dialects, (pairs, dialect) => {
        // Nodes appear in ascending order, so both ways of numbering them agree.
        const expected = pairs
          .filter(([a, b]) => a !== b)
          .map((ends) => ends.toSorted((a, b) => a - b).join());
        const { size, edges } = parseEdgeList(write(pairs, dialect));
        const actual = edges.flatMap((node, i) => (i % 2 ? [] : `${node},${edges[i + 1]}`));
        expect(size).toBe(pairs.length / 2 + 1);
        expect(actual.toSorted()).toEqual([...new Set(expected)].toSorted());
      }),
      { numRuns: runs(200, 20_000) },
    );
  });

  test("gives a graph or a message for any text", async () => {
    const unit = fc.constantFrom(
      ...' \t\n\n,;|"#%{(0123ab'.split(""),
      "from",
      "to",
      '""',
      "weight",
      "\u2028",
    );
    await fc.assert(
      fc.property(fc.string({ unit, size: "medium" }), (text) => {
        try {
          expect(parseEdgeList(text, { largest: "true" }).size).toBeGreaterThan(1);
        } catch (error) {
          expect(error).toBeInstanceOf(InvalidValueError);
        }
      }),
      { numRuns: runs(500, 50_000) },
    );
  });
});
