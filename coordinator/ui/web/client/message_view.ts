/**
 * The message diagram of a page, with its search, its list and the text of a message.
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
  wayAt,
  waysWithin,
} from "./diagram.ts";
import { counted, grouped } from "../../../../robots/engine/format.ts";
import { type Browser, find } from "./dom.ts";
import { describeWay, listWays, search, stepThrough } from "./finder.ts";
import type { Playhead } from "./playhead.ts";
import type { Run } from "./run.ts";
import { stage } from "./stage.ts";
import { moment, View } from "./view.ts";

export interface MessageView {
  /** Another run, or the same that has grown. */
  readonly show: (run: Run) => void;
  readonly search: (query: string) => void;
}

/** Shows the messages of a run, and lets people look around. */
export function showMessages(
  browser: Browser,
  playhead: Playhead,
  first: Run,
  view: View = new View(first.endS),
): MessageView {
  const clients = find(browser, "#clients");
  const query = find(browser, "#query");
  const lostOnly = find(browser, "#show");
  const diagramOf = ({ messages, facts }: Run, selected?: number): Diagram => {
    clients.hidden = messages.names.every(
      (name) => facts.nodes.includes(name) || facts.services.includes(name),
    );
    const lanes = lanesOf(messages.names, facts, clients.value as ClientLanes);
    return { messages, facts, lanes, found: search(messages, query.value), selected };
  };
  let run = first;
  let diagram = diagramOf(run);
  const change = (): void => {
    diagram = diagramOf(run, diagram.selected);
    redraw();
    retell();
  };
  const select = (way: Diagram["selected"]): void => {
    if (way === undefined) return;
    const { messages } = diagram;
    const { ways } = messages;
    find(browser, "#message").textContent = describeWay(messages, way);
    const [fromS, toS] = [ways.fromS[way]!, ways.toS[way]!];
    if (toS < view.fromS || fromS > view.toS) view.center(fromS);
    diagram = { ...diagram, selected: way };
    redraw();
    retell();
    playhead.seek(fromS);
  };
  const wantedOf = (some: number[]): number[] => {
    const { found, messages } = diagram;
    const { ways } = messages;
    const isLostOnly = lostOnly.value === "lost";
    if (found === undefined && !isLostOnly) return some;
    return some.filter(
      (way) => found?.[ways.messages[way]!] !== 0 && (!isLostOnly || ways.isLost(way)),
    );
  };
  const step = (by: 1 | -1): void => {
    const wanted = wantedOf(waysWithin(diagram, 0, Infinity));
    select(stepThrough(diagram.messages.ways, wanted, diagram.selected, view.fromS, by));
  };
  const retell = (): void => {
    const { messages } = diagram;
    const inView = waysWithin(diagram, view.fromS, view.toS);
    const lost = inView.filter((way) => messages.ways.isLost(way)).length;
    // Copies are none of their own.
    const count = new Set(inView.map((way) => messages.ways.messages[way]!)).size;
    const found = diagram.found?.reduce((sum, each) => sum + each, 0);
    find(browser, "#window").textContent = [
      `${moment(view.fromS, view.widthS)} s to ${moment(view.toS, view.widthS)} s of ${run.endS.toFixed(3)} s`,
      `${counted(count, "message")}, ${grouped(lost)} lost`,
      ...(found === undefined ? [] : [`${found} in the whole run match`]),
    ].join("; ");
    listWays(browser, messages, wantedOf(inView), select);
  };
  const redraw = stage(browser, find(browser, "#diagram"), view, {
    height: () => diagramHeight(diagram.lanes),
    draw: (sheet) => drawDiagram(diagram, sheet),
    click: (x, y, sheet) => select(wayAt(diagram, x, y, sheet)),
    step,
  });
  // A list anew at each step of a wheel would take longer than the picture.
  let isTold = true;
  view.onChange(() => {
    if (isTold) browser.requestAnimationFrame(() => ((isTold = true), retell()));
    isTold = false;
  });
  for (const menu of [clients, lostOnly]) menu.addEventListener("change", change);
  query.addEventListener("input", change);
  query.addEventListener("keydown", (event) => {
    if (event.key === "Enter") step(event.shiftKey ? -1 : 1);
  });
  find(browser, "#next").addEventListener("click", () => step(1));
  find(browser, "#previous").addEventListener("click", () => step(-1));
  find(browser, "#zoom-in").addEventListener("click", () => view.zoom(0.5));
  find(browser, "#zoom-out").addEventListener("click", () => view.zoom(2));
  find(browser, "#whole").addEventListener("click", () => view.show(0, view.endS));
  followPlayhead(browser, view, playhead);
  retell();
  return {
    show: (next) => {
      const isOther = next !== run;
      run = next;
      diagram = diagramOf(run, isOther ? undefined : diagram.selected);
      // This also draws it.
      view.endS = run.endS;
    },
    search: (text) => {
      query.value = text;
      change();
    },
  };
}
