/** Tests the generated results table of bench/README.md. */
import { expect, it } from "vitest";
import { atMost, type Row } from "../../bench/benchmark.ts";
import { updateReadme } from "../../bench/readme.ts";

const EMPTY = "<!-- begin: made by npm run bench -->\n<!-- end: made by npm run bench -->\n";

function row(label: string, overrides: Partial<Row> = {}): Row {
  return { label, ours: "1 s", baseline: "", value: 1, ...overrides };
}

function update(page: string, name: string, rows: Row[]): string {
  return updateReadme(page, ["a", "b"], { name, rows, date: "today", machine: "a laptop" });
}

function labelsOf(page: string): string[] {
  return [...page.matchAll(/^\| [ab] \| (.*?) \|/gm)].map(([, label]) => label!);
}

it("lists the first target and every missed one, with the label that it continues", () => {
  const page = update(EMPTY, "a", [
    row("no target"),
    row("first", { target: atMost(2) }),
    row("second", { target: atMost(2) }),
    row("  detail", { target: atMost(0.5) }),
  ]);
  expect(labelsOf(page)).toEqual(["first", "second, detail"]);
});

it("replaces only the rows of the benchmark that ran", () => {
  const withB = update(EMPTY, "b", [row("kept")]);
  const page = update(update(withB, "a", [row("old")]), "a", [row("new")]);
  expect(labelsOf(page)).toEqual(["new", "kept"]);
  expect(page).toContain("| b | kept | 1 s | – | 1x | – |  | today |");
});

it("shows the target and the reason for a skipped result", () => {
  const skipped = row("idle", { value: Number.NaN, target: atMost(2), skipReason: "no serf" });
  expect(update(EMPTY, "a", [skipped])).toContain("| <= 2x | skipped: no serf |");
});
