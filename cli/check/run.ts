/**
 * Reads and checks the files of `hearsay check`, and prints their results.
 *
 * @module
 */
import { Console } from "node:console";
import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { getHeapStatistics } from "node:v8";
import { checkOutputs, PAGE_OUTPUT, writeOutput } from "../../lib/storage/write_output.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";
import type { Html } from "../../ui/web/html.ts";
import { InvalidHistoryError, type Verdict, worst } from "../../workbench/checkers/history.ts";
import { type Model, validateModel } from "../../workbench/checkers/linearizability/user_model.ts";
import { checkHistory, TIMED_OUT } from "../../workbench/maelstrom/history/check_history.ts";
import { operationEvidence } from "../../workbench/maelstrom/history/evidence.ts";
import {
  type HistoryFile,
  HistorySyntaxError,
  parseHistory,
} from "../../workbench/maelstrom/history/history_file.ts";
import { type CheckOptions, resolveOptions } from "../../workbench/maelstrom/history/options.ts";
import {
  type CheckedFile,
  formatFile,
  type RejectedFile,
  renderFile,
  renderReport,
} from "../../workbench/maelstrom/history/report.ts";
import { formatVerdict } from "../../workbench/maelstrom/report/anomaly_text.ts";
import type { Json } from "../../lib/json.ts";
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { importDefault } from "../../lib/platform/import_default.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { exitCodeOf, colorOf } from "../shared/exit_code.ts";
import { streamInput } from "../../lib/platform/read_input.ts";
import { printNotice, printText } from "../../ui/terminal/wrap.ts";
import { styled } from "../../ui/terminal/table.ts";
import { formatThousands } from "../../lib/format.ts";

export interface CheckFlags {
  readonly model: string;
  readonly initialValue?: { readonly value: Json };
  readonly consistencyModels?: readonly string[];
  readonly totalAmount?: number;
  readonly allowNegativeBalances?: boolean;
  readonly groupSize?: number;
  readonly compat?: boolean;
  readonly ignoreFields?: readonly string[];
  /** Time limit per file. */
  readonly timeoutMs?: number;
  readonly json?: boolean;
  readonly report?: string;
}

/** A file's entry in the JSON output. */
interface FileSummary {
  readonly file: string;
  readonly valid: Verdict;
  readonly warnings?: readonly string[];
  readonly error?: string;
}

/**
 * Checks every file, even if some are malformed, and returns the exit code.
 *
 * @param command The command line, for the report.
 */
export async function checkFiles(
  files: readonly string[],
  { json = false, report, ...flags }: CheckFlags,
  command: string,
): Promise<number> {
  const options = await toOptions(flags);
  if (files.indexOf("-") !== files.lastIndexOf("-"))
    throw new UserError("standard input can be read only once", 2);
  if (report) await mkdir(dirname(report)).catch(() => {});
  checkOutputs([[report, PAGE_OUTPUT]], [...files, flags.model]);
  const summaries: FileSummary[] = [];
  const sections: { valid: Verdict; html: Html }[] = [];
  for (const file of files) {
    const result = await checkFile(file, options);
    if ("error" in result) printNotice(result.error);
    else if (!json) printFile(result);
    summaries.push(summarize(result));
    if (report !== undefined)
      sections.push({ valid: summaries.at(-1)!.valid, html: renderFile(result) });
  }
  const valid = worst(summaries.map((summary) => summary.valid));
  const totals = formatTotals(flags, summaries);
  const { model, compat = false } = flags;
  const output = { valid, ...options, model, compat, files: summaries };
  if (json) process.stdout.write(`${printableJson(output)}\n`);
  else printText(`${totals}\n`);
  if (report !== undefined) {
    // Failures come first, so that the page opens with them.
    const ordered = sections.toSorted(
      (a, b) => Number(a.valid !== false) - Number(b.valid !== false),
    );
    writeReport(
      report,
      renderReport(
        totals,
        command,
        ordered.map(({ html }) => html),
      ),
    );
    if (!json) process.stdout.write(`report: ${printable(report)}\n`);
  }
  const isUnusable = valid !== false && summaries.some(({ error }) => error !== undefined);
  return isUnusable ? 2 : exitCodeOf(valid);
}

function printFile(result: CheckedFile): void {
  const { valid, warnings } = result.verdict;
  const color = colorOf(valid, warnings.length > 0);
  printText(
    formatFile(result).replace(/.+/, (headline) => styled(color, headline, process.stdout)),
  );
}

function writeReport(path: string, page: string): void {
  try {
    writeOutput(path, page, PAGE_OUTPUT, `the report ${path}`);
  } catch (error) {
    // Exit code 1 is reserved for invalid histories.
    throw new UserError((error as Error).message, 2);
  }
}

