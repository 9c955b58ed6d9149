/**
 * Connects the message diagram to its search box, message list and detail pane.
 *
 * @module
 */
import { followPlayhead } from "./crosshair.ts";
import {
  type ClientLanes,
  type Diagram,
  diagramHeight,
  drawDiagram,
  lanesOf,
  deliveryAt,
  deliveriesWithin,
} from "./diagram.ts";
import { pluralize, formatThousands } from "../../../lib/format.ts";
import { find, jsonNodes } from "./dom.ts";
import { describeDelivery, listDeliveries, search, stepThrough } from "./message_search.ts";
import { formatCountsByName, formatOtherCounts } from "./messages.ts";
import type { Playhead } from "./playhead.ts";
import { hasNamedMessages, type RunData, type MessageTotals } from "./run.ts";
import { createStage } from "./stage.ts";
import { formatSeconds, View } from "./view.ts";

export interface MessageView {
  /** Switches to another run, or refreshes the current run after new events. */
  readonly show: (run: RunData) => void;
  readonly search: (query: string) => void;
}

/** Creates the interactive message view of a run. */
export function showMessages(
  playhead: Playhead,
  first: RunData,
  view: View = new View(first.endS),
): MessageView {
  const clients = find("#clients", HTMLSelectElement);
  const query = find("#query", HTMLInputElement);
  const lostOnly = find("#show", HTMLSelectElement);
  const diagramOf = ({ messages, metadata }: RunData, selected?: number): Diagram => {
    // Groups of robots report only message counts, so there is nothing to draw.
    find("section:has(#diagram)").hidden = metadata.groupSizes !== undefined;
    const servers = new Set([...metadata.nodes, ...metadata.services]);
    clients.hidden = messages.names.every((name) => servers.has(name));
    const lanes = lanesOf(messages.names, metadata, clients.value as ClientLanes);
    return { messages, metadata, lanes, found: search(messages, query.value), selected };
  };
  let run = first;
  view.setLimits(first.metadata.firstMessageS ?? 0, view.endS);
  let diagram = diagramOf(run);
  const change = (): void => {
    diagram = diagramOf(run, diagram.selected);
    redraw();
    updateList();
  };
  const select = (delivery: Diagram["selected"]): void => {
    if (delivery === undefined) return;
    const { messages } = diagram;
    const { deliveries } = messages;
    find("#message").replaceChildren(...jsonNodes(describeDelivery(messages, delivery)));
    const fromS = deliveries.fromS[delivery]!;
    const toS = deliveries.toS[delivery]!;
    if (toS < view.fromS || fromS > view.toS) view.center(fromS);
    diagram = { ...diagram, selected: delivery };
    redraw();
    updateList();
    playhead.seek(fromS);
  };
  const applyFilters = (indexes: number[]): number[] => {
    const { found, messages } = diagram;
    const { deliveries } = messages;
    const isLostOnly = lostOnly.value === "lost";
    if (found === undefined && !isLostOnly) return indexes;
    return indexes.filter(
      (delivery) =>
        found?.[deliveries.messages[delivery]!] !== 0 &&
        (!isLostOnly || deliveries.isLost(delivery)),
    );
  };
  const step = (direction: 1 | -1): void => {
    const candidates = applyFilters(deliveriesWithin(diagram, 0, Infinity));
    select(
      stepThrough(diagram.messages.deliveries, candidates, diagram.selected, view.fromS, direction),
    );
  };
  const updateList = (): void => {
    const { messages } = diagram;
    const inView = deliveriesWithin(diagram, view.fromS, view.toS);
    const { sent, sentByName, lost, corrupted, rejected } =
      (view.isZoomedOut && run.traffic) || countTraffic(run, inView);
    const found = diagram.found?.reduce((sum, each) => sum + each, 0);
    find("#window").textContent = [
      `${formatSeconds(view.fromS, view.widthS)} s to ${formatSeconds(view.toS, view.widthS)} s of ${run.endS.toFixed(3)} s`,
      `${pluralize(sent, "message")}${formatCountsByName(sentByName)}, ${formatThousands(lost)} dropped${formatOtherCounts({ corrupted, rejected })}`,
      ...(found === undefined ? [] : [`${found} matching in the entire run`]),
    ].join("; ");
    listDeliveries(messages, applyFilters(inView), select);
  };
  const redraw = createStage(find("#diagram", HTMLCanvasElement), view, {
    height: () => diagramHeight(diagram.lanes),
    draw: (sheet) => drawDiagram(diagram, sheet),
    click: (x, y, sheet) => select(deliveryAt(diagram, x, y, sheet)),
    step,
  });
  // Rebuilding the list is slow, so do it at most once per frame.
  let isListCurrent = true;
  view.onChange(() => {
    if (isListCurrent) requestAnimationFrame(() => ((isListCurrent = true), updateList()));
    isListCurrent = false;
  });
  for (const menu of [clients, lostOnly]) menu.addEventListener("change", change);
  query.addEventListener("input", change);
  query.addEventListener("keydown", (event) => {
    if (event.key === "Enter") step(event.shiftKey ? -1 : 1);
  });
  find("#next").addEventListener("click", () => step(1));
  find("#previous").addEventListener("click", () => step(-1));
  find("#zoom-in").addEventListener("click", () => view.zoom(0.5));
  find("#zoom-out").addEventListener("click", () => view.zoom(2));
  find("#zoom-reset").addEventListener("click", () => view.show(0, view.endS));
  followPlayhead(view, playhead);
  updateList();
  return {
    show: (next) => {
      const isNewRun = next !== run;
      run = next;
      diagram = diagramOf(run, isNewRun ? undefined : diagram.selected);
      // This also triggers a redraw.
      view.setLimits(run.metadata.firstMessageS ?? 0, run.endS);
    },
    search: (text) => {
      query.value = text;
      change();
    },
  };
}

/** Counts the recorded messages in the classes that a run's totals have. */
function countTraffic({ messages, metadata }: RunData, indexes: readonly number[]): MessageTotals {
  const { deliveries } = messages;
  // Count a duplicated message only once.
  const sent = new Set(indexes.map((delivery) => deliveries.messages[delivery]!));
  const failures = { lost: 0, corrupted: 0, rejected: 0 };
  for (const delivery of indexes) {
    if (!deliveries.isLost(delivery)) continue;
    const { outcome } = deliveries.at(delivery);
    failures[outcome === "corrupted" ? outcome : outcome === "refused" ? "rejected" : "lost"] += 1;
  }
  const byName = Map.groupBy(hasNamedMessages(metadata) ? sent : [], (id) => messages.typeOf(id));
  const sentByName = Object.fromEntries(Array.from(byName, ([name, { length }]) => [name, length]));
  return { sent: sent.size, sentByName, ...failures };
}
