/** Tests how `npm run bench` selects benchmarks. */
import { expect, it } from "vitest";
import { BENCHMARKS, HELP, parseOptions } from "../../bench/command_line.ts";
import { sum } from "../../tools/statistics.ts";

function selected(...args: string[]): string[] {
  return parseOptions(args).benchmarks.map(({ name }) => name);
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

it.each([
  [["start", "mesh:write"], 'unknown benchmark "mesh:write"'],
  [["--al"], "Unknown option '--al'"],
  [["--all", "start"], "cannot combine --all with benchmark names"],
])("rejects %j as invalid usage", (args, problem) => {
  const message = `${problem}; see npm run bench -- --help`;
  expect(() => parseOptions(args)).toThrow(expect.objectContaining({ message, exitCode: 2 }));
});

it("fits the help into 80 columns", () => {
  expect(HELP.split("\n").filter((line) => line.length > 80)).toEqual([]);
});
