/**
 * Renders the HTML report of a recorded run: the verdict, the replay and the curves, followed by the
 * measurements and the commands that reproduce the run.
 *
 * @module
 */
import { pack, runElements } from "../ui/web/packed_data.ts";
import { describeResidue, measurementTable } from "../lib/gossip/measurements.ts";
import { TRACED_WORDS_MAX } from "../lib/knowledge.ts";
import type { ReportWords } from "../ui/web/client/panel_data.ts";
import {
  describeSetup,
  hasNamedMessages,
  type RunBlock,
  type RunMetadata,
  unitOf,
} from "../ui/web/client/run.ts";
import { html, type Html } from "../ui/web/html.ts";
import { loadPageScript } from "../ui/web/page_script.ts";
import { dataElement, type PageKind, renderDocument } from "../ui/web/page.ts";
import { MESSAGES, playerElements, SECRET, STATUS } from "../ui/web/player_markup.ts";
import type { RunVerdict } from "../lib/gossip/result.ts";
import { formatThousands } from "../lib/format.ts";
import { robotName } from "../lib/ids.ts";
import type { NodeLabels } from "../lib/tables/node_labels.ts";
import { CurveSketch } from "./curve_sketch.ts";
import {
  arrayChart,
  coverageByAgeChart,
  observationCharts,
  rowElements,
} from "./observation_charts.ts";
import { formatObserved, type RunObservation } from "../lib/gossip/observation.ts";
import type { DeliveryMeasurements } from "../lib/gossip/deliveries.ts";
import type { RunFacts } from "./facts.ts";
import { type SummaryRow, summaryRows } from "./rows.ts";
import { caveatRowsBelowAnswer } from "./verdict.ts";

/** With more robots than this, the ring alone no longer shows who knows how much. */
const SMALL_RUN_ROBOTS_MAX = 100;

/** The picture of a larger run names no robots, so more labels would only add to the file. */
const LABELS_MAX = 1000;

export interface ReportContent {
  readonly kind: PageKind;
  readonly title: string;
  readonly facts: RunFacts & Required<Pick<RunFacts, "setup">>;
  readonly verdict: RunVerdict;
  /** Sentences about the replay and the commands on this page. */
  readonly remarks: readonly string[];
  /** The figures that only this kind of run has. */
  readonly figures: readonly (readonly [name: string, value: string])[];
  /** Descriptions of the hosts that ran the robots of a real run. */
  readonly hosts?: readonly string[];
  /** Command line that reproduces the run. */
  readonly command: string;
  /** Command line that simulates a real run, with the sentences that introduce it. */
  readonly simulation?: { readonly command: string; readonly caption: string };
  /** A description of the latency and the bandwidth. */
  readonly network: string;
  /** Descriptions of the faults in effect. */
  readonly faults: readonly string[];
  /** Which of those are the demonstration faults of `hearsay run`, if any. */
  readonly demonstrationFaults?: "all" | "some" | undefined;
  /** The labels of the edge list. The report of a real run has none, because Redis may store it. */
  readonly labels?: NodeLabels | undefined;
  readonly metadata: RunMetadata;
  readonly blocks: Iterable<RunBlock>;
  /** Absent if the run has no words. */
  readonly words?: ReportWords | undefined;
}

