/**
 * Renders the verdict and the anomalies with which the reports of `hearsay test` and
 * `hearsay check` open. The first anomaly of each type is drawn, and the rest are collapsed.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { formatThousands } from "../../../lib/format.ts";
import { stringifyJson } from "../../../lib/json.ts";
import { type Html, html, jsonText } from "../../../ui/web/html.ts";
import {
  type HistoryEvent,
  type Operation,
  operationsOf,
  type Verdict,
} from "../../checkers/history.ts";
import {
  formatValue,
  type ReportedOperation,
  type ValidPrefix,
} from "../../checkers/linearizability/report.ts";
import { formatTimestamp, NS_PER_S } from "../../clock/clock.ts";
import {
  dependsOnTime,
  descriptionLines,
  formatVerdict,
  listOperations,
  operationLabel,
  shownOperations,
} from "../report/anomaly_text.ts";
import { type CycleRow, cycleRows } from "../report/cycle_picture.ts";
import type { Anomaly } from "../workload.ts";
import { renderPrefixTimeline, renderTimeline, type TimelineBar } from "./anomaly_timeline.ts";

/** Styles of the workbench's pages, in addition to the shared ones. */
export const REPORT_STYLE: string = readFileSync(new URL("style.css", import.meta.url), "utf8");

/** Limit on both the anomalies listed per type and the events linked per anomaly. */
const LISTED_MAX = 200;

/** Room for an anomaly's operations. It takes the reads of a long cycle, and any ordinary value. */
const LIST_ROOM = { count: 48, columns: 4000 };

/** Number of linearized operations that are listed without a click. */
const STEPS_LISTED = 5;

/** Longest period that a link shows of a traced value, starting when a client submitted it. */
const TRACED_NS_MAX = NS_PER_S;

/** The history that anomalies refer to. */
export interface AnomalySource {
  readonly history: readonly HistoryEvent[];
  /** The line of each event, if the history was read from a file. */
  readonly lines?: readonly number[];
  /** The end of the run, if the page has a message diagram that anomalies can link to. */
  readonly endedNs?: number;
  /** Renders the messages that explain an anomaly. */
  readonly renderMessages?: (anomaly: Anomaly) => Html | false;
}

/**
 * Renders a verdict as a heading.
 *
 * @param hasWarning Whether a valid result comes with a caveat, which `detail` must state.
 */
export function renderVerdict(valid: Verdict | "error", detail: string, hasWarning = false): Html {
  const isPass = valid === true && !hasWarning;
  const tone = isPass ? "ok" : valid === false ? "fail" : "info";
  const word = valid === "error" ? "NOT CHECKED" : formatVerdict(valid, hasWarning);
  return html`<h2 class="verdict ${tone}">${word}: ${detail}</h2>`;
}

/** Renders the isolation level of a history of transactions. */
export function renderIsolation(summary: string | undefined): Html | false {
  return summary !== undefined && html`<p><strong>Isolation level:</strong> ${summary}</p>`;
}

/** Renders the anomaly list, or returns `false` if it is empty. */
export function renderAnomalies(
  anomalies: readonly Anomaly[],
  source: AnomalySource,
): Html | false {
  if (anomalies.length === 0) return false;
  const operations = operationsOf(source.history);
  const groups = Map.groupBy(anomalies, ({ anomaly }) => anomaly);
  const items = [...groups].map(([anomaly, [first, ...others]]) => {
    const [lead = "", ...clauses] = descriptionLines(first!).map(attachUnits);
    const evidence = [renderEvidence(first!, operations, source), source.renderMessages?.(first!)];
    // What happened to a missing value says more than the operations that noticed its absence.
    if (first!.value !== undefined) evidence.reverse();
    return html`<li>
      <p>
        <strong>${anomaly}</strong>${jsonText(lead.trimStart().slice(anomaly.length))}
        ${clauses.map((clause) => html`<br />${jsonText(clause)}`)}
      </p>
      ${evidence} ${renderLink(first!, source)} ${renderCollapsed(others, source)}
    </li> `;
  });
  return html`<ul class="anomalies">
    ${items}
  </ul>`;
}

/** Keeps each time on one line with its unit. */
export function attachUnits(text: string): string {
  return text.replaceAll(/(?<=\d) (?=m?s\b)/g, "\u00a0");
}

function renderEvidence(
  anomaly: Anomaly,
  operations: readonly Operation[],
  { lines }: AnomalySource,
): Html | false {
  if (anomaly.quotes !== undefined)
    return html`<pre tabindex="0">${jsonText(anomaly.quotes.join("\n"))}</pre>`;
  const bars = shownOperations(anomaly, operations).map((operation): TimelineBar => ({
    ...operation,
    role: "involved",
    text: operationLabel(operation, anomaly, operations),
    completedAt: operation.type === "info" ? null : operation.completedAt,
  }));
  if (bars.length === 0) return false;
  return html`${anomaly.cycle !== undefined && renderCycle(cycleRows(anomaly.cycle, operations))}
    ${bars.length > 1 && anomaly.prefix === undefined && dependsOnTime(anomaly) && renderTimeline(bars)}
    <ul>
      ${listOperations(anomaly, operations, lines, LIST_ROOM).map((line) => html`<li>${jsonText(line)}</li>`)}
    </ul>
    ${anomaly.prefix !== undefined && renderPrefix(anomaly.prefix, lines)}`;
}

