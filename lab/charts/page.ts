/**
 * Renders the page of an experiment. Its script draws the charts, so Node never loads Observable Plot.
 *
 * @module
 */
import { pluralize } from "../../lib/format.ts";
import { PERCENTILE_NAMES } from "../../lib/gossip/distribution.ts";
import { html, type Html, type HtmlPart } from "../../ui/web/html.ts";
import { dataElement, renderDocument } from "../../ui/web/page.ts";
import { loadPageScript } from "../../ui/web/page_script.ts";
import {
  chartedCosts,
  type CombinationSummary,
  costPeriods,
  describeMeasure,
  type ExperimentSummary,
  explainCosts,
  explainCutOff,
  explainIntervals,
  explainPercentiles,
  formatMeasure,
  formatPercentile,
  formatUnreached,
  measureNames,
  type MeasureName,
  measureOf,
  statusesOf,
  UNREACHED_NOTE,
  wordMeasureNames,
} from "./summary.ts";
import { FIGURE_STYLE } from "./theme.ts";

const STYLE = `${FIGURE_STYLE}
main { padding-top: 1rem }
#measurement-title { display: none }
p, li { overflow-wrap: anywhere }
#warnings { padding: 0.75rem 1rem 0.75rem 2rem; border-left: 4px solid; background: var(--panel); color: var(--unsure); font-weight: 600 }
.controls { gap: 0.5rem 1rem; margin-bottom: 0.75rem }
.controls label, select, .figure { max-width: 100% }
.controls button { margin-left: auto }
th { vertical-align: bottom }
.value { min-width: 6rem; white-space: nowrap }
.value strong { color: var(--unsure) }`;

/** Returns a self-contained HTML page with the charts and the table of an experiment. */
export async function renderExperimentPage(summary: ExperimentSummary): Promise<string> {
  const { command, settings, warnings, theoryNotes, combinations, hasPermanentCrashes } = summary;
  const factors = summary.factors.map(({ name }) => name);
  const runs = pluralize(
    combinations.reduce((sum, row) => sum + row.runs, 0),
    "run",
  );
  const title =
    factors.length === 0 ? runs : `${runs}, varying ${new Intl.ListFormat("en").format(factors)}`;
  const describe = (name: MeasureName): string => describeMeasure(name, summary);
  const isMeasured = (name: MeasureName): boolean =>
    combinations.some((row) => row.estimates[name] ?? formatUnreached(row, name));
  // With a target of 99%, `rounds` and `p99_rounds` are the same measurement, so list only one.
  const measures = [summary.measure, ...measureNames(summary).filter(isMeasured)].filter(
    (name, i, all) => all.map(describe).indexOf(describe(name)) === i,
  );
  const costs = chartedCosts(summary);
  const logX = html`<label><input type="checkbox" name="isLogX" /> Log x</label>`;
  const logY = html`<label><input type="checkbox" name="isLogY" /> Log y</label>`;
  const controls = [
    select("Measurement", "measure", measures, describe),
    select("Statistic", "statistic", ["mean", ...PERCENTILE_NAMES], String),
    factors.length > 1 && select("X axis", "factor", factors, String),
  ];
  const curves = summary.observedNames
    ?.filter((name) => combinations.some(({ observed }) => observed!.curves[name]?.mean.length))
    .toSorted((a, b) => Number(b === summary.measure) - Number(a === summary.measure))
    .map((name) => chartSection(`curve-${name}`, `Curve of ${name}`, [logX, logY]));
  const arrays = Array.from(
    new Set(combinations.flatMap(({ observed }) => Object.keys(observed?.arrays ?? {}))),
    (name) => chartSection(`array-${name}`, `Elements of ${name}`, logX),
  );
  return renderDocument({
    kind: "experiment",
    title,
    style: STYLE,
    script: await loadPageScript(new URL("client.ts", import.meta.url)),
    data: [dataElement('id="summary"', JSON.stringify(summary).replaceAll("<", "\\u003c"))],
    main: html`<main>
      <h1>${title}</h1>
      ${summary.status !== "passed" && html`<p id="answer" class="${summary.status}">${summary.answer}</p>`}
      ${
        warnings.length > 0 &&
        html`<ul id="warnings" aria-label="Warnings">
          ${warnings.map((text) => html`<li>${text}</li>`)}
        </ul>`
      }
      ${chartSection("measurement", "Measurement", [controls, logX, logY])}
      ${theoryNotes.map((note) => html`<p class="hint">${note}</p>`)}
      ${chartSection("distribution", "Distribution", [controls[0], logX])} ${arrays} ${curves}
      ${wordMeasureNames(summary).length > 0 && chartSection("coverage", "Coverage", logX)}
      ${costs.length > 0 && chartSection("cost", "Cost", [select("Cost", "cost", costs, describe), logX, logY])}
      <h2>Reproduce this experiment</h2>
      <p>${settings.join(" · ")}</p>
      <pre tabindex="0">${command}</pre>
      <p class="hint">
        For speed, the simulator checked ${curves ? "only the observer's" : "no"} invariants. The
        <code>command</code> column of the CSV file repeats any run with all checks.
      </p>
      <h2>All combinations</h2>
      <p class="hint">
        Each value is a mean with its 95% confidence interval.
        ${explainIntervals(summary, measures).join(" ")} If only some runs have a value, their count
        follows it. Below it are the median, p95 and p99 over the runs.
        ${explainPercentiles(summary, measures).join(" ")} ${explainCosts(summary)}
        ${summary.isStream && UNREACHED_NOTE} ${explainCutOff(summary, measures)}
      </p>
      <div class="wide" tabindex="0">
        <table>
          <tr>
            ${[...factors, ...(hasPermanentCrashes ? ["survivors"] : []), "runs", "status", ...measures.map(describe)].map((text) => html`<th>${text}</th>`)}
          </tr>
          ${combinations.map((row) => tableRow(row, summary, measures))}
        </table>
      </div>
    </main>`,
  });
}

