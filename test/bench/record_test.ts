/** Tests how benchmark results are recorded, on a copy of the real pages. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { cp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, expectTypeOf, it } from "vitest";
import { atMost, type Row, type Target } from "../../bench/benchmark.ts";
import { BENCHMARKS } from "../../bench/command_line.ts";
import { record } from "../../bench/record.ts";

const README = "bench/README.md";
const RESULTS = "docs/results/benchmarks.md";
const NAMES = BENCHMARKS.map(({ name }) => name);

let root: string;

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "hearsay-test-"));
  for (const path of [README, "docs/results"])
    await cp(join(import.meta.dirname, "../..", path), join(root, path), { recursive: true });
});

afterEach(() => rmSync(root, { recursive: true }));

function row(label: string, limit: number): Row {
  return { label, ours: "1 s", baseline: "1 s floor", value: 1, target: atMost(limit) };
}

function recordRows(name: string, rows: Row[]): boolean {
  const options = { root, names: NAMES, date: "today", machine: "a laptop" };
  return record(BENCHMARKS[NAMES.indexOf(name)]!, { rows }, options);
}

function read(path: string): string {
  return readFileSync(join(root, path), "utf8");
}

function readWithoutStart(): string[] {
  return [
    read(README).replaceAll(/^\| start .*\n/gm, ""),
    read(RESULTS).replace(/made by the start benchmark[^]*made by the start benchmark/, ""),
  ];
}

it("lists the headline rows and other missed targets in the README, and every row in the results", () => {
  recordRows("start", [row("headline", 2), row("detail", 2), row("slow detail", 0.5)]);
  const tables = read(README).split("## Other missed targets");
  expect(tables.map((table) => table.match(/^\| start .*/gm))).toEqual([
    ["| start | headline | 1 s | 1 s floor | 1x | <= 2x | reached | today |"],
    ["| start | slow detail | 1x | <= 0.5x |"],
  ]);
  expect(read(RESULTS)).toContain("| detail | 1 s |");
  expect(read(RESULTS)).toContain("`npm run bench -- start` on today: a laptop.");
});

it("keeps the recorded results of the benchmarks that did not run", () => {
  const before = readWithoutStart();
  recordRows("start", [row("headline", 2), row("slow detail", 0.5)]);
  expect(readWithoutStart()).toEqual(before);
});

it("keeps the recorded results of a benchmark that skipped a row", () => {
  const before = [read(README), read(RESULTS)];
  expect(recordRows("start", [row("a", 2), { ...row("b", 2), skipReason: "no serf" }])).toBe(false);
  expect([read(README), read(RESULTS)]).toEqual(before);
});

it("finds a section for every benchmark", () => {
  for (const name of NAMES) expect(recordRows(name, [row("result", 2)])).toBe(true);
});

it("allows a target only on a ratio or a count", () => {
  type WithTarget = { label: string; ours: string; value: number; target: Target };
  expectTypeOf<WithTarget & { baseline: string }>().toExtend<Row>();
  expectTypeOf<WithTarget & { unit: "count" }>().toExtend<Row>();
  expectTypeOf<WithTarget>().not.toExtend<Row>();
  expectTypeOf<WithTarget & { unit: "ms" }>().not.toExtend<Row>();
  expectTypeOf<WithTarget & { unit: "ms"; baseline: string }>().not.toExtend<Row>();
});