async function toOptions({
  model,
  initialValue,
  timeoutMs,
  ...flags
}: CheckFlags): Promise<CheckOptions> {
  const options = {
    ...flags,
    model: /[./\\]/.test(model) ? await loadModel(model) : model,
    ...(initialValue && { initialValue: initialValue.value }),
    ...(timeoutMs !== undefined && { timeoutMs }),
  } as CheckOptions;
  try {
    resolveOptions(options, (name) => `--${name.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`);
    return options;
  } catch (error) {
    throw error instanceof InvalidValueError ? new UserError(error.message, 2) : error;
  }
}

async function loadModel(path: string): Promise<Model> {
  // What the model logs must not mix with the results on standard output.
  globalThis.console = new Console(process.stderr);
  const imported = await importDefault(path);
  try {
    if (!imported.ok) throw new InvalidValueError(imported.problem);
    if (typeof imported.value !== "object" || imported.value === null)
      throw new InvalidTypeError("the default export must be an object with init and step");
    validateModel(imported.value as Model);
    return imported.value as Model;
  } catch (error) {
    throw new UserError(`cannot load the model ${path}: ${(error as Error).message}`, 2);
  }
}

/** Reads and checks one file. The timeout applies to both steps together. */
async function checkFile(file: string, options: CheckOptions): Promise<CheckedFile | RejectedFile> {
  const { timeoutMs } = options;
  const startedMs = performance.now();
  const signal =
    timeoutMs === undefined
      ? new AbortController().signal
      : AbortSignal.timeout(Math.ceil(timeoutMs));
  let parsed: HistoryFile | undefined;
  try {
    parsed = await parseHistory(whileMemoryLasts(file, streamInput(file, "history", signal)));
    const remaining = timeoutMs !== undefined && {
      timeoutMs: Math.max(1, timeoutMs - (performance.now() - startedMs)),
    };
    return { file, ...parsed, verdict: checkHistory(parsed.history, { ...options, ...remaining }) };
  } catch (error) {
    if (error instanceof UserError && signal.aborted) {
      const { valid, problems: anomalies } = TIMED_OUT;
      const evidence = operationEvidence([]);
      const verdict = {
        valid,
        operationCount: 0,
        anomalies,
        explanation: "",
        warnings: [],
        evidence,
      };
      return { file, history: [], lines: [], verdict };
    }
    if (error instanceof UserError) return { file, error: error.message };
    if (error instanceof HistorySyntaxError) return { file, error: `${file}, ${error.message}` };
    if (error instanceof InvalidHistoryError)
      return { file, error: `${file}, line ${parsed!.lines[error.event]}: ${error.reason}` };
    // A user's model may throw anything. Exit code 1 is reserved for invalid histories.
    return { file, error: `cannot check ${file}: ${String(error)}` };
  }
}

/** Share of the heap that a parsed history may take. Checking it needs the rest. */
const HEAP_SHARE_MAX = 1 / 3;

/** The most of V8's heap limit that is reserved for new objects, and so cannot hold a history. */
const YOUNG_GENERATION_BYTES_MAX = 192 * 2 ** 20;

/** Stops reading with an error before V8 would abort the process for lack of memory. */
async function* whileMemoryLasts(
  file: string,
  chunks: AsyncIterable<string>,
): AsyncGenerator<string> {
  const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = getHeapStatistics();
  const usableBytes = limitBytes - Math.min(YOUNG_GENERATION_BYTES_MAX, limitBytes / 2);
  const usedBytesMax = usedBytes + HEAP_SHARE_MAX * (usableBytes - usedBytes);
  for await (const chunk of chunks) {
    if (getHeapStatistics().used_heap_size > usedBytesMax) {
      const option = `--max-old-space-size=${Math.ceil((4 * limitBytes) / 2 ** 20)}`;
      throw new UserError(`${file} does not fit in memory; set NODE_OPTIONS=${option}`, 2);
    }
    yield chunk;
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
  { model, consistencyModels, compat }: CheckFlags,
  summaries: readonly FileSummary[],
): string {
  const groups = Map.groupBy(summaries, ({ valid, warnings = [], error }) =>
    error === undefined ? formatVerdict(valid, warnings.length > 0).toLowerCase() : "not checked",
  );
  const counts = [...groups].map(([status, { length }]) => `${formatThousands(length)} ${status}`);
  const checked = [model, ...(consistencyModels ?? []), ...(compat === true ? ["compat"] : [])];
  return `${checked.join(", ")}: ${counts.join(", ")}`;
}
