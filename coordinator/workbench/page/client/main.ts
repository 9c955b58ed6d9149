/**
 * The page's own program: unpacks the run, draws the diagram and the timeline, and lets people look around.
 *
 * @module
 */
import { type Browser, find } from "../../../ui/web/client/dom.ts";
import { readMessages, recordedRun, unpack } from "../../../ui/web/client/load.ts";
import { showMessages } from "../../../ui/web/client/message_view.ts";
import { Player } from "../../../ui/web/client/player.ts";
import type { RunFacts } from "../../../ui/web/client/run.ts";
import { stage } from "../../../ui/web/client/stage.ts";
import { View } from "../../../ui/web/client/view.ts";
import type { OperationRow } from "./operation_row.ts";
import { type Bar, barAt, describe, drawTimeline, timelineHeight, timelineOf } from "./timeline.ts";

/** So much of the run, before and after, is shown with an operation that somebody jumps to. */
const AROUND_S = 0.05;

/** After a complaint's last event its consequences can still be seen. */
const MARGIN = 0.15;

export async function start(browser: Browser): Promise<void> {
  const status = find(browser, "#status");
  try {
    const run = await recordedRun(browser);
    await readMessages(browser, run);
    const { facts, messages } = run;
    const operations: OperationRow[] = [];
    for (const block of browser.document.querySelectorAll(".operations-block")) {
      for (const row of (await unpack(block)) as OperationRow[]) operations.push(row);
    }
    const view = new View(facts.endS);
    const player = new Player(browser);
    const seeOperations = startTimeline(browser, view, facts, operations);
    const { search: seeMessages } = showMessages(browser, player.playhead, run, view);
    player.show([{ name: "", run }]);
    startJumps(browser, view, seeOperations, seeMessages);
    status.textContent = `${messages.bodies.length} messages and ${operations.length} operations are here.`;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    status.textContent = `The pictures cannot be drawn here (${why}). All data are in the files beside this page.`;
  }
}

/** Returns how to mark the operations with these events. */
function startTimeline(
  browser: Browser,
  view: View,
  facts: RunFacts,
  operations: readonly OperationRow[],
): (events: ReadonlySet<number>) => void {
  const timeline = timelineOf(operations, facts.endS);
  const detail = find(browser, "#operation");
  let marked = new Set<Bar>();
  let pinned: Bar | undefined;
  const show = (bar: Bar): void => {
    detail.textContent = describe(bar.operation);
  };
  const pin = (bar: Bar): void => {
    pinned = bar;
    marked = new Set([bar]);
    show(bar);
    redraw();
  };
  const redraw = stage(browser, find(browser, "#timeline"), view, {
    height: () => timelineHeight(timeline),
    draw: (sheet) => drawTimeline(timeline, facts.faults, marked, sheet),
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
      const here = pinned === undefined ? Math.max(0, inView) - by : bars.indexOf(pinned);
      const bar = bars[(here + by + bars.length) % bars.length];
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
    detail.textContent = hit.map(({ operation }) => describe(operation)).join("\n\n");
    redraw();
  };
}

/** From complaints and from the pictures above to the diagram and the timeline. */
function startJumps(
  browser: Browser,
  view: View,
  seeOperations: (events: ReadonlySet<number>) => void,
  seeMessages: (query: string) => void,
): void {
  for (const button of browser.document.querySelectorAll("button[data-events]")) {
    button.hidden = false;
    button.addEventListener("click", () => {
      const { events = "", from = "0", to = "0", find: text = "" } = button.dataset;
      const margin = Math.max(AROUND_S, (Number(to) - Number(from)) * MARGIN);
      view.show(Number(from) - margin, Number(to) + margin);
      seeOperations(new Set(events.split(" ").filter(Boolean).map(Number)));
      seeMessages(text);
      const canvas = find(browser, "#diagram");
      find(browser, "#messages").scrollIntoView();
      canvas.focus();
    });
  }
  for (const chart of browser.document.querySelectorAll("svg[data-end]")) {
    chart.addEventListener("click", ({ offsetX }) => {
      const { left = "0", right = "1" } = chart.dataset;
      const share = offsetX / Math.max(1, chart.clientWidth);
      const atS = ((share - Number(left)) / (Number(right) - Number(left))) * view.endS;
      view.show(atS - view.endS / 40, atS + view.endS / 40);
    });
  }
}