export async function reportPage(report: ReportContent): Promise<string> {
  const { kind, title, facts, verdict, remarks, command, metadata, blocks, words } = report;
  const { result } = facts;
  // Of groups, only the knowledge of the secret is recorded.
  const hasReplay = words !== undefined || metadata.groupSizes === undefined;
  const showsDistribution = metadata.nodes.length > SMALL_RUN_ROBOTS_MAX;
  // Only the cause of a failure precedes the picture, which many caveats would push off the screen.
  const caveats = caveatRowsBelowAnswer(verdict);
  const paragraphs = rowElements(caveats.map(([label, text]) => [label, [text]]));
  const cause = caveats[0]?.[0] === verdict.status ? paragraphs.shift() : undefined;
  const rows = summaryRows(facts, verdict);
  // The rows of a stream stand beside its chart, where the robots' loads would not fit on the screen.
  const isBesideChart = ([label]: SummaryRow): boolean =>
    Boolean(result?.deliveries) && label !== "per robot" && label !== "busiest";
  const data = [
    dataElement('id="metadata"', pack({ ...metadata, showsDistribution })),
    ...(words ? [dataElement('id="words"', pack(words))] : []),
  ];
  for (const block of blocks) data.push(...runElements(block));
  return renderDocument({
    kind,
    title: `${verdict.answer} · ${title}`,
    ...(hasReplay && {
      script: await loadPageScript(new URL("../ui/web/client/report.ts", import.meta.url)),
      data,
    }),
    main: html`<main class="report">
      <h1 class="${verdict.status}">${verdict.answer}</h1>
      <p class="hint">
        <span id="title">${title}</span> <span id="setup">${describeSetup(metadata)}</span>
      </p>
      ${result?.observation && lastValuesElement(result.observation)} ${cause}
      <div id="picture">
        ${hasReplay && playerElements(metadata)}
        ${result?.observation && observationElements(result.observation)}
        ${result?.deliveries ? deliveryElements(result.deliveries, rowElements(rows.filter(isBesideChart))) : ""}
        ${paragraphs} ${remarks.map((remark) => html`<p>${remark}</p>`)}
        ${words && !metadata.groupSizes && html`<nav><a href="#follow">How did a ${unitOf(metadata)} reach a robot, and why so late?</a></nav>`}
        ${hasReplay ? STATUS : html`<p class="hint">${describeCounting(metadata)}, so this report has no replay of the messages.</p>`}
      </div>
      ${words && metadata.groupSizes && groupedSecretElements(metadata)}
      ${report.labels && labelsElement(report.labels)}
      <h2>Measurements</h2>
      ${figuresList(report)} ${measurementElements(report)}
      ${rowElements(rows.filter((row) => !isBesideChart(row)))}
      <h2>Reproduce this run</h2>
      ${report.hosts ? html`<p id="hosts">Hosts: ${report.hosts.join(", ") || "none"}.</p>` : ""}
      <p id="network">Network: ${report.network}.</p>
      <p id="faults-in-effect">${faultsText(report)}</p>
      <pre tabindex="0">${command}</pre>
      ${simulationElements(report)}
      ${words && !metadata.groupSizes && wordElements(metadata, words)} ${hasReplay && MESSAGES}
    </main>`,
  });
}

function labelsElement(labels: NodeLabels): Html {
  const isCut = labels.count > LABELS_MAX;
  return html`<details id="labels" ${labels.count <= SMALL_RUN_ROBOTS_MAX && "open"}>
    <summary>
      Labels in the edge list${isCut && `, for the first ${formatThousands(LABELS_MAX)} robots`}
    </summary>
    <ul>
      ${labels.toArray(LABELS_MAX).map((label, i) => html`<li><b>${robotName(i)}</b> <bdi>${label}</bdi></li>`)}
    </ul>
  </details>`;
}

function faultsText({ faults, demonstrationFaults }: ReportContent): string {
  const list = faults.join("; ") || "none";
  if (demonstrationFaults === "all")
    return `Demonstration faults: ${list}. To turn them off, add --loss 0.`;
  return `Faults${demonstrationFaults ? ", including demonstration faults" : ""}: ${list}.`;
}

/** Lists the observer's last numbers, because not all of their charts fit on the first screen. */
function lastValuesElement({ names, curve }: RunObservation): Html {
  const values = curve.at(-1)?.values ?? {};
  const parts = names
    .filter((name) => values[name] !== undefined)
    .map((name) => `${name} = ${formatObserved(values[name])}`);
  return parts.length > 0 ? html`<p id="last-values">At the end: ${parts.join(", ")}.</p>` : html``;
}

function observationElements(observation: RunObservation): Html {
  const arrays = Object.entries(observation.arrays ?? {}).filter(([, steps]) => steps.length > 0);
  return html`<section id="observation" aria-label="Observed values">
    ${arrays.length > 0 && html`<div class="curves">${arrays.map((entry) => arrayChart(...entry))}</div>`}
    ${observationCharts(new CurveSketch(observation))}
  </section>`;
}

function deliveryElements(deliveries: DeliveryMeasurements, rows: readonly Html[]): Html {
  return html`<section id="deliveries" class="curves" aria-label="Deliveries">
    ${coverageByAgeChart(deliveries.coverageMs)}
    <div>${rows}</div>
  </section>`;
}

