/**
 * Renders the text and tables of the results page, which are readable without JavaScript.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import { type Json, type Operation, operationsOf } from "../../checkers/history.ts";
import type { NetCounts, TestOutcome } from "../record/record.ts";
import { clipJson } from "../format.ts";
import { isClient } from "../record/net_tally.ts";
import { formatMaelstromVerdict, operationsAt } from "../report/anomaly_text.ts";
import type { MessageLookup, SmallestFailure } from "../report/failure_lines.ts";
import { containsValue, pathOf } from "../report/failure_path.ts";
import { evidenceLines } from "../report/failure_summary.ts";
import { pathLines } from "../report/failure_path_lines.ts";
import type { Anomaly } from "../workload.ts";
import { attachUnits, renderAnomalies, renderIsolation, renderVerdict } from "./anomaly_list.ts";
import { renderSequenceDiagram } from "./sequence_diagram.ts";
import type { FaultSpan } from "../record/fault_spans.ts";
import { type Html, html, jsonText } from "../../../ui/web/html.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import { type OperationStats, DISPLAYED_QUANTILES } from "./series.ts";
import { faultLabel } from "./fault_lanes.ts";

/** Maximum number of rows shown per list. The full lists are in results.json. */
const ROWS_MAX = 200;

/** A minimal failing test that has been saved. */
export interface SmallestCase extends SmallestFailure {
  /** Command line that replays the case. */
  readonly command: string;
}

/** Renders the opening of the page: the verdict, the smallest failing case and the full run. */
export function verdictSection(
  outcome: TestOutcome,
  reportText: string,
  command: string,
  smallest: SmallestCase | undefined,
  lookup: MessageLookup | undefined,
): Html {
  const { valid, problems, strictViolations, warning, maelstromVerdict, record } = outcome;
  const names = [...new Set(problems.map(({ anomaly }) => anomaly))].join(", ");
  const detail = valid === true ? (warning ?? "all checks passed") : names;
  const anomalies = renderAnomalies([...problems, ...strictViolations], {
    ...record,
    renderMessages: (anomaly) =>
      smallest === undefined && lookup !== undefined && renderTrace(anomaly, outcome, lookup),
  });
  return html`${renderVerdict(valid, detail, warning !== undefined)}
    ${maelstromVerdict !== undefined && html`<p>${formatMaelstromVerdict(maelstromVerdict)}</p>`}
    ${renderIsolation(outcome.isolation?.summary)}
    ${valid !== false && html`<pre tabindex="0">${evidenceLines(outcome.evidence, valid).join("\n")}</pre>`}
    ${record.abortReason !== undefined && html`<p>The test ended early: ${record.abortReason}</p>`}
    ${
      smallest !== undefined &&
      html`<h3>Smallest failing test: ${smallest.summary}</h3>
        <pre tabindex="0">${smallest.command}</pre>
        ${renderSmallestAnomalies(smallest)}
        <h2>The full test</h2>`
    }
    <pre tabindex="0">${command}</pre>
    ${anomalies} ${textReport(reportText)}`;
}

function renderSmallestAnomalies({ outcome, messages }: SmallestCase): Html | false {
  const { history } = outcome.record;
  const renderMessages = (anomaly: Anomaly): Html | false => {
    const trace = renderTrace(anomaly, outcome, messages);
    const involved = operationsAt(anomaly, operationsOf(history));
    if (trace !== false || involved.length === 0) return trace;
    const fromNs = Math.min(...involved.map(({ invokedNs }) => invokedNs));
    const subject = `from ${formatTimestamp(fromNs)} on`;
    return renderSequenceDiagram(messages(), ({ atNs }) => atNs >= fromNs, subject);
  };
  return renderAnomalies(outcome.problems, { history, renderMessages });
}

/** Describes and draws how an anomaly's value traveled, if it has one that a client submitted. */
function renderTrace(
  { value }: Anomaly,
  { record }: TestOutcome,
  lookup: MessageLookup,
): Html | false {
  if (value === undefined) return false;
  const operations = operationsOf(record.history);
  const lines = pathLines({ value, path: pathOf(value, lookup(value)), record, operations });
  if (lines.length === 0) return false;
  const diagram = renderSequenceDiagram(
    lookup(value),
    (sent) => !isClient(sent.dest) && containsValue(value, sent),
    `that contain ${clipJson(value)}`,
  );
  return html`<ul>
      ${lines.map((line) => html`<li>${attachUnits(line)}</li>`)}
    </ul>
    ${diagram}`;
}

/** Renders the terminal's report. Its diagrams must not wrap. */
function textReport(reportText: string): Html | false {
  return (
    reportText !== "" &&
    html`<details>
      <summary>Text report</summary>
      <pre class="terminal" tabindex="0">${jsonText(reportText)}</pre>
    </details>`
  );
}

export function faultsTable(faults: readonly FaultSpan[]): Html {
  if (faults.length === 0) return html`<p>No faults were injected.</p>`;
  return table(
    "Faults",
    ["from", "to", "fault", "description"],
    faults.map(({ fromNs, toNs, kind, nodes, what }) => [
      formatTimestamp(fromNs),
      formatTimestamp(toNs),
      [faultLabel(kind), ...nodes].join(" "),
      what,
    ]),
  );
}

