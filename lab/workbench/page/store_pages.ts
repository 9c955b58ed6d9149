/**
 * Renders the run index, directory listings and error pages of `hearsay serve`.
 *
 * @module
 */
import { REPORT_STYLE } from "./anomaly_list.ts";
import { WORKLOADS } from "../plan.ts";
import type { RunSummary } from "../store.ts";
import { type Html, html, markup, styleElement } from "../../../ui/web/html.ts";
import { STYLE as SHARED_STYLE } from "../../../ui/web/page.ts";

/**
 * Maximum number of runs to list, so that the page renders quickly. Other runs can be found with
 * the filters.
 */
const ROWS_MAX = 1000;

export const VERDICTS = [
  "valid",
  "valid with warnings",
  "invalid",
  "unknown",
  "unfinished",
] as const;

export interface Filter {
  readonly workload: string | undefined;
  readonly verdict: string | undefined;
}

/**
 * Style sheet for the pages that list stored runs. The server includes its hash in the Content
 * Security Policy.
 */
export const STYLE: string = SHARED_STYLE + REPORT_STYLE;

export function verdictName({ verdict, warning }: RunSummary): (typeof VERDICTS)[number] {
  if (verdict === true) return warning === undefined ? "valid" : "valid with warnings";
  return verdict === false ? "invalid" : verdict;
}

/** Renders the runs that match the filter, in the given order. */
export function runsPage(runs: readonly RunSummary[], { workload, verdict }: Filter): string {
  const matching = runs.filter(
    (run) =>
      (workload === undefined || run.workload === workload) &&
      (verdict === undefined || verdictName(run) === verdict),
  );
  const headers = ["verdict", "workload", "started", "seed", "nodes", "rate", "duration"];
  const rows = matching.slice(0, ROWS_MAX).map(rowOf);
  const omitted = matching.length - rows.length;
  return page(
    "Runs",
    html`<form class="filters" method="get" action="/">
        ${select("workload", WORKLOADS, workload)}${select("verdict", VERDICTS, verdict)}<button>
          Filter
        </button>
      </form>
      <div class="wide">
        <table>
          <caption>
            ${matching.length} of ${runs.length} runs, newest first
          </caption>
          <thead>
            <tr>
              ${[...headers, "msgs/op", "files"].map((text) => html`<th scope="col">${text}</th>`)}
            </tr>
          </thead>
          <tbody>
            ${rows}
          </tbody>
        </table>
      </div>
      ${omitted > 0 && html`<p>${omitted} more not shown. Use the filters to narrow the list.</p>`}`,
  );
}

/** Renders a directory listing. Subdirectory names must end in `/`. */
export function directoryPage(path: readonly string[], names: readonly string[]): string {
  return page(
    path.join(" / "),
    html`<p><a href="/">All runs</a></p>
      <ul>
        ${names.map((name) => html`<li><a href="${hrefOf([...path, name])}">${name}</a></li>`)}
      </ul>`,
  );
}

/** Renders an error page with a one-line message. */
export function errorPage(message: string): string {
  return page(message, html`<p><a href="/">All runs</a></p>`);
}

const CLASSES = {
  valid: "pass",
  "valid with warnings": "open",
  invalid: "failed",
  unknown: "open",
  unfinished: "open",
} as const;

function rowOf(run: RunSummary): Html {
  const { name, workload, plan, msgsPerOp } = run;
  const verdict = verdictName(run);
  const link = (file: string, text: string): Html =>
    html`<a href="${hrefOf([workload, name, file])}">${text}</a> `;
  const cells = [
    workload,
    name.slice(0, name.indexOf("-")),
    plan.seed,
    Array.isArray(plan.nodes) ? plan.nodes.length : "",
    plan.rate,
    plan.timeLimitMs === undefined ? "" : `${plan.timeLimitMs / 1000} s`,
    msgsPerOp?.toFixed(2),
  ].map((cell) => html`<td>${cell}</td>`);
  return html`<tr>
    <td class="${CLASSES[verdict]}">${link("results.html", verdict)}${run.warning}</td>
    ${cells}
    <td>
      ${link("results.json", "results")}${link("history.jsonl", "history")}${link("messages.jsonl", "messages")}${link("plan.json", "plan")}${link("node-logs/", "logs")}${link("", "all")}
    </td>
  </tr> `;
}

function select(name: string, values: readonly string[], chosen: string | undefined): Html {
  const options = values.map(
    (value) =>
      html`<option value="${value}" ${value === chosen && markup(" selected")}>${value}</option>`,
  );
  return html`<label
    >${name}
    <select name="${name}">
      <option value="">all</option>
      ${options}
    </select></label
  > `;
}

function hrefOf(path: readonly string[]): string {
  // Keep the trailing slash of a directory name unescaped.
  return `/${path.map((part) => encodeURIComponent(part).replace(/%2F$/, "/")).join("/")}`;
}

function page(title: string, body: Html): string {
  return html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta name="color-scheme" content="light dark" />
        <title>${title}: hearsay</title>
        ${styleElement(STYLE)}
      </head>
      <body>
        <main>
          <h1>${title}</h1>
          ${body}
        </main>
      </body>
    </html> `.text;
}
