/** Tests how `npm run bench` selects benchmarks. */
import { expect, it } from "vitest";
import { BENCHMARKS, HELP, parseOptions } from "../../bench/command_line.ts";
import { sum } from "../../tools/statistics.ts";

function selected(...args: string[]): string[] {
  return parseOptions(args).benchmarks.map(({ name }) => name);
}

function selectedClusters(option: string) {
  return parseOptions(["agreement:redis", option]).clusters;
}

it("runs only the headline benchmarks without arguments, which have at most 25 rows", () => {
  const counts = parseOptions([]).benchmarks.map(({ headlineRowCount = 0 }) => headlineRowCount);
  expect(Math.min(...counts)).toBeGreaterThan(0);
  expect(sum(counts)).toBeLessThanOrEqual(25);
});

it("selects benchmarks by name, by group or with --all", () => {
  expect(selected("checkers", "scale:runs")).toEqual([
    "scale:runs",
    "checkers:register",
    "checkers:transactions",
    "checkers:public",
    "checkers:recorded",
  ]);
  expect(selected("--all")).toHaveLength(BENCHMARKS.length);
});

it("selects other Redis Clusters, and leaves the rest of the plan alone", () => {
  expect(selectedClusters("--masters=10,30")).toStrictEqual({ masters: [10, 30] });
  expect(selectedClusters("--node-timeout=1.5s,1m")).toStrictEqual({ timeoutsMs: [1500, 60_000] });
});

it.each([
  [["start", "mesh:write"], 'unknown benchmark "mesh:write"'],
  [["--al"], "Unknown option '--al'"],
  [["--all", "start"], "cannot combine --all with benchmark names"],
  [["agreement", "--masters=9"], "--masters and --node-timeout apply only to agreement:redis"],
  [["agreement:redis", "--masters=6,2"], '--masters must be from 3 to 200, got "2"'],
  [["agreement:redis", "--node-timeout=5000"], '--node-timeout must be from 1s to 60s, got "5000"'],
])("rejects %j as invalid usage", (args, problem) => {
  const message = `${problem}; see npm run bench -- --help`;
  expect(() => parseOptions(args)).toThrow(expect.objectContaining({ message, exitCode: 2 }));
});

it("fits the help into 80 columns", () => {
  expect(HELP.split("\n").filter((line) => line.length > 80)).toEqual([]);
});
