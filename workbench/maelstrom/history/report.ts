/**
 * Renders the results of `hearsay check` as text and as a self-contained page.
 *
 * @module
 */
import { pluralize } from "../../../lib/format.ts";
import { printable } from "../../../ui/terminal/printable.ts";
import { type Html, html } from "../../../ui/web/html.ts";
import { renderDocument } from "../../../ui/web/page.ts";
import { operationsOf } from "../../checkers/history.ts";
import {
  REPORT_STYLE,
  renderAnomalies,
  renderIsolation,
  renderVerdict,
} from "../page/anomaly_list.ts";
import { formatVerdict } from "../report/anomaly_text.ts";
import type { HistoryVerdict } from "./check_history.ts";
import { formatCommonestError, formatOutcomes } from "./evidence.ts";
import { explainAnomalies } from "./explanation.ts";
import type { HistoryFile } from "./history_file.ts";

export interface CheckedFile extends HistoryFile {
  readonly file: string;
  readonly verdict: HistoryVerdict;
}

/** A file that is unreadable or malformed. */
export interface RejectedFile {
  readonly file: string;
  readonly error: string;
}

/** Returns a file's verdict and explanation as newline-terminated lines. */
export function formatFile({ file, verdict, history, lines }: CheckedFile): string {
  const isLenient = needsCompat(verdict);
  const caveat = isLenient ? " (only with --compat)" : "";
  const word = formatVerdict(verdict.valid, verdict.warnings.length > 0 && !isLenient);
  return [
    `${word}${caveat}  ${file}: ${pluralize(verdict.operationCount, "operation")}`,
    ...(verdict.isolationSummary === undefined
      ? []
      : [`  isolation level: ${verdict.isolationSummary}`]),
    ...(verdict.valid === true
      ? []
      : explainAnomalies(verdict.anomalies, operationsOf(history), lines)),
    ...verdict.warnings.map((warning) => `  warning: ${warning}`),
    ...(verdict.valid === false ? [] : [`  ${formatEvidence(verdict)}`]),
  ]
    .map((line) => `${printable(line)}\n`)
    .join("");
}

/**
 * Renders the page from sections created by {@linkcode renderFile}.
 *
 * @param command The command line that repeats the check.
 */
export function renderReport(title: string, command: string, sections: readonly Html[]): string {
  return renderDocument({
    kind: "checkReport",
    title,
    style: REPORT_STYLE,
    main: html`<main>
      <h1>${title}</h1>
      ${sections}
      <h2>Repeat this check</h2>
      <pre tabindex="0">${command}</pre>
    </main>`,
  });
}

/** Renders a file's verdict and its anomalies. */
export function renderFile(result: CheckedFile | RejectedFile): Html {
  if ("error" in result)
    return html`${renderVerdict("error", result.file)}
      <p>${result.error}</p>`;
  const { valid, operationCount, anomalies, warnings } = result.verdict;
  const caveat = needsCompat(result.verdict) ? ", but only with --compat" : "";
  const detail = `${result.file}, ${pluralize(operationCount, "operation")}${caveat}`;
  return html`${renderVerdict(valid, detail, warnings.length > 0)}
    ${renderIsolation(result.verdict.isolationSummary)}
    <p>${formatEvidence(result.verdict)}</p>
    ${warnings.map((warning) => html`<p>Warning: ${warning}</p>`)}
    ${renderAnomalies(anomalies, result)}`;
}

function needsCompat({ warnings }: HistoryVerdict): boolean {
  return warnings.some((warning) => warning.startsWith("strict mode "));
}

function formatEvidence({ evidence }: HistoryVerdict): string {
  const error = formatCommonestError(evidence);
  return `${formatOutcomes(evidence)}${error === undefined ? "" : `; ${error}`}`;
}
