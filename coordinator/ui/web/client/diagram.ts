/**
 * The message diagram: a lane for each participant, time to the right, an arrow for each message, lost
 * ones with a cross. Only what is in view is drawn. Where arrows would cover each other, lanes are as
 * dark as they are busy, and losses are still marked one by one.
 *
 * @module
 */
import { distanceTo, type Line } from "./line.ts";
import type { Messages } from "./messages.ts";
import { type Fate, isLost } from "./fates.ts";
import { carriesWords, type RunFacts } from "./run.ts";
import { drawTimes, LEFT, type Sheet, TOP, xOf } from "./stage.ts";

/** More arrows than this in a view hide each other, and would take a browser longer than a frame. */
export const ARROWS_MAX = 1200;
/** Arrows with their type written beside them. */
const LABELS_MAX = 60;
const NAME_MAX = 40;
/** How near a click must be to an arrow, in pixels. */
const NEAR = 8;
const LANE_MIN = 14;
const LANE_MAX = 28;
/** Of all lanes together; lanes get no narrower than their names, so many of them are higher. */
const HEIGHT = 560;
/** Among more lanes nobody looks for a name: then they are as narrow as it takes. */
const NAMED_MAX = 100;

/** One for each participant, or one for all clients. */
export interface Lanes {
  readonly names: readonly string[];
  /** By number of a name; -1: not shown. */
  readonly of: readonly number[];
}

export type ClientLanes = "one lane" | "a lane each" | "hidden";

/** Nodes first, then services, then clients, each by their numbers. */
export function lanesOf(names: readonly string[], facts: RunFacts, clients: ClientLanes): Lanes {
  const rank = (name: string): number =>
    facts.nodes.includes(name) ? 0 : facts.services.includes(name) ? 1 : 2;
  const all = [...new Set([...facts.nodes, ...names])];
  const byName = new Intl.Collator("en", { numeric: true });
  all.sort((a, b) => rank(a) - rank(b) || byName.compare(a, b));
  const others = all.filter((name) => rank(name) < 2);
  const hasClients = others.length < all.length;
  if (clients === "one lane" && hasClients) others.push("clients");
  const shown = clients === "a lane each" ? all : others;
  const places = new Map(shown.map((name, i) => [name, i]));
  const rest = clients === "one lane" ? shown.length - 1 : -1;
  return { names: shown, of: names.map((name) => places.get(name) ?? rest) };
}

export function laneHeight({ names }: Pick<Lanes, "names">): number {
  const least = names.length > NAMED_MAX ? 0 : LANE_MIN;
  return Math.max(least, Math.min(LANE_MAX, HEIGHT / Math.max(1, names.length)));
}

export function diagramHeight(lanes: Lanes): number {
  return TOP + Math.ceil(laneHeight(lanes) * Math.max(1, lanes.names.length));
}

export interface Diagram {
  readonly messages: Messages;
  readonly facts: RunFacts;
  readonly lanes: Lanes;
  /** By message: 1 when it was searched for; none when nothing was. */
  readonly found: Uint8Array | undefined;
  /** A number of `messages.ways`, as all ways here. */
  readonly selected: number | undefined;
}

/** All that cross the part from `fromS` to `toS` between lanes that are shown. */
export function waysWithin(
  { messages, lanes }: Pick<Diagram, "messages" | "lanes">,
  fromS: number,
  toS: number,
): number[] {
  const { ways, src, dest } = messages;
  const found = ways.within(fromS, toS);
  if (lanes.of.every((lane) => lane >= 0)) return found;
  return found.filter((way) => {
    const message = ways.messages[way]!;
    return lanes.of[src[message]!]! >= 0 && lanes.of[dest[message]!]! >= 0;
  });
}

export function drawDiagram(diagram: Diagram, sheet: Sheet): void {
  const { facts, lanes, selected } = diagram;
  const { view } = sheet;
  drawTimes(
    sheet,
    facts.faults.filter(({ kind }) => kind === "cut"),
  );
  drawDown(diagram, sheet);
  drawLanes(lanes, sheet);
  const ways = waysWithin(diagram, view.fromS, view.toS);
  if (ways.length > ARROWS_MAX) drawBusy(diagram, ways, sheet);
  else drawArrows(diagram, ways, sheet);
  if (selected !== undefined) {
    drawWays(diagram, [selected], sheet, { color: "ink", width: 2.5, alpha: 1 });
  }
  const named = ways.filter((way) => isFound(diagram, way));
  if (named.length <= LABELS_MAX) drawNames(diagram, named, sheet);
  drawLaneNames(lanes, sheet);
}