/** Draws a cycle as a list, so that its text wraps on a phone. The style sheet adds the arrows. */
function renderCycle(rows: readonly CycleRow[]): Html {
  const items = rows.map(
    ({ transaction, arrow }) =>
      html`<li><code>${jsonText(transaction)}</code><span>${jsonText(arrow)}</span></li>`,
  );
  return html`<ol class="cycle" aria-label="Cycle of transactions: the last leads to the first">
    ${items}
  </ol>`;
}

/** Renders the timeline of a linearizability violation, and the same facts as a table. */
function renderPrefix(prefix: ValidPrefix, lines?: readonly number[]): Html {
  const { steps, offending, omittedCount } = prefix;
  const row = (
    position: string,
    { process, text, invokedAt }: ReportedOperation,
    state: string,
    kind = "",
  ) =>
    html`<tr class="${kind}">
      <td>${position}</td>
      <td>${process}</td>
      <td>${jsonText(text)}</td>
      <td>${jsonText(state)}</td>
      <td>${lines?.[invokedAt] ?? invokedAt}</td>
    </tr>`;
  const rows = steps.map((step, at) =>
    row(formatThousands(omittedCount + at + 1), step, formatValue(step.state, 240)),
  );
  const headers = [
    "step",
    "process",
    "operation",
    "state after it",
    lines === undefined ? "event" : "line",
  ];
  const table = (body: readonly Html[]) =>
    html`<div class="wide" tabindex="0" role="group" aria-label="Steps">
      <table class="steps">
        <thead>
          <tr>
            ${headers.map((text) => html`<th scope="col">${text}</th>`)}
          </tr>
        </thead>
        <tbody>
          ${body}
        </tbody>
      </table>
    </div>`;
  const earlier = rows.slice(0, -STEPS_LISTED);
  return html`${renderPrefixTimeline(prefix)}
    <p class="hint">
      The dots are the longest valid order, and the last row is the state along it. The red
      operation fits nowhere. Gray ones are still in progress, and dashed ones have an unknown
      outcome. Bars that overlap were concurrent; their length means nothing. Scroll left for
      earlier operations.
    </p>
    ${
      earlier.length > 0 &&
      html`<details>
        <summary>Earlier steps</summary>
        ${table(earlier)}
      </details>`
    }
    ${table([...rows.slice(-STEPS_LISTED), row("×", offending, "illegal", "failed")])}`;
}

/** Renders additional anomalies of the same type as a collapsed list labeled "N more like this". */
function renderCollapsed(others: readonly Anomaly[], source: AnomalySource): Html | false {
  if (others.length === 0) return false;
  const cases = others.filter(hasLocation);
  const remarks = others.filter((each) => !hasLocation(each)).map(({ what }) => what);
  if (cases.length === 0) return html`<p>${remarks.join("; ")}</p>`;
  const omitted = cases.length - LISTED_MAX;
  if (omitted > 0) remarks.unshift(`${omitted} in the JSON results`);
  const summary = [`${cases.length} more like this`, ...remarks].join(", and ");
  return html`<details>
    <summary>${summary}</summary>
    <ul>
      ${cases.slice(0, LISTED_MAX).map((each) => html`<li>${jsonText(attachUnits(each.what))} ${renderLink(each, source)}</li> `)}
    </ul>
  </details>`;
}

/**
 * Returns whether the diagram can show an anomaly. It cannot show unmet expectations or "N more"
 * entries, which refer to no event or value.
 */
function hasLocation({ events, value }: Anomaly): boolean {
  return events.length > 0 || value !== undefined;
}

function renderLink(anomaly: Anomaly, { history, endedNs }: AnomalySource): Html | false {
  if (endedNs === undefined || !hasLocation(anomaly)) return false;
  const { value } = anomaly;
  const events = anomaly.events.slice(0, LISTED_MAX);
  const times = events.flatMap((at) => history[at]?.timeNs ?? []);
  const from = times.length === 0 ? 0 : Math.min(...times);
  const last = times.length === 0 ? endedNs : Math.max(...times);
  const isTraced = value !== undefined && times.length > 0;
  const to = isTraced ? Math.min(last, from + TRACED_NS_MAX) : last;
  return html`<button
    type="button"
    hidden
    data-events="${events.join(" ")}"
    data-from="${from / 1e9}"
    data-to="${to / 1e9}"
    data-find="${value === undefined ? "" : `=${stringifyJson(value)}`}"
  >
    Show all messages from ${formatTimestamp(from)} to ${formatTimestamp(to)}
  </button>`;
}
