/**
 * results.html: a test as one page that needs nothing else: no server, no network. Words, tables and
 * charts are in it as they are; operations and messages are packed, and unpacked by the page's own script.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { operationsOf } from "../checkers/history.ts";
import type { MessageEvent, TestOutcome } from "../record/record.ts";
import { conditionBlock, messageBlocks, operationBlocks } from "./blocks.ts";
import { latencyChart, lineChart, LOG_MS, NO_CHART } from "./chart.ts";
import { type FaultSpan, faultSpans } from "../record/fault_spans.ts";
import { html, markup, type Html } from "../../ui/web/html.ts";
import { dataElement, renderedPage } from "../../ui/web/page.ts";
import { pack, runElements } from "../../ui/web/report_page.ts";
import { MESSAGES, playerElements, STATUS } from "../../ui/web/player_markup.ts";
import type { RunFacts } from "../../ui/web/client/run.ts";
import { inlineModules } from "../../ui/web/inline_modules.ts";
import { commandOf } from "./plan_flags.ts";
import {
  expectationsTable,
  faultsTable,
  netTable,
  operationsTable,
  resultsSection,
  troubleSections,
  verdictInWords,
  verdictSection,
} from "./sections.ts";
import { latencyQuantiles, rates, statsByF } from "./series.ts";

const OWN_STYLE = readFileSync(new URL("style.css", import.meta.url), "utf8");

/** The names of the workbench's services: their lanes stand between nodes and clients. */
const SERVICES = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

export interface PageInput {
  readonly outcome: TestOutcome;
  /** What happened, for people: as it stands on the terminal. */
  readonly reportText: string;
  /** In the order of their times; read once. */
  readonly messages: Iterable<MessageEvent> | AsyncIterable<MessageEvent>;
  /** How to repeat it. Without it the plan's flags are shown, and the program is left open. */
  readonly command?: string;
}

/**
 * The page as HTML.
 *
 * @throws RangeError when the history's invocations and completions do not pair up.
 */
export async function renderPage({
  outcome,
  reportText,
  messages,
  command,
}: PageInput): Promise<string> {
  const { record } = outcome;
  const { plan, history, nodeOf, faultEvents } = record;
  const operations = operationsOf(history);
  // Faults and last answers may come after the end.
  const endNs = Math.max(
    record.endedNs,
    history.at(-1)?.timeNs ?? 0,
    faultEvents.at(-1)?.atNs ?? 0,
    1,
  );
  const faults = faultSpans(faultEvents, endNs);
  const facts: RunFacts = {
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
  const data = [dataElement('id="facts"', pack(facts))];
  for (const packed of operationBlocks(operations, history, nodeOf)) {
    data.push(dataElement('class="operations-block"', packed));
  }
  data.push(...runElements(conditionBlock(plan.nodes, faults)));
  for await (const block of messageBlocks(messages)) data.push(...runElements(block));
  return renderedPage({
    title: `${plan.workload}: ${verdictInWords(outcome.valid)}`,
    style: OWN_STYLE,
    script: inlineModules(fileURLToPath(new URL("client/main.ts", import.meta.url))),
    data,
    main: html`<main>
      <h1>
        ${plan.workload}
        <span class="unit">${plan.nodes.length} nodes, ${plan.rate}/s, seed ${plan.seed}</span>
      </h1>
      ${verdictSection(outcome, reportText)} ${troubleSections(outcome)}
      ${charts(operations, facts.endS, faults)}
      <h2>Replay</h2>
      ${STATUS} ${playerElements(facts)} ${MESSAGES} ${OPERATIONS}
      <section aria-labelledby="numbers">
        <h2 id="numbers">Numbers</h2>
        ${operationsTable(statsByF(operations))}${netTable(outcome, operations)}${expectationsTable(outcome)}${faultsTable(faults)}
      </section>
      ${resultsSection(outcome, command ?? commandOf(plan))}
    </main>`,
  });
}

function charts(
  operations: ReturnType<typeof operationsOf>,
  endS: number,
  faults: readonly FaultSpan[],
): Html {
  const frame = { endS, faults };
  const quantiles = { ...frame, title: "Quantiles of latency", unit: LOG_MS };
  const rate = { ...frame, title: "Rate of operations", unit: "completions a second" };
  return html`<section aria-labelledby="over-time">
    <h2 id="over-time">Over time</h2>
    <p class="hint">
      Above each picture: faults, a lane for each kind; point at one to read it all. A click moves
      the pictures below to that moment.
    </p>
    ${
      operations.length === 0
        ? NO_CHART
        : [
            latencyChart(operations, endS, faults),
            lineChart(quantiles, latencyQuantiles(operations, endS), true),
            lineChart(rate, rates(operations, endS)),
          ]
    }
  </section>`;
}

/** The script fills it. */
const OPERATIONS = markup(`<section aria-labelledby="operations"><h2 id="operations">Operations</h2>
<ul class="legend"><li class="ok-text">ok</li><li class="fail-text">fail</li><li class="info-text">info: nobody knows</li></ul>
<div class="scroll"><div class="lanes"><canvas id="timeline" tabindex="0" role="application" aria-label="Operation timeline. n and p go through the operations; the text below tells each."></canvas><i class="crosshair"></i></div></div>
<pre id="operation" aria-live="polite">Point at an operation to see it.</pre>
</section>`);