/** The arrow under a point, if one is near enough. */
export function wayAt(diagram: Diagram, x: number, y: number, sheet: Sheet): number | undefined {
  let nearest: number | undefined;
  let least = NEAR;
  for (const way of waysWithin(diagram, sheet.view.fromS, sheet.view.toS)) {
    const distance = distanceTo(lineOf(diagram, way, sheet), x, y);
    if (distance >= least) continue;
    least = distance;
    nearest = way;
  }
  return nearest;
}

function lineOf({ messages, lanes }: Diagram, way: number, sheet: Sheet): Line {
  const { message, fromS, toS } = messages.ways.at(way);
  const height = laneHeight(lanes);
  const yOf = (name: number): number => TOP + (lanes.of[name]! + 0.5) * height;
  const y1 = yOf(messages.src[message]!);
  const y2 = yOf(messages.dest[message]!);
  return { x1: xOf(fromS, sheet), y1, x2: xOf(toS, sheet), y2 };
}

function drawLanes(lanes: Lanes, { context, width, color }: Sheet): void {
  const height = laneHeight(lanes);
  context.strokeStyle = color("grid");
  context.lineWidth = 1;
  context.beginPath();
  for (let i = 0; i < lanes.names.length; i += lanesPerName(height)) {
    const y = Math.round(TOP + (i + 0.5) * height) + 0.5;
    context.moveTo(LEFT, y);
    context.lineTo(width, y);
  }
  context.stroke();
}

/** 1: there is room for every name. */
function lanesPerName(height: number): number {
  return Math.ceil(LANE_MIN / height);
}

/** Over whatever comes in from the left. */
function drawLaneNames({ names }: Pick<Lanes, "names">, sheet: Sheet): void {
  const { context, color } = sheet;
  context.fillStyle = color("paper");
  context.fillRect(0, 0, LEFT, sheet.height);
  context.fillStyle = color("ink");
  const height = laneHeight({ names });
  const every = lanesPerName(height);
  for (const [i, name] of names.entries()) {
    if (i % every === 0) context.fillText(name, 4, TOP + (i + 0.5) * height, LEFT - 10);
  }
}

/** Lanes of nodes that were down or stood still. */
function drawDown({ facts, lanes }: Diagram, sheet: Sheet): void {
  const { context, width, view, color } = sheet;
  const height = laneHeight(lanes);
  for (const { kind, fromS, toS, nodes } of facts.faults) {
    if (toS < view.fromS || fromS > view.toS) continue;
    const from = Math.max(LEFT, xOf(fromS, sheet));
    context.fillStyle = color(`fault-${kind}`);
    for (const node of nodes) {
      const lane = lanes.names.indexOf(node);
      const to = Math.min(width, xOf(toS, sheet));
      if (lane >= 0) context.fillRect(from, TOP + lane * height, Math.max(1, to - from), height);
    }
  }
}

function drawArrows(diagram: Diagram, ways: readonly number[], sheet: Sheet): void {
  const faint = ways.filter((way) => !isFound(diagram, way));
  const bright = ways.filter((way) => isFound(diagram, way));
  const fateOf = (way: number): Fate => diagram.messages.ways.at(way).fate;
  const lost = bright.filter((way) => isLost(fateOf(way)));
  const arrived = bright.filter((way) => fateOf(way) === "received");
  const open = bright.filter((way) => fateOf(way) === "under way");
  drawWays(diagram, faint, sheet, { color: "soft", width: 1, alpha: 0.2 });
  drawWays(diagram, open, sheet, { color: "soft", width: 1, alpha: 0.6 });
  const { messages } = diagram;
  const [carrying, others] = [true, false].map((isWanted) =>
    arrived.filter((way) => carriesWords(diagram, messages.ways.messages[way]!) === isWanted),
  ) as [number[], number[]];
  drawWays(diagram, others, sheet, { color: "soft", width: 1, alpha: 0.5 });
  drawWays(diagram, carrying, sheet, { color: "know", width: 1, alpha: 0.85 });
  drawWays(diagram, lost, sheet, { color: "bad", width: 1.5, alpha: 1 });
}