function describeCounting({ isReported }: RunMetadata): string {
  return isReported
    ? "Robots that share a process report only counts"
    : "A simulation of this size records only counts";
}

function measurementElements({
  facts: {
    result,
    setup: { robots },
  },
}: ReportContent): Html {
  const { measurements } = result ?? {};
  if (!measurements) return html``;
  const noun = measurements.survivors < robots ? "survivor" : "robot";
  const [titles, ...rows] = measurementTable(measurements);
  return html`<div class="wide" tabindex="0">
    <table id="measurements">
      <caption>
        Coverage: ${describeResidue(measurements, robots)}. Each row shows the totals per ${noun}
        when that percentage had it.
      </caption>
      <tr>
        ${titles!.map((title) => html`<th>${title}</th>`)}
      </tr>
      ${rows.map(
        (row) =>
          html`<tr>
            ${row.map((cell) => html`<td>${cell}</td>`)}
          </tr>`,
      )}
    </table>
  </div>`;
}

function simulationElements({ simulation }: ReportContent): Html {
  if (simulation === undefined) return html``;
  return html`<p class="hint">${simulation.caption}</p>
    <pre id="sim-command" tabindex="0">${simulation.command}</pre>`;
}

function groupedSecretElements(metadata: RunMetadata): Html {
  return html`${SECRET}
    <p class="hint">
      ${describeCounting(metadata)}, so this report cannot follow a single ${unitOf(metadata)} or
      message.
    </p>`;
}

/** Returns the secret, and the controls that follow one of its words. */
function wordElements(metadata: RunMetadata, { secret }: ReportWords): Html {
  const unit = unitOf(metadata);
  const last = Math.min(secret.wordCount, TRACED_WORDS_MAX) - 1;
  // The last word of a stream shows what the protocol has learned from the others.
  const isStream = metadata.gossip?.stream !== undefined;
  const peers = metadata.topology === undefined ? "their peers" : "among their neighbors";
  const whyWordsWait = hasNamedMessages(metadata)
    ? `the protocol decides when a robot passes the ${unit} on, and to whom`
    : `robots pick ${peers} at random in each round, and the ${unit} moves only when such an exchange succeeds`;
  return html`<section id="follow" aria-labelledby="follow-title">
    <h2 id="follow-title">Follow a ${unit}</h2>
    ${SECRET}
    <div class="controls">
      <label
        >How did ${unit}
        <input
          id="word"
          type="number"
          min="0"
          max="${last}"
          value="${isStream ? last : 0}"
          required
      /></label>
      <label
        >reach
        <select id="robot">
          <option value="">the robots</option>
        </select>
        ?</label
      >
      <span class="hint"
        >Or click a ${unit} above and a robot below.
        ${last + 1 < secret.wordCount && `Paths were recorded up to ${unit} ${last}.`}</span
      >
      <span id="word-error" class="failed" role="status"></span>
    </div>
    <div id="word-result" hidden>
      <div>
        <h3 id="tree-title">Tree</h3>
        <div id="tree" role="group" aria-labelledby="tree-title"></div>
        <p class="hint">
          Time runs to the right${isStream ? ", and counts from the publication" : ""}. A solid line
          is the message that brought the ${unit}, and
          <b class="failed">×</b> is a lost one that carried it. A dotted line is a wait:
          ${whyWordsWait}.
        </p>
      </div>
      <div id="path" aria-live="polite"></div>
    </div>
  </section>`;
}

function figuresList({ figures, facts: { result, setup }, words }: ReportContent): Html {
  const survivors =
    (result?.observation ?? result?.deliveries ?? result?.measurements)?.survivors ?? setup.robots;
  const counts = result && [
    ...(survivors < setup.robots ? [["survivors", formatThousands(survivors)]] : []),
    ["messages sent", formatThousands(result.messages.sent)],
    ...(words ? [["payload messages", formatThousands(result.payloadMessages)]] : []),
  ];
  const items = [...figures, ...(counts ?? [])].map(
    ([name, value]) =>
      html`<div>
        <dt>${name}</dt>
        <dd>${value}</dd>
      </div>`,
  );
  return html`<dl class="figures">${items}</dl>`;
}
