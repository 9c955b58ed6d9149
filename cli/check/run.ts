/**
 * Reads and checks the files of `hearsay check`, and prints their results.
 *
 * @module
 */
import { resolve } from "node:path";
import { writeReplay } from "../../lab/simulator/experiment/replay_file.ts";
import { printable } from "../../ui/terminal/printable.ts";
import type { Html } from "../../ui/web/html.ts";
import { InvalidHistoryError, type Verdict, worst } from "../../lab/checkers/history.ts";
import { checkHistory } from "../../lab/workbench/history/check_history.ts";
import { type HistoryFile, parseHistory } from "../../lab/workbench/history/history_file.ts";
import {
  type CheckOptions,
  type ModelName,
  resolveOptions,
} from "../../lab/workbench/history/options.ts";
import {
  type CheckedFile,
  formatFile,
  type RejectedFile,
  renderFile,
  renderReport,
} from "../../lab/workbench/history/report.ts";
import { HistorySyntaxError } from "../../lab/workbench/history/scanner.ts";
import { formatVerdict } from "../../lab/workbench/report/anomaly_text.ts";
import { type Json, stringifyJson } from "../../lib/json.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { exitCodeOf } from "../shared/exit_code.ts";
import { readInput } from "../shared/read_input.ts";

export interface CheckFlags {
  readonly model: ModelName;
  readonly initialValue?: { readonly value: Json };
  readonly consistencyModels?: readonly string[];
  readonly strict?: boolean;
  readonly json?: boolean;
  readonly report?: string;
}

/** A file's entry in the JSON output. */
interface FileSummary {
  readonly file: string;
  readonly valid: Verdict;
  readonly error?: string;
}

/** Checks every file, even if some are malformed, and returns the exit code. */
export async function checkFiles(
  files: readonly string[],
  { json = false, report, ...flags }: CheckFlags,
): Promise<number> {
  const options = toOptions(flags);
  if (report !== undefined && files.some((file) => resolve(file) === resolve(report)))
    throw new UserError(`--report would overwrite the history ${report}`, 2);
  const summaries: FileSummary[] = [];
  const sections: Html[] = [];
  for (const file of files) {
    const result = checkFile(file, options);
    if ("error" in result) process.stderr.write(`hearsay: ${printable(result.error)}\n`);
    else if (!json) process.stdout.write(formatFile(result));
    summaries.push(summarize(result));
    if (report !== undefined) sections.push(renderFile(result));
  }
  const valid = worst(summaries.map((summary) => summary.valid));
  const totals = formatTotals(flags, summaries);
  process.stdout.write(
    `${json ? stringifyJson({ valid, ...options, files: summaries }) : totals}\n`,
  );
  if (report !== undefined) await writeReport(report, renderReport(totals, sections));
  return exitCodeOf(valid);
}

async function writeReport(path: string, page: string): Promise<void> {
  try {
    await writeReplay(path, page, "report");
  } catch (error) {
    // Exit code 1 is reserved for invalid histories.
    throw new UserError((error as Error).message, 2);
  }
}

function toOptions({ initialValue, ...flags }: CheckFlags): CheckOptions {
  const options = { ...flags, ...(initialValue && { initialValue: initialValue.value }) };
  try {
    resolveOptions(options, (name) => `--${name.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`);
    return options;
  } catch (error) {
    throw error instanceof InvalidValueError ? new UserError(error.message, 2) : error;
  }
}

function checkFile(file: string, options: CheckOptions): CheckedFile | RejectedFile {
  let parsed: HistoryFile | undefined;
  try {
    parsed = parseHistory(readInput(file, "history").toString("utf8"));
    return { file, ...parsed, verdict: checkHistory(parsed.history, options) };
  } catch (error) {
    if (error instanceof UserError) return { file, error: error.message };
    if (error instanceof HistorySyntaxError) return { file, error: `${file}, ${error.message}` };
    if (!(error instanceof InvalidHistoryError)) throw error;
    return { file, error: `${file}, line ${parsed!.lines[error.event]}: ${error.reason}` };
  }
}

function summarize(result: CheckedFile | RejectedFile): FileSummary {
  if ("error" in result) return { ...result, valid: "unknown" };
  const { file, verdict, lines } = result;
  const anomalies = verdict.anomalies.map((anomaly) => ({
    ...anomaly,
    lines: anomaly.events.map((at) => lines[at]),
  }));
  const located = { ...verdict, anomalies };
  return { file, ...located };
}

/** Formats the last line of the output, such as `mutex: 2 valid, 1 invalid`. */
function formatTotals(
  { model, consistencyModels }: CheckFlags,
  summaries: readonly FileSummary[],
): string {
  const groups = Map.groupBy(summaries, ({ valid, error }) =>
    error === undefined ? formatVerdict(valid).toLowerCase() : "not checked",
  );
  const counts = [...groups].map(([status, { length }]) => `${length} ${status}`);
  return `${[model, ...(consistencyModels ?? [])].join(", ")}: ${counts.join(", ")}`;
}
