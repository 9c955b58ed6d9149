/**
 * Renders the run index, directory listings and error pages of `hearsay serve`.
 *
 * @module
 */
import { formatDuration, formatThousands, pluralize } from "../../../lib/format.ts";
import { REPORT_STYLE } from "./anomaly_list.ts";
import { WORKLOADS } from "../plan.ts";
import { formatVerdict } from "../report/anomaly_text.ts";
import type { RunSummary } from "../store.ts";
import { type Html, html, markup } from "../../../ui/web/html.ts";
import { renderDocument, STYLE as SHARED_STYLE } from "../../../ui/web/page.ts";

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
  if (runs.length === 0)
    return page("Runs", html`<p>No runs yet. <code>hearsay test</code> adds one.</p>`);
  const headers = ["verdict", "workload", "started (UTC)", "seed", "nodes", "rate", "duration"];
  const rows = matching.slice(0, ROWS_MAX).map(rowOf);
  const omitted = matching.length - rows.length;
  return page(
    "Runs",
    html`<ul class="totals">
        ${totalsOf(runs, workload)}
      </ul>
      <form class="filters" method="get" action="/">
        ${select("workload", WORKLOADS, workload)}${select("verdict", VERDICTS, verdict)}<button>
          Filter
        </button>
      </form>
      <div class="wide" tabindex="0" role="group" aria-label="Runs">
        <table id="runs">
          <caption>
            ${formatThousands(matching.length)} of ${pluralize(runs.length, "run")}, newest first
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
      ${omitted > 0 && html`<p>${formatThousands(omitted)} more not shown. Use the filters to narrow the list.</p>`}`,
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

/** The class of each verdict's badge, which gives it both a color and a symbol. */
const CLASSES = {
  valid: "pass",
  "valid with warnings": "caveat",
  invalid: "violation",
  unknown: "undecided",
  unfinished: "pending",
} as const;

/** Renders the number of runs with each verdict, as links that filter the list. */
function totalsOf(runs: readonly RunSummary[], workload: string | undefined): Html[] {
  const counted = runs.filter((run) => workload === undefined || run.workload === workload);
  const groups = Map.groupBy(counted, verdictName);
  return VERDICTS.filter((verdict) => groups.has(verdict)).map((verdict) => {
    const query = new URLSearchParams({ workload: workload ?? "", verdict }).toString();
    const text = `${formatThousands(groups.get(verdict)!.length)} ${verdict}`;
    return html`<li><a class="badge ${CLASSES[verdict]}" href="/?${query}">${text}</a></li>`;
  });
}

function rowOf(run: RunSummary): Html {
  const { name, workload, plan, msgsPerOp } = run;
  const verdict = verdictName(run);
  // An unfinished run has no report yet, and may lack any of the other files.
  const isFinished = verdict !== "unfinished";
  const link = (file: string, text: string): Html =>
    html`<a href="${hrefOf([workload, name, file])}">${text}</a> `;
  const cells = [
    workload,
    name.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d).*/s, "$1-$2-$3 $4:$5:$6"),
    plan.seed,
    Array.isArray(plan.nodes) ? plan.nodes.length : "",
    plan.rate,
    plan.timeLimitMs === undefined ? "" : formatDuration(plan.timeLimitMs),
    msgsPerOp?.toFixed(2),
  ].map((cell) => html`<td>${cell}</td>`);
  return html`<tr>
    <td>
      <a
        class="badge ${CLASSES[verdict]}"
        href="${hrefOf([workload, name, isFinished ? "results.html" : ""])}"
        >${verdict}</a
      >
      ${run.warning !== undefined && html`<small>${run.warning}</small>`}
      ${run.maelstromVerdict !== undefined && html`<small>Maelstrom: ${formatVerdict(run.maelstromVerdict).toLowerCase()}</small>`}
    </td>
    ${cells}
    <td>
      ${isFinished && [link("results.json", "results"), link("history.jsonl", "history"), link("messages.jsonl", "messages"), link("plan.json", "plan"), link("node-logs/", "logs")]}${link("", "all")}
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
  return renderDocument({
    kind: "results",
    title,
    style: REPORT_STYLE,
    allowed: { "form-action": "'self'" },
    main: html`<main class="store">
      <h1>${title}</h1>
      ${body}
    </main>`,
  });
}
