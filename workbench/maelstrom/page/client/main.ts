/**
 * Entry point of the results page. Loads the run and sets up the player, message diagram and
 * operation timeline.
 *
 * @module
 */
import { find, jsonNodes } from "../../../../ui/web/client/dom.ts";
import { readMessages, loadRun, unpack } from "../../../../ui/web/client/load.ts";
import { showMessages } from "../../../../ui/web/client/message_view.ts";
import { RunPlayer } from "../../../../ui/web/client/player.ts";
import type { RunMetadata } from "../../../../ui/web/client/run.ts";
import { createStage } from "../../../../ui/web/client/stage.ts";
import { View } from "../../../../ui/web/client/view.ts";
import type { OperationRow } from "./operation_row.ts";
import { type Bar, barAt, describe, drawTimeline, timelineHeight, timelineOf } from "./timeline.ts";
import { pluralize } from "../../../../lib/format.ts";

/** Minimum padding around the time range of an anomaly. */
const MARGIN_S_MIN = 0.05;

/**
 * Padding around an anomaly's time range, as a fraction of its duration. It keeps the surrounding
 * events in view.
 */
const MARGIN = 0.15;

async function start(): Promise<void> {
  const status = find("#status");
  try {
    const run = await loadRun();
    await readMessages(run);
    const { metadata, messages } = run;
    const operations: OperationRow[] = [];
    for (const block of document.querySelectorAll(".operations-block")) {
      for (const row of (await unpack(block)) as OperationRow[]) operations.push(row);
    }
    const view = new View(metadata.endS);
    const player = new RunPlayer();
    const highlightOperations = startTimeline(view, metadata, operations);
    const { search: searchMessages } = showMessages(player.playhead, run, view);
    player.show([{ name: "", run }]);
    bindNavigation(view, highlightOperations, searchMessages);
    status.textContent = `Loaded ${pluralize(messages.bodies.length, "message")} and ${pluralize(operations.length, "operation")}.`;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    status.textContent = `Cannot display the replay: ${reason}. The raw data is in the same directory as this page.`;
  }
}

/** Sets up the timeline and returns a function that highlights operations by history index. */
function startTimeline(
  view: View,
  metadata: RunMetadata,
  operations: readonly OperationRow[],
): (events: ReadonlySet<number>) => void {
  const timeline = timelineOf(operations, metadata.endS);
  const detail = find("#operation");
  let marked = new Set<Bar>();
  let pinned: Bar | undefined;
  const show = (bar: Bar): void => {
    detail.replaceChildren(...jsonNodes(describe(bar.operation)));
  };
  const pin = (bar: Bar): void => {
    pinned = bar;
    marked = new Set([bar]);
    show(bar);
    redraw();
  };
  const redraw = createStage(find("#timeline", HTMLCanvasElement), view, {
    height: () => timelineHeight(timeline),
    draw: (sheet) => drawTimeline(timeline, metadata.faults, marked, sheet),
    click: (x, y, sheet) => {
      const bar = barAt(timeline, x, y, sheet);
      if (bar !== undefined) pin(bar);
    },
    hover: (x, y, sheet) => {
      const bar = barAt(timeline, x, y, sheet) ?? pinned;
      if (bar !== undefined) show(bar);
    },
    step: (by) => {
      const { bars } = timeline;
      const inView = bars.findIndex((bar) => bar.fromS >= view.fromS);
      const current = pinned === undefined ? Math.max(0, inView) - by : bars.indexOf(pinned);
      const bar = bars[(current + by + bars.length) % bars.length];
      if (bar === undefined) return;
      pin(bar);
      if (bar.fromS < view.fromS || bar.fromS > view.toS) view.center(bar.fromS);
    },
  });
  return (events) => {
    const hit = timeline.bars.filter(
      ({ operation }) => events.has(operation[9]) || events.has(operation[10]),
    );
    marked = new Set(hit);
    pinned = hit[0];
    detail.replaceChildren(
      ...jsonNodes(hit.map(({ operation }) => describe(operation)).join("\n\n")),
    );
    redraw();
  };
}

/**
 * Adds click handlers to the anomalies and charts. A click moves the diagram and the timeline to
 * the corresponding time.
 */
function bindNavigation(
  view: View,
  highlightOperations: (events: ReadonlySet<number>) => void,
  searchMessages: (query: string) => void,
): void {
  for (const button of document.querySelectorAll<HTMLElement>("button[data-events]")) {
    button.hidden = false;
    button.addEventListener("click", () => {
      const { events = "", from = "0", to = "0", find: text = "" } = button.dataset;
      const margin = Math.max(MARGIN_S_MIN, (Number(to) - Number(from)) * MARGIN);
      view.show(Number(from) - margin, Number(to) + margin);
      highlightOperations(new Set(events.split(" ").filter(Boolean).map(Number)));
      searchMessages(text);
      const canvas = find("#diagram", HTMLCanvasElement);
      find("#messages").scrollIntoView();
      canvas.focus();
    });
  }
  for (const chart of document.querySelectorAll<SVGSVGElement>("svg[data-end]")) {
    chart.addEventListener("click", ({ offsetX }) => {
      const { left = "0", right = "1" } = chart.dataset;
      const fraction = offsetX / Math.max(1, chart.clientWidth);
      const atS = ((fraction - Number(left)) / (Number(right) - Number(left))) * view.endS;
      view.show(atS - view.endS / 40, atS + view.endS / 40);
    });
  }
}

void start();