function drawWays(
  diagram: Diagram,
  ways: readonly number[],
  sheet: Sheet,
  look: { readonly color: string; readonly width: number; readonly alpha: number },
): void {
  const { context } = sheet;
  context.strokeStyle = sheet.color(look.color);
  context.lineWidth = look.width;
  context.globalAlpha = look.alpha;
  context.beginPath();
  for (const way of ways) {
    const { x1, y1, x2, y2 } = lineOf(diagram, way, sheet);
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
    const { fate } = diagram.messages.ways.at(way);
    if (isLost(fate)) drawCross(context, x2, y2);
    else if (fate === "received") drawHead(context, x2, y2, Math.atan2(y2 - y1, x2 - x1));
  }
  context.stroke();
  context.globalAlpha = 1;
}

function isFound({ found, messages }: Diagram, way: number): boolean {
  return found === undefined || found[messages.ways.messages[way]!] === 1;
}

/** The type, and why it was lost. */
function drawNames(diagram: Diagram, ways: readonly number[], sheet: Sheet): void {
  const { context } = sheet;
  const taken: (readonly [x: number, y: number])[] = [];
  for (const way of ways) {
    const { x1, y1, x2, y2 } = lineOf(diagram, way, sheet);
    const { message, fate } = diagram.messages.ways.at(way);
    const type = diagram.messages.typeOf(message).slice(0, NAME_MAX);
    const lost = isLost(fate);
    context.fillStyle = sheet.color(lost ? "bad" : "ink");
    // In the middle of what can be seen of it.
    const x = (Math.max(LEFT, x1) + Math.min(sheet.width, x2)) / 2;
    const y = x2 > x1 ? y1 + ((x - x1) / (x2 - x1)) * (y2 - y1) : (y1 + y2) / 2;
    // One that can be read is better than two that cannot.
    if (taken.some((place) => Math.abs(place[0] - x) < 70 && Math.abs(place[1] - y) < 12)) continue;
    taken.push([x, y]);
    context.fillText(lost ? `${type}: ${fate}` : type, x + 4, y - 5);
  }
}

function drawHead(context: Sheet["context"], x: number, y: number, angle: number): void {
  for (const turn of [-0.45, 0.45]) {
    context.moveTo(x, y);
    context.lineTo(x - 6 * Math.cos(angle + turn), y - 6 * Math.sin(angle + turn));
  }
}

function drawCross(context: Sheet["context"], x: number, y: number): void {
  context.moveTo(x - 4, y - 4);
  context.lineTo(x + 4, y + 4);
  context.moveTo(x - 4, y + 4);
  context.lineTo(x + 4, y - 4);
}

/** How many messages each lane sent and got, pixel by pixel; losses, and what was found, as ticks. */
function drawBusy(diagram: Diagram, ways: readonly number[], sheet: Sheet): void {
  const { context, width, color } = sheet;
  const { messages, lanes, found } = diagram;
  const { ways: all } = messages;
  const height = laneHeight(lanes);
  const columns = Math.max(1, Math.ceil(width - LEFT));
  const counts = new Uint32Array(columns * lanes.names.length);
  const ticks = new Map<string, Set<number>>([
    ["ink", new Set()],
    ["bad", new Set()],
  ]);
  let most = 1;
  const cellOf = (name: number, atS: number): number => {
    const column = Math.floor(xOf(atS, sheet) - LEFT);
    return column < 0 || column >= columns ? -1 : lanes.of[name]! * columns + column;
  };
  const add = (cell: number, message: number): void => {
    if (cell < 0) return;
    most = Math.max(most, ++counts[cell]!);
    if (found?.[message] === 1) ticks.get("ink")!.add(cell);
  };
  for (const way of ways) {
    const message = all.messages[way]!;
    const to = cellOf(messages.dest[message]!, all.toS[way]!);
    add(cellOf(messages.src[message]!, all.fromS[way]!), message);
    add(to, message);
    if (all.isLost(way) && to >= 0) ticks.get("bad")!.add(to);
  }
  const paint = (cell: number, share: number): void => {
    const lane = Math.floor(cell / columns);
    const x = LEFT + (cell % columns);
    context.fillRect(x, TOP + (lane + 0.5 - share / 2) * height, 1, share * height);
  };
  context.fillStyle = color("know");
  for (const [cell, count] of counts.entries()) {
    if (count === 0) continue;
    context.globalAlpha = 0.25 + 0.75 * (Math.log1p(count) / Math.log1p(most));
    paint(cell, 0.7);
  }
  context.globalAlpha = 1;
  for (const [name, cells] of ticks) {
    context.fillStyle = color(name);
    for (const cell of cells) paint(cell, 0.9);
  }
}
