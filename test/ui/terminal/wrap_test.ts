/** Tests how output is wrapped on a terminal. */
import { expect, test } from "vitest";
import { stripEscapes } from "../../../ui/terminal/text.ts";
import { printText } from "../../../ui/terminal/wrap.ts";

const PROSE = "the quick brown fox jumps over the lazy dog ".repeat(4).trim();

function linesOf(text: string, output: object = { isTTY: true, columns: 80 }): string[] {
  let written = "";
  printText(`${text}\n`, { ...output, write: (chunk) => (written += chunk) });
  return written.split("\n").slice(0, -1);
}

test.each([
  ["", 2],
  ["    ", 6],
  ["faults      ", 12],
  ["\u001b[2m  stable after  \u001b[22m", 16],
])("wraps after the prefix %j with an indent of %i", (prefix, indent) => {
  const lines = linesOf(prefix + PROSE);
  expect(Math.max(...lines.map((line) => stripEscapes(line).length))).toBeLessThanOrEqual(80);
  expect(lines.join("\n").replaceAll(`\n${" ".repeat(indent)}`, " ")).toBe(prefix + PROSE);
});

test("keeps a line whole in a pipe and on a wide terminal", () => {
  expect(linesOf(PROSE, {})).toEqual([PROSE]);
  expect(linesOf(PROSE, { isTTY: true, columns: 200 })).toEqual([PROSE]);
});

test.each([
  `npx hearsay sim --secret 'a  b' ${"--loss 0.1 ".repeat(9)}--swarm`,
  "`CONFIG SET hz 100`",
  "'hearsay stop demo'",
  "chmod +x 'my old node'",
  "npx --allow-git=root git+https://example.com/hearsay.git sim --seed 1",
  String.raw`--protocol 'it'\''s my sum.mjs:rounds=6'`,
  "/home/me/my results/latest/results.html",
  "250 ms",
])("never splits %s", (piece) => {
  for (let length = 40; length < 80; length++)
    expect(linesOf(`${"x".repeat(length)}: ${piece}`).join("\n")).toContain(piece);
});

test.each([`    p1  |--${"read 1 ".repeat(15)}--|`, "some cell  ".repeat(10).trim()])(
  "keeps the row %s whole",
  (row) => {
    expect(linesOf(row)).toEqual([row]);
  },
);
