/**
 * Renders the parts of the mesh dashboard that change: the verdict, the sides of a partition, the
 * charts and the node table.
 *
 * @module
 */
import { formatList, formatThousands, pluralize } from "../../lib/format.ts";
import { type Html, html, type HtmlPart } from "../../ui/web/html.ts";
import { TrendChart } from "../../ui/web/trend_chart.ts";
import { BEHIND_AFTER_MS, compareIds, type MeshView, type NodeView } from "./mesh_monitor.ts";
import type { NodeReading } from "./node_monitor.ts";

const COLUMNS: readonly (readonly [heading: string, cell: (reading: NodeReading) => HtmlPart])[] = [
  ["Members", renderMembers],
  ["Keys", ({ metrics }) => formatCell(metrics.keys)],
  ["Tombstones", ({ metrics }) => formatCell(metrics.tombstones)],
  ["Lag (ms)", ({ lagMs }) => formatCell(lagMs)],
  ["Sent (B/s)", ({ sentBytesPerS }) => formatCell(sentBytesPerS)],
  ["Received (B/s)", ({ receivedBytesPerS }) => formatCell(receivedBytesPerS)],
  ["Retransmits", ({ metrics }) => formatCell(metrics.retransmissions)],
  ["Rejected", ({ metrics }) => formatCell(metrics.rejectedDatagrams)],
  [
    "Disk errors",
    ({ metrics }) => alertIf(Boolean(metrics.diskErrors), formatCell(metrics.diskErrors)),
  ],
];

/** Nodes that need attention are listed first. */
const ROW_ORDER = { unknown: 0, behind: 1, current: 2 };

export class MeshDashboard {
  readonly #lag = new TrendChart("Replication lag, slowest node", "ms");
  readonly #behind = new TrendChart("Time behind, slowest node", "s");
  readonly #traffic = new TrendChart("Traffic sent, busiest node", "kB/s");

  /**
   * Adds a view to the charts and returns the new markup by element ID.
   *
   * @param problem The reason why the seed cannot be reached. It is shown only if no node reports.
   */
  update(view: MeshView, nowMs: number, problem: string | undefined): Record<string, string> {
    const largest = (
      field: "lagMs" | "behindMs" | "sentBytesPerS",
      divisor = 1,
    ): number | undefined => {
      const values = view.nodes.flatMap(({ reading }) => reading?.[field] ?? []);
      return values.length === 0 ? undefined : Math.max(...values) / divisor;
    };
    this.#lag.add(nowMs, largest("lagMs"));
    this.#behind.add(nowMs, largest("behindMs", 1000));
    this.#traffic.add(nowMs, largest("sentBytesPerS", 1000));
    return {
      agreement: renderAgreement(view, problem).text,
      sides: renderSides(view).text,
      trends: html`${[this.#lag, this.#behind, this.#traffic].map((chart) => chart.render())}`.text,
      nodes: renderTable(view.nodes).text,
    };
  }
}

function renderAgreement(view: MeshView, problem: string | undefined): Html {
  const { agreement, nodes, stoppedIds, sides } = view;
  if (problem !== undefined && !nodes.some(({ reading }) => reading))
    return verdict(alertIf(true, "Cannot connect"), problem);
  if (nodes.length === 0) return verdict("Waiting for a node…", "");
  const idsOf = (state: NodeView["replica"]): string =>
    formatList(
      nodes
        .filter(({ replica }) => replica === state)
        .toSorted(compareRows)
        .map(({ member }) => member.id),
    );
  const limit = `more than ${BEHIND_AFTER_MS / 1000} s`;
  const reporting = `${nodes.filter(({ reading }) => reading).length} of ${pluralize(nodes.length, "node")} reporting.`;
  const unknown = idsOf("unknown");
  const detail = [
    reporting,
    sides.length > 1 && `They form ${sides.length} groups that cannot reach each other.`,
    unknown !== "" && `No recent report from ${unknown}.`,
    agreement === "identical" && "All have the same data.",
    agreement === "replicating" && `Their data differs, but none has been behind for ${limit}.`,
    agreement === "diverged" && `Missing changes for ${limit}: ${idsOf("behind")}.`,
    stoppedIds.length > 0 && `Recently stopped: ${formatList(stoppedIds)}.`,
  ]
    .filter(Boolean)
    .join(" ");
  const alarm = (headline: string): Html => verdict(alertIf(true, headline), detail);
  if (agreement === "diverged")
    return alarm(`Replicas disagree${sides.length > 1 ? ": the mesh is partitioned" : ""}`);
  if (sides.length > 1) return alarm("The mesh is partitioned");
  if (agreement === "unknown") return alarm("Agreement unknown");
  if (nodes.some(({ reading }) => reading && hasUnreachablePeers(reading)))
    return alarm("Some nodes cannot reach each other");
  return verdict(agreement === "identical" ? "Replicas agree" : "Changes are replicating", detail);
}