export function operationsTable(stats: readonly OperationStats[]): Html {
  return table(
    "Operations by function, with latencies of successful operations in ms",
    ["f", "ok", "fail", "info", ...DISPLAYED_QUANTILES.map((q) => `p${Number(q) * 100}`)],
    stats.map(({ f, counts, quantilesMs }) => [
      f,
      counts.ok,
      counts.fail,
      counts.info,
      ...DISPLAYED_QUANTILES.map((q) => quantilesMs?.[q].toFixed(3) ?? ""),
    ]),
  );
}

/**
 * Renders the table of message counts. As in Maelstrom, the per-operation figures include
 * operations that did not succeed.
 */
export function netTable({ net }: TestOutcome, operations: readonly Operation[]): Html {
  const row = (
    name: string,
    { sendCount, recvCount, msgCount }: NetCounts,
  ): (string | number)[] => {
    const perOp = operations.length === 0 ? "" : (msgCount / operations.length).toFixed(3);
    return [name, sendCount, recvCount, msgCount, perOp];
  };
  return table(
    "Messages",
    ["between", "sent", "received", "messages", "per operation"],
    [row("all", net.all), row("clients", net.clients), row("servers", net.servers)],
  );
}

/** Renders the `--expect` bounds and the measured values. */
export function expectationsTable({ expectations }: TestOutcome): Html | false {
  if (expectations.length === 0) return false;
  const rows = expectations.map(({ expectation: { metric, comparison, bound }, met, actual }) => [
    `${metric}${comparison}${bound}`,
    actual ?? "metric not available",
    met ? "met" : "not met",
  ]);
  return table("Expectations", ["expected", "actual", ""], rows);
}

/**
 * Renders separate sections for crashes, invalid output and invalid responses. Empty sections are
 * omitted.
 */
export function nodeErrorSections({ record }: TestOutcome): Html[] {
  const { crashes, badOutput, badResponses } = record;
  const crashed = crashes.slice(0, ROWS_MAX).map(
    ({ node, atNs, how, lastLines }) =>
      html`<h3>${node} at ${formatTimestamp(atNs)}: ${how}</h3>
        <pre tabindex="0">${lastLines.join("\n") || "No output on stderr."}</pre>`,
  );
  const outputs = badOutput
    .slice(0, ROWS_MAX)
    .map(({ node, atNs, line, text, reason }) => [node, formatTimestamp(atNs), line, reason, text]);
  const responses = badResponses
    .slice(0, ROWS_MAX)
    .map(({ node, atNs, event, request, response, reason }) => [
      node,
      formatTimestamp(atNs),
      event,
      reason,
      jsonText(truncateJson(request)),
      jsonText(truncateJson(response)),
    ]);
  return [
    crashes.length > 0 &&
      html`<section>
        <h2>Crashes</h2>
        ${crashed}${overflowNote(crashes.length)}
      </section>`,
    badOutput.length > 0 &&
      html`<section>
        <h2>Invalid output</h2>
        ${table("Lines that are not valid messages", ["node", "time", "line", "reason", "excerpt"], outputs)}${overflowNote(badOutput.length)}
      </section>`,
    badResponses.length > 0 &&
      html`<section>
        <h2>Invalid responses</h2>
        ${table("Responses that violate the protocol", ["node", "time", "event", "reason", "request", "response"], responses)}${overflowNote(badResponses.length)}
      </section>`,
  ].filter((each) => each !== false);
}

export function resultsSection({ results, record }: TestOutcome): Html {
  const files = ["results.json", "history.jsonl", "messages.jsonl", "plan.json"];
  return html`<section aria-labelledby="files">
    <h2 id="files">Files</h2>
    <details>
      <summary>Test plan</summary>
      <pre tabindex="0">${stringifyJson(record.plan, 2)}</pre>
    </details>
    <details>
      <summary>Results</summary>
      <pre tabindex="0">${jsonText(truncateJson(results, 100_000, 2))}</pre>
    </details>
    <p>
      Raw data: ${files.map((name) => html`<a href="${name}">${name}</a> `)}and
      <a href="node-logs/">node-logs</a>.
    </p>
  </section>`;
}

function table(
  caption: string,
  headers: readonly string[],
  rows: readonly (readonly (string | number | Html)[])[],
): Html {
  const head = headers.map((text) => html`<th scope="col">${text}</th>`);
  const body = rows.map(
    (cells) =>
      html`<tr>
        ${cells.map((cell) => html`<td>${cell}</td>`)}
      </tr> `,
  );
  return html`<div class="wide" tabindex="0" role="group" aria-label="${caption}">
    <table>
      <caption>
        ${caption}
      </caption>
      <thead>
        <tr>
          ${head}
        </tr>
      </thead>
      <tbody>
        ${body}
      </tbody>
    </table>
  </div>`;
}

function overflowNote(count: number): Html | false {
  return count > ROWS_MAX && html`<p>And ${count - ROWS_MAX} more in results.json.</p>`;
}

function truncateJson(value: Json, max = 500, indent = 0): string {
  const text = stringifyJson(value, indent);
  return text.length <= max ? text : `${text.slice(0, max)}… (${text.length} characters)`;
}