function chartSection(id: string, heading: string, controls: HtmlPart): Html {
  return html`<section id="${id}" aria-labelledby="${id}-title">
    <h2 id="${id}-title">${heading}</h2>
    <div class="controls">${controls}<button>Save as SVG</button></div>
    <div class="picture"></div>
  </section>`;
}

function select<T extends string>(
  label: string,
  name: string,
  values: readonly T[],
  describe: (value: T) => string,
): Html {
  const options = values.map((value) => html`<option value="${value}">${describe(value)}</option>`);
  return html`<label
    >${label}
    <select name="${name}">
      ${options}
    </select></label
  >`;
}

function tableRow(
  row: CombinationSummary,
  summary: ExperimentSummary,
  measures: MeasureName[],
): Html {
  const period = costPeriods(summary).length > 1 && ` ${row.costPeriod.replace("-", " ")}`;
  const { runsCongested = 0 } = row;
  const runsMarked = row.observed?.runsMarked ?? 0;
  const status = Object.entries({
    ...row.statuses,
    overloaded: row.runsOverloaded,
    congested: runsCongested,
    "lacked reports": runsMarked,
  })
    .filter(([, count]) => count > 0)
    .map(([name, count]) => `${count} ${name.replace("-", " ")}`)
    .join(", ");
  const isClean =
    row.statuses[statusesOf(summary)[0]] === row.runs &&
    row.runsOverloaded + runsCongested + runsMarked === 0;
  const estimates = measures.map((name) => {
    const unreached = formatUnreached(row, name);
    const percentiles =
      (row.distributions[name]?.runs ?? 0) > 1 &&
      html`<br /><span class="hint"
          >${PERCENTILE_NAMES.map((each) => formatPercentile(row, name, each)).join(" / ")}</span
        >`;
    if (unreached) return [html`<strong>${unreached}</strong>`, percentiles];
    const estimate = row.estimates[name];
    const runs = estimate?.runs ?? 0;
    return [
      estimate && formatMeasure(row, name),
      estimate && measureOf(name, summary).kind === "cost" && period,
      runs < row.runs && html` <strong>(${runs}/${row.runs})</strong>`,
      percentiles,
    ];
  });
  const values = [
    ...(summary.hasPermanentCrashes ? [row.survivors?.toLocaleString("en-US")] : []),
    `${row.runs} ${row.mode}`,
    isClean ? status : html`<strong>${status}</strong>`,
    ...estimates,
  ];
  return html`<tr>
    ${summary.factors.map(({ name }) => html`<td>${row.levels[name]}</td>`)}
    ${values.map((value) => html`<td class="value">${value}</td>`)}
  </tr>`;
}