function hasUnreachablePeers({ metrics: { members } }: NodeReading): boolean {
  return members.suspect + members.dead > 0;
}

/**
 * Draws the sides of a partition. A dashboard that is itself on one side cannot tell the other side
 * from nodes that are down, so it draws the silent nodes as one more group.
 */
function renderSides({ nodes, sides }: MeshView): Html {
  const silent = nodes.flatMap(({ member, reading }) => (reading ? [] : member.id));
  if (sides.length + Math.sign(silent.length) < 2) return html``;
  const boxes = [
    ...sides.map((ids) => renderSide(ids, ids.length > 1 ? ", connected" : ", isolated", "side")),
    ...(silent.length > 0
      ? [renderSide(silent.sort(compareIds), ", down or out of reach", "side silent")]
      : []),
  ];
  const barrier = (i: number): Html =>
    html`<p class="barrier"><span>${i < sides.length ? "partition" : "no contact"}</span></p>`;
  return html`${boxes.map((each, i) => [i > 0 && barrier(i), each])}`;
}

function renderSide(ids: readonly string[], caption: string, className: string): Html {
  return html`<figure class="${className}">
    <figcaption>${pluralize(ids.length, "node")}${caption}</figcaption>
    <ul>
      ${ids.map((id) => html`<li>${id}</li>`)}
    </ul>
  </figure>`;
}

function verdict(headline: HtmlPart, detail: string): Html {
  return html`<strong>${headline}</strong> ${detail}`;
}

function renderTable(nodes: readonly NodeView[]): Html {
  const headings = ["Node", "Replica", ...COLUMNS.map(([heading]) => heading)];
  return html`<thead>
      <tr>
        ${headings.map((heading) => html`<th scope="col">${heading}</th>`)}
      </tr>
    </thead>
    <tbody>
      ${nodes.toSorted(compareRows).map(renderRow)}
    </tbody>`;
}

function renderRow({ member, replica, reading }: NodeView): Html {
  const state =
    reading && replica === "behind" ? `${Math.floor(reading.behindMs / 1000)} s behind` : replica;
  const cells = reading
    ? COLUMNS.map(([, cell]) => html`<td>${cell(reading)}</td>`)
    : html`<td class="hint" colspan="${COLUMNS.length}">
        No report from ${member.address}; last listed as ${member.status}
      </td>`;
  return html`<tr>
    <th scope="row" title="${member.address}">${member.id}</th>
    <td>${alertIf(replica !== "current", state)}</td>
    ${cells}
  </tr>`;
}

function renderMembers(reading: NodeReading): HtmlPart {
  const counts = Object.entries(reading.metrics.members).filter(([, count]) => count > 0);
  return alertIf(
    hasUnreachablePeers(reading),
    counts.map(([state, count]) => `${count} ${state}`).join(", "),
  );
}

function compareRows(a: NodeView, b: NodeView): number {
  return ROW_ORDER[a.replica] - ROW_ORDER[b.replica] || compareIds(a.member.id, b.member.id);
}

function formatCell(value: number | undefined): string {
  return value === undefined ? "–" : formatThousands(Math.round(value));
}

function alertIf(isAlert: boolean, text: string): HtmlPart {
  return isAlert ? html`<span class="failed">${text}</span>` : text;
}
