/**
 * Renders results.html, a self-contained test report. Text, tables and charts are static;
 * operations and messages are embedded in compressed form for the page script.
 *
 * @module
 */
import { pluralize } from "../../../lib/format.ts";
import { operationsOf } from "../../checkers/history.ts";
import type { MessageEvent, TestOutcome } from "../record/record.ts";
import { formatVerdict } from "../report/anomaly_text.ts";
import type { MessageLookup } from "../report/failure_lines.ts";
import { REPORT_STYLE } from "./anomaly_list.ts";
import { conditionBlock, messageBlocks, operationBlocks } from "./blocks.ts";
import { latencyChart, lineChart, LATENCY_AXIS_LABEL } from "./chart.ts";
import { type FaultSpan, faultSpans } from "../record/fault_spans.ts";
import { html, markup, type Html } from "../../../ui/web/html.ts";
import { dataElement, renderDocument } from "../../../ui/web/page.ts";
import { pack, runElements } from "../../../ui/web/packed_data.ts";
import { MESSAGES, playerElements, STATUS } from "../../../ui/web/player_markup.ts";
import type { RunMetadata } from "../../../ui/web/client/run.ts";
import { loadPageScript } from "../../../ui/web/page_script.ts";
import { commandOf } from "./plan_flags.ts";
import {
  expectationsTable,
  faultsTable,
  netTable,
  operationsTable,
  resultsSection,
  nodeErrorSections,
  type SmallestCase,
  verdictSection,
} from "./sections.ts";
import { latencyQuantiles, rates, statsByOperation } from "./series.ts";

/** Built-in services, which the message diagram places between the nodes and the clients. */
const SERVICES = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

export interface PageInput {
  readonly outcome: TestOutcome;
  /** Human-readable report, as printed to the terminal. */
  readonly reportText: string;
  /** Message events in chronological order. They are read only once, so this may be a generator. */
  readonly messages: Iterable<MessageEvent> | AsyncIterable<MessageEvent>;
  /**
   * Command line that reproduces the test. By default it is built from the test plan, with a
   * placeholder for the path of the node program.
   */
  readonly command?: string;
  /** Finds the messages that contain a value. If omitted, values are not traced. */
  readonly lookup?: MessageLookup;
  readonly smallest?: SmallestCase | undefined;
}

/**
 * Renders the results page as HTML.
 *
 * @throws RangeError if the history's invocations and completions do not pair up.
 */
export async function renderPage({
  outcome,
  reportText,
  messages,
  command = commandOf(outcome.record.plan),
  lookup,
  smallest,
}: PageInput): Promise<string> {
  const { record } = outcome;
  const { plan, history, nodeOf, faultEvents } = record;
  const operations = operationsOf(history);
  // Fault events and final responses may be later than the recorded end time.
  const endNs = Math.max(
    record.endedNs,
    history.at(-1)?.timeNs ?? 0,
    faultEvents.at(-1)?.atNs ?? 0,
    1,
  );
  const faults = faultSpans(faultEvents, endNs);
  const metadata: RunMetadata = {
    endS: endNs / 1e9,
    nodes: plan.nodes,
    services: SERVICES,
    faults: faults.map(({ kind, fromNs, toNs, what, nodes }) => ({
      kind,
      fromS: fromNs / 1e9,
      toS: toNs / 1e9,
      what,
      nodes,
    })),
  };
  const data = [dataElement('id="metadata"', pack(metadata))];
  for (const packed of operationBlocks(operations, history, nodeOf)) {
    data.push(dataElement('class="operations-block"', packed));
  }
  data.push(...runElements(conditionBlock(plan.nodes, faults)));
  for await (const block of messageBlocks(messages)) data.push(...runElements(block));
  // The script expects its elements, so empty diagrams are hidden rather than left out.
  const isSilent = outcome.net.all.sendCount === 0 || operations.length === 0;
  return renderDocument({
    kind: "testReport",
    title: `${plan.workload}: ${formatVerdict(outcome.valid, outcome.warning !== undefined)}`,
    style: REPORT_STYLE,
    script: await loadPageScript(new URL("client/main.ts", import.meta.url)),
    data,
    main: html`<main>
      <h1>
        ${plan.workload}
        <span class="unit"
          >${pluralize(plan.nodes.length, "node")}, ${plan.rate}/s, seed ${plan.seed}</span
        >
      </h1>
      ${verdictSection(outcome, reportText, command, smallest, lookup)}
      ${nodeErrorSections(outcome)}
      <div ${isSilent && markup("hidden")}>${MESSAGES} ${STATUS}</div>
      ${charts(operations, metadata.endS, faults)}
      <div ${isSilent && markup("hidden")}>
        <h2>Replay</h2>
        ${playerElements(metadata, "node")}
      </div>
      <div ${operations.length === 0 && markup("hidden")}>${OPERATIONS}</div>
      <section aria-labelledby="numbers">
        <h2 id="numbers">Statistics</h2>
        ${operations.length > 0 && operationsTable(statsByOperation(operations))}${netTable(outcome, operations)}${expectationsTable(outcome)}${faultsTable(faults)}
      </section>
      ${resultsSection(outcome)}
    </main>`,
  });
}

function charts(
  operations: ReturnType<typeof operationsOf>,
  endS: number,
  faults: readonly FaultSpan[],
): Html {
  if (operations.length === 0) return html`<p>No operations were performed.</p>`;
  const frame = { endS, faults };
  const quantiles = { ...frame, title: "Latency quantiles", unit: LATENCY_AXIS_LABEL };
  const rate = { ...frame, title: "Throughput", unit: "completions per second" };
  // In virtual time, a node that answers without asking its peers has no latency to plot.
  const hasLatency = operations.some(({ invokedNs, completedNs }) => completedNs > invokedNs);
  return html`<section aria-labelledby="over-time">
    <h2 id="over-time">Over time</h2>
    <p class="hint">
      Faults appear above each chart; hover over one for details. Click a chart to move the message
      diagram and the timeline to that time.
    </p>
    ${hasLatency && latencyChart(operations, endS, faults)}
    ${hasLatency && lineChart(quantiles, latencyQuantiles(operations, endS), true)}
    ${lineChart(rate, rates(operations, endS))}
  </section>`;
}

/** Markup for the operation timeline, populated by the page script. */
const OPERATIONS = markup(`<section aria-labelledby="operations"><h2 id="operations">Operations</h2>
<ul class="legend"><li class="ok-text">ok</li><li class="fail-text">fail</li><li class="info-text">info (indeterminate)</li></ul>
<div class="scroll"><div class="lanes"><canvas id="timeline" tabindex="0" role="application" aria-label="Operation timeline. Press n or p to select the next or previous operation. Details appear below."></canvas><i class="crosshair"></i></div></div>
<pre id="operation" aria-live="polite">Hover over an operation for details.</pre>
</section>`);
