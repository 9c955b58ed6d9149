/** Tests how benchmark results are recorded, on a copy of the real pages. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { cp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, expectTypeOf, it } from "vitest";
import { atMost, type Row, type Target } from "../../bench/benchmark.ts";
import { BENCHMARKS } from "../../bench/command_line.ts";
import { readRecord, record } from "../../bench/record.ts";
import { PAGES, withTables } from "../../bench/tables.ts";

let directory: string;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "hearsay-test-"));
  await cp(join(import.meta.dirname, "../../docs/results"), directory, { recursive: true });
});

afterEach(() => rmSync(directory, { recursive: true }));

function row(label: string, limit: number): Row {
  return { label, ours: "1 s", baseline: "1 s floor", value: 1, target: atMost(limit) };
}

function recordRows(name: string, rows: Row[]): boolean {
  return record(name, { rows }, { directory, date: "today", machine: "a laptop" });
}

function read(page: string): string {
  return readFileSync(join(directory, page), "utf8");
}

it("updates the table that shows a benchmark", () => {
  recordRows("wire:rate", [row("fast", 2)]);
  expect(read("benchmarks.md")).toContain("| fast | 1 s | 1 s floor | 1x |");
  expect(read("benchmarks.md")).toContain("`npm run bench -- wire:rate` on today: a laptop.");
});

it("records every row of a benchmark that has no table, and lists its missed targets", () => {
  recordRows("start", [row("detail", 2), row("slow detail", 0.5)]);
  expect(readRecord(directory)["start"]!.rows).toHaveLength(2);
  expect(read("benchmarks.md").match(/^.* detail \|.*/gm)).toEqual([
    "| `start` | slow detail | 1x | <= 0.5x |",
  ]);
});

it("keeps the recorded results of the benchmarks that did not run", () => {
  const before = readRecord(directory);
  recordRows("start", [row("detail", 2)]);
  expect(readRecord(directory)).toEqual({ ...before, start: expect.anything() });
});

it("keeps the recorded results of a benchmark that skipped a row", () => {
  const before = readRecord(directory);
  expect(recordRows("start", [row("a", 2), { ...row("b", 2), skipReason: "no serf" }])).toBe(false);
  expect(readRecord(directory)).toEqual(before);
});

it("has a record of exactly the benchmarks that exist", () => {
  const names = BENCHMARKS.map(({ name }) => name);
  expect(Object.keys(readRecord(directory)).sort()).toEqual(names.sort());
});

it.each(PAGES)("%s shows the recorded results", (page) => {
  expect(read(page)).toBe(withTables(page, read(page), readRecord(directory)));
});

it("allows a target only on a ratio or a count", () => {
  type WithTarget = { label: string; ours: string; value: number; target: Target };
  expectTypeOf<WithTarget & { baseline: string }>().toExtend<Row>();
  expectTypeOf<WithTarget & { unit: "count" }>().toExtend<Row>();
  expectTypeOf<WithTarget>().not.toExtend<Row>();
  expectTypeOf<WithTarget & { unit: "ms" }>().not.toExtend<Row>();
  expectTypeOf<WithTarget & { unit: "ms"; baseline: string }>().not.toExtend<Row>();
});
