/**
 * Records every row of a benchmark in docs/results/benchmarks.json, and updates the tables that the
 * pages show. The results of all other benchmarks keep their values, dates and machines.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PageDirectory } from "../tools/docs/page_command.ts";
import type { Measurement } from "./benchmark.ts";
import { formatRow } from "./report.ts";
import { PAGES, type RecordedResults, withTables } from "./tables.ts";

const RECORD_FILE = "benchmarks.json";

export interface RecordOptions {
  /** The directory of the record and its pages, normally docs/results/. */
  readonly directory: string;
  readonly date: string;
  /** One line with the CPU and the software versions. */
  readonly machine: string;
}

/**
 * Replaces the recorded results of the benchmark `name`. A measurement with skipped rows is not
 * recorded, because it would erase results that were not measured again.
 *
 * @returns Whether the measurement was recorded.
 */
export function record(
  name: string,
  { rows, files = {} }: Measurement,
  { directory, date, machine }: RecordOptions,
): boolean {
  if (rows.some(({ skipReason }) => skipReason !== undefined)) return false;
  const results = {
    ...readRecord(directory),
    [name]: { date, machine, rows: rows.map(formatRow) },
  };
  const output = new PageDirectory(directory);
  output.write(RECORD_FILE, `${JSON.stringify(results, null, 2)}\n`);
  for (const [file, text] of Object.entries(files)) output.write(file, text);
  for (const page of PAGES) output.update(page, (text) => withTables(page, text, results));
  return true;
}

export function readRecord(directory: string): RecordedResults {
  return JSON.parse(readFileSync(join(directory, RECORD_FILE), "utf8")) as RecordedResults;
}
