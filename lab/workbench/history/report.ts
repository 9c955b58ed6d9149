/**
 * Renders the results of `hearsay check` as text and as a self-contained page.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { pluralize } from "../../../lib/format.ts";
import { printable } from "../../../ui/terminal/printable.ts";
import { type Html, html } from "../../../ui/web/html.ts";
import { renderDocument } from "../../../ui/web/page.ts";
import { type Operation, operationsOf } from "../../checkers/history.ts";
import {
  descriptionLines,
  firstOfEach,
  formatVerdict,
  operationsAt,
  summarizeRemaining,
} from "../report/anomaly_text.ts";
import type { Anomaly } from "../workload.ts";
import type { HistoryVerdict } from "./check_history.ts";
import { explainAnomalies, listOperations } from "./explanation.ts";
import type { HistoryFile } from "./history_file.ts";
import { renderTimeline } from "./timeline.ts";

export interface CheckedFile extends HistoryFile {
  readonly file: string;
  readonly verdict: HistoryVerdict;
}

/** A file that is unreadable or malformed. */
export interface RejectedFile {
  readonly file: string;
  readonly error: string;
}

/** Number of operations in a context timeline. More would be too wide to read. */
const CONTEXT_OPERATIONS = 40;

/** Returns a file's verdict and explanation as newline-terminated lines. */
export function formatFile({ file, verdict, history, lines }: CheckedFile): string {
  const caveat = verdict.warnings.length > 0 ? " (only with --compat)" : "";
  return [
    `${formatVerdict(verdict.valid)}${caveat}  ${file}: ${pluralize(verdict.operationCount, "operation")}`,
    ...explainAnomalies(verdict.anomalies, operationsOf(history), lines),
    ...verdict.warnings.map((warning) => `  warning: ${warning}`),
  ]
    .map((line) => `${printable(line)}\n`)
    .join("");
}

/** Renders the page from sections created by {@linkcode renderFile}. */
export function renderReport(title: string, sections: readonly Html[]): string {
  return renderDocument({
    title,
    style: readFileSync(new URL("style.css", import.meta.url), "utf8"),
    script: "",
    data: [],
    main: html`<main>
      <h1>${title}</h1>
      <p class="hint">
        Timelines have one row per process and scroll sideways. They show order, not duration: bars
        overlap if the operations were concurrent. A dashed bar has an unknown outcome.
      </p>
      ${sections}
    </main>`,
  });
}

/** Renders a file's verdict and the first anomaly of each type. */
export function renderFile(result: CheckedFile | RejectedFile): Html {
  if ("error" in result)
    return html`<h2 class="failed">ERROR ${result.file}</h2>
      <p>${result.error}</p>`;
  const { valid, anomalies, warnings } = result.verdict;
  const operations = operationsOf(result.history);
  const shown = firstOfEach(anomalies);
  const others = summarizeRemaining(anomalies, shown);
  return html`<h2 class="${valid === false && "failed"}">${formatVerdict(valid)} ${result.file}</h2>
    ${warnings.map((warning) => html`<p>Warning: ${warning}</p>`)}
    ${shown.map((anomaly) => renderAnomaly(anomaly, operations, result.lines))}
    ${others !== undefined && html`<p>Also found: ${others}</p>`}
    ${operations.length > 0 && renderContext(shown[0], operations)}`;
}

function renderAnomaly(
  anomaly: Anomaly,
  operations: readonly Operation[],
  lines: readonly number[],
): Html {
  const description = descriptionLines(anomaly).map((line) => html`<p>${line}</p>`);
  const involved = operationsAt(anomaly, operations);
  if (involved.length === 0) return html`${description}`;
  return html`${description} ${renderTimeline(involved, involved, operations)}
    <ul>
      ${listOperations(anomaly, operations, lines).map((line) => html`<li>${line}</li>`)}
    </ul>`;
}

/** Renders the operations around an anomaly, or the start of the history if there is none. */
function renderContext(anomaly: Anomaly | undefined, operations: readonly Operation[]): Html {
  const involved = anomaly === undefined ? [] : operationsAt(anomaly, operations);
  const last = operations.findLastIndex((operation) => involved.includes(operation));
  const start = Math.max(0, last - CONTEXT_OPERATIONS / 2);
  const shown = operations.slice(start, start + CONTEXT_OPERATIONS);
  return html`<h3>Operations ${start + 1} to ${start + shown.length} of ${operations.length}</h3>
    ${renderTimeline(shown, involved, operations)}`;
}
