/**
 * Records a benchmark's results in docs/results/ and bench/README.md. The results of all other
 * benchmarks keep their values, dates and machines.
 *
 * @module
 */
import { join } from "node:path";
import { markdownTable, replaceGeneratedSection } from "../tools/docs/markdown_parts.ts";
import { PageDirectory } from "../tools/docs/page_command.ts";
import { type Benchmark, type Measurement, meetsTarget, type Row } from "./benchmark.ts";
import { cells, COLUMNS } from "./report.ts";

export interface RecordOptions {
  /** The project's root directory. */
  readonly root: string;
  /** Names of all benchmarks, in table order. README rows with any other name are removed. */
  readonly names: readonly string[];
  readonly date: string;
  /** One line with the CPU and the software versions. */
  readonly machine: string;
}

/**
 * Replaces the recorded results of `benchmark`. A measurement with skipped rows is not recorded,
 * because it would erase results that were not measured again.
 *
 * @returns Whether the measurement was recorded.
 */
export function record(
  benchmark: Benchmark,
  { rows, files = {}, sections = {} }: Measurement,
  { root, names, date, machine }: RecordOptions,
): boolean {
  if (rows.some(({ skipReason }) => skipReason !== undefined)) return false;
  const { name, page = "benchmarks.md" } = benchmark;
  const results = new PageDirectory(join(root, "docs/results"));
  const write = (section: string, text: string): void =>
    results.update(page, (before) => replaceGeneratedSection(before, section, text));
  const table = markdownTable(["measurement", ...COLUMNS], rows.map(cells));
  const source = `Measured with \`npm run bench -- ${name}\` on ${date}: ${machine}.`;
  write(`the ${name} benchmark`, `${table}\n\n${source}`);
  for (const [section, text] of Object.entries(sections))
    write(`the ${name} benchmark (${section})`, text);
  for (const [file, text] of Object.entries(files)) results.write(file, text);

  const { headline, missed } = summarize(benchmark, rows);
  const summary = (section: string, columns: readonly string[], lines: string[][]): void =>
    new PageDirectory(join(root, "bench")).update("README.md", (before) =>
      replaceRows(before, `npm run bench (${section})`, columns, names, name, lines),
    );
  summary(
    "headline",
    [...COLUMNS, "date"],
    headline.map((row) => [name, ...cells(row), date]),
  );
  // The results page has the details of these rows, so the README only lists them.
  summary(
    "missed",
    ["value", "target"],
    missed.map(cells).map(([label, , , value, target]) => [name, label!, value!, target!]),
  );
  return true;
}

/** Returns the rows that a summary shows: the headline results, and every other missed target. */
export function summarize(
  { headlineRowCount = 0 }: Benchmark,
  rows: readonly Row[],
): { headline: Row[]; missed: Row[] } {
  return {
    headline: rows.slice(0, headlineRowCount),
    missed: rows.slice(headlineRowCount).filter((row) => meetsTarget(row) === false),
  };
}

/** Replaces the rows of the benchmark `name` in the table of one generated section. */
function replaceRows(
  page: string,
  section: string,
  columns: readonly string[],
  names: readonly string[],
  name: string,
  replacements: readonly string[][],
): string {
  // The begin and end markers both name the section, so its text lies between the two.
  const text = page.split(`made by ${section} -->`)[1] ?? "";
  const previous = text.split("\n").map((line) => line.slice(2, -2).split(" | "));
  const rows = names.flatMap((each) =>
    each === name ? replacements : previous.filter(([first]) => first === each),
  );
  const table = markdownTable(["benchmark", "measurement", ...columns], rows);
  return replaceGeneratedSection(page, section, table);
}
