/** Tests that the challenge table in docs/workbench/glomers.md matches `ROWS`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import {
  ALL_FAULT_KINDS,
  type Challenge,
} from "../../../../workbench/maelstrom/challenges/challenge.ts";
import { ROWS } from "../../../../workbench/maelstrom/challenges/rows.ts";

const PAGE = join(import.meta.dirname, "../../../../docs/workbench/glomers.md");

function lineOf({
  id,
  title,
  program,
  args = [],
  target,
  survives = ALL_FAULT_KINDS,
}: Challenge): string {
  const all = survives.length === ALL_FAULT_KINDS.length ? "all" : survives.join(", ");
  const goal = target === undefined ? "" : `\`${target}\``;
  return `| ${id} | ${title} | \`${[program, ...args].join(" ")}\` | ${goal} | ${all} |`;
}

it("docs/workbench/glomers.md lists exactly the defined challenges, in order", () => {
  const [, after = ""] = readFileSync(PAGE, "utf8").split("## The matrix");
  const [matrix = ""] = after.split("\n## ");
  const lines = matrix.split("\n").filter((line) => /^\| [\da-z]/.test(line));
  expect(lines.slice(1)).toEqual(ROWS.map(lineOf));
});
