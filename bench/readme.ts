/**
 * Maintains the results table in bench/README.md.
 *
 * @module
 */
import { markdownTable, replaceGeneratedSection } from "../tools/docs/markdown_parts.ts";
import { meetsTarget, type Row } from "./benchmark.ts";
import { cells, COLUMNS } from "./report.ts";

export interface ReadmeUpdate {
  readonly name: string;
  readonly rows: readonly Row[];
  readonly date: string;
  readonly machine: string;
}

/**
 * Replaces the rows of one benchmark with its headline results and every target that it missed.
 *
 * @param names All benchmarks, in table order. Rows with any other name are removed.
 */
export function updateReadme(page: string, names: readonly string[], update: ReadmeUpdate): string {
  const previous = page.split("\n").map((line) => line.slice(2, -2).split(" | "));
  const rows = names.flatMap((name) =>
    name === update.name
      ? summarize(update.rows).map((row) => [name, ...cells(row), update.date])
      : previous.filter(([first]) => first === name),
  );
  const table = markdownTable(["benchmark", "measurement", ...COLUMNS, "date"], rows);
  return replaceGeneratedSection(
    page,
    "npm run bench",
    `${table}\n\nLatest run: ${update.machine}.`,
  );
}

function summarize(rows: readonly Row[]): Row[] {
  const headline = rows.find((row) => row.isHeadline) ?? rows.find((row) => row.target) ?? rows[0];
  return rows.flatMap((row, i) => {
    if (row !== headline && !row.isHeadline && meetsTarget(row) !== false) return [];
    // An indented label continues the last label that is not indented.
    const parent = rows.slice(0, i + 1).findLast(({ label }) => !label.startsWith(" ")) ?? row;
    return parent === row ? row : { ...row, label: `${parent.label}, ${row.label.trim()}` };
  });
}
