/**
 * Renders anomalies grouped by type. The first of each type is visible and the rest are collapsed.
 * Each anomaly links to its operations and messages, if any.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { RunRecord } from "../record/record.ts";
import type { Anomaly } from "../workload.ts";
import { type Html, html } from "../../../ui/web/html.ts";
import { formatTimestamp } from "../../clock/clock.ts";

/**
 * Limit on both the anomalies listed per type and the events listed per anomaly. results.json has
 * the full lists.
 */
const LISTED_MAX = 200;

type Run = Pick<RunRecord, "history" | "endedNs">;

/** Renders the anomaly list, or returns `false` if it is empty. */
export function renderAnomalies(anomalies: readonly Anomaly[], run: Run): Html | false {
  if (anomalies.length === 0) return false;
  const groups = Map.groupBy(anomalies, ({ anomaly }) => anomaly);
  const items = [...groups].map(
    ([anomaly, [first, ...others]]) =>
      html`<li>
        <strong>${anomaly}</strong> ${renderAnomaly(first!, run)}${renderCollapsed(others, run)}
      </li> `,
  );
  return html`<ol class="anomalies">
    ${items}
  </ol>`;
}

/** Renders additional anomalies of the same type as a collapsed list labeled "N more like this". */
function renderCollapsed(others: readonly Anomaly[], run: Run): Html | false {
  if (others.length === 0) return false;
  const cases = others.filter(hasLocation);
  const remarks = others.filter((each) => !hasLocation(each)).map(({ what }) => what);
  if (cases.length === 0) return html`<p>${remarks.join("; ")}</p>`;
  const omitted = cases.length - LISTED_MAX;
  if (omitted > 0) remarks.unshift(`${omitted} in results.json`);
  const summary = [`${cases.length} more like this`, ...remarks].join(", and ");
  return html`<details>
    <summary>${summary}</summary>
    <ul>
      ${cases.slice(0, LISTED_MAX).map((each) => html`<li>${renderAnomaly(each, run)}</li> `)}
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

function renderAnomaly(anomaly: Anomaly, { history, endedNs }: Run): Html {
  const { what, value } = anomaly;
  if (!hasLocation(anomaly)) return html`${what}`;
  const events = anomaly.events.slice(0, LISTED_MAX);
  const times = events.flatMap((at) => history[at]?.timeNs ?? []);
  const from = times.length === 0 ? 0 : Math.min(...times);
  const to = times.length === 0 ? endedNs : Math.max(...times);
  return html`${what}
    <button
      type="button"
      hidden
      data-events="${events.join(" ")}"
      data-from="${from / 1e9}"
      data-to="${to / 1e9}"
      data-find="${value === undefined ? "" : `=${stringifyJson(value)}`}"
    >
      Show in the diagram (${formatTimestamp(from)} to ${formatTimestamp(to)})
    </button>`;
}
