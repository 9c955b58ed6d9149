/**
 * Draws the message diagram: one horizontal lane per participant, one arrow per message, and a
 * cross for each dropped message. Only the visible range is drawn. When there are too many arrows,
 * the lanes become a heat map of traffic, with drops still marked individually.
 *
 * @module
 */
import { distanceTo, type Line } from "./line.ts";
import type { Messages } from "./messages.ts";
import { type DeliveryOutcome, isLost } from "./delivery_outcome.ts";
import { carriesWords, type RunMetadata } from "./run.ts";
import { drawTimes, LEFT_MARGIN, type Sheet, TOP_MARGIN, xOf } from "./stage.ts";

/**
 * Maximum number of arrows to draw. Beyond this limit, the arrows overlap and drawing takes longer
 * than one frame.
 */
const ARROWS_MAX = 1200;
/** Maximum number of arrows that get a message type label. */
const LABELS_MAX = 60;
const NAME_MAX = 40;

const DROP_LABELS: Partial<Record<DeliveryOutcome, string>> = {
  cut: "partition",
  gone: "unknown node",
  refused: "rejected",
};
/** Maximum distance in pixels at which a click still selects an arrow. */
const HIT_RADIUS = 8;
const LANE_HEIGHT_MIN = 14;
const LANE_MAX = 28;
/**
 * Preferred height of the diagram, in pixels. The diagram is taller if its labels need more space.
 */
const HEIGHT = 560;
/**
 * Maximum number of labeled lanes (one per participant). Beyond this, lanes get thinner and some
 * labels are omitted.
 */
const LABELED_LANES_MAX = 100;

/**
 * Assignment of participants to the horizontal lanes of the diagram. Several clients may share a
 * lane.
 */
export interface Lanes {
  readonly names: readonly string[];
  /** Diagram lane for each participant index, or -1 if the participant is hidden. */
  readonly of: readonly number[];
}

export type ClientLanes = "shared" | "separate" | "hidden";

/**
 * Assigns each participant a lane in the diagram. Nodes come first, then services, then clients,
 * and each group is in natural sort order.
 */
export function lanesOf(
  names: readonly string[],
  metadata: RunMetadata,
  clients: ClientLanes,
): Lanes {
  const nodes = new Set(metadata.nodes);
  const rank = (name: string): number =>
    nodes.has(name) ? 0 : metadata.services.includes(name) ? 1 : 2;
  const all = [...new Set([...metadata.nodes, ...names])];
  const byName = new Intl.Collator("en", { numeric: true });
  all.sort((a, b) => rank(a) - rank(b) || byName.compare(a, b));
  const others = all.filter((name) => rank(name) < 2);
  const hasClients = others.length < all.length;
  if (clients === "shared" && hasClients) others.push("clients");
  const visible = clients === "separate" ? all : others;
  const laneByName = new Map(visible.map((name, i) => [name, i]));
  const rest = clients === "shared" ? visible.length - 1 : -1;
  return { names: visible, of: names.map((name) => laneByName.get(name) ?? rest) };
}

function laneHeight({ names }: Pick<Lanes, "names">): number {
  const minHeight = names.length > LABELED_LANES_MAX ? 0 : LANE_HEIGHT_MIN;
  return Math.max(minHeight, Math.min(LANE_MAX, HEIGHT / Math.max(1, names.length)));
}

export function diagramHeight(lanes: Lanes): number {
  return TOP_MARGIN + Math.ceil(laneHeight(lanes) * Math.max(1, lanes.names.length));
}

export interface Diagram {
  readonly messages: Messages;
  readonly metadata: RunMetadata;
  readonly lanes: Lanes;
  /** One flag per message, 1 if it matches the search. `undefined` if no search is active. */
  readonly found: Uint8Array | undefined;
  /** Index of the selected entry in `messages.deliveries`. */
  readonly selected: number | undefined;
}

/**
 * Returns the deliveries between visible participants within the time range, including partial
 * overlaps.
 */
export function deliveriesWithin(
  { messages, lanes }: Pick<Diagram, "messages" | "lanes">,
  fromS: number,
  toS: number,
): number[] {
  const { deliveries, src, dest } = messages;
  const found = deliveries.within(fromS, toS);
  if (lanes.of.every((lane) => lane >= 0)) return found;
  return found.filter((delivery) => {
    const message = deliveries.messages[delivery]!;
    return lanes.of[src[message]!]! >= 0 && lanes.of[dest[message]!]! >= 0;
  });
}

export function drawDiagram(diagram: Diagram, sheet: Sheet): void {
  const { metadata, lanes, selected } = diagram;
  const { view } = sheet;
  drawTimes(
    sheet,
    metadata.faults.filter(({ kind }) => kind === "cut"),
  );
  drawOutages(diagram, sheet);
  drawLanes(lanes, sheet);
  const deliveries = deliveriesWithin(diagram, view.fromS, view.toS);
  if (deliveries.length > ARROWS_MAX) drawHeatMap(diagram, deliveries, sheet);
  else drawArrows(diagram, deliveries, sheet);
  if (selected !== undefined) {
    drawDeliveries(diagram, [selected], sheet, { color: "ink", width: 2.5, alpha: 1 });
  }
  const named = deliveries.filter((delivery) => isFound(diagram, delivery));
  if (named.length <= LABELS_MAX) drawNames(diagram, named, sheet);
  drawLaneNames(lanes, sheet);
}

/**
 * Returns the delivery whose arrow is closest to the given point, or `undefined` if no arrow is
 * close enough.
 */
export function deliveryAt(
  diagram: Diagram,
  x: number,
  y: number,
  sheet: Sheet,
): number | undefined {
  let nearest: number | undefined;
  let minDistance = HIT_RADIUS;
  for (const delivery of deliveriesWithin(diagram, sheet.view.fromS, sheet.view.toS)) {
    const distance = distanceTo(lineOf(diagram, delivery, sheet), x, y);
    if (distance >= minDistance) continue;
    minDistance = distance;
    nearest = delivery;
  }
  return nearest;
}

function lineOf({ messages, lanes }: Diagram, delivery: number, sheet: Sheet): Line {
  const { message, fromS, toS } = messages.deliveries.at(delivery);
  const height = laneHeight(lanes);
  const yOf = (name: number): number => TOP_MARGIN + (lanes.of[name]! + 0.5) * height;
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
    const y = Math.round(TOP_MARGIN + (i + 0.5) * height) + 0.5;
    context.moveTo(LEFT_MARGIN, y);
    context.lineTo(width, y);
  }
  context.stroke();
}

/** Returns the label interval: 1 labels every lane, 2 every other lane, and so on. */
function lanesPerName(height: number): number {
  return Math.ceil(LANE_HEIGHT_MIN / height);
}

/**
 * Draws the lane labels. Their opaque background hides any arrows that extend into the left margin.
 */
function drawLaneNames({ names }: Pick<Lanes, "names">, sheet: Sheet): void {
  const { context, color } = sheet;
  context.fillStyle = color("paper");
  context.fillRect(0, 0, LEFT_MARGIN, sheet.height);
  context.fillStyle = color("ink");
  const height = laneHeight({ names });
  const every = lanesPerName(height);
  for (const [i, name] of names.entries()) {
    if (i % every === 0)
      context.fillText(name, 4, TOP_MARGIN + (i + 0.5) * height, LEFT_MARGIN - 10);
  }
}

/** Shades the intervals in which nodes were down or paused. */
function drawOutages({ metadata, lanes }: Diagram, sheet: Sheet): void {
  const { context, width, view, color } = sheet;
  const height = laneHeight(lanes);
  for (const { kind, fromS, toS, nodes } of metadata.faults) {
    if (toS < view.fromS || fromS > view.toS) continue;
    const from = Math.max(LEFT_MARGIN, xOf(fromS, sheet));
    context.fillStyle = color(`fault-${kind}`);
    for (const node of nodes) {
      const lane = lanes.names.indexOf(node);
      const to = Math.min(width, xOf(toS, sheet));
      if (lane >= 0)
        context.fillRect(from, TOP_MARGIN + lane * height, Math.max(1, to - from), height);
    }
  }
}

function drawArrows(diagram: Diagram, deliveries: readonly number[], sheet: Sheet): void {
  const faint = deliveries.filter((delivery) => !isFound(diagram, delivery));
  const bright = deliveries.filter((delivery) => isFound(diagram, delivery));
  const outcomeOf = (delivery: number): DeliveryOutcome =>
    diagram.messages.deliveries.at(delivery).outcome;
  const lost = bright.filter((delivery) => isLost(outcomeOf(delivery)));
  const arrived = bright.filter((delivery) => outcomeOf(delivery) === "received");
  const inFlight = bright.filter((delivery) =>
    ["in flight", "unreported"].includes(outcomeOf(delivery)),
  );
  drawDeliveries(diagram, faint, sheet, { color: "soft", width: 1, alpha: 0.2 });
  drawDeliveries(diagram, inFlight, sheet, { color: "soft", width: 1, alpha: 0.6 });
  const { messages } = diagram;
  const [carrying, others] = [true, false].map((hasPayload) =>
    arrived.filter(
      (delivery) => carriesWords(diagram, messages.deliveries.messages[delivery]!) === hasPayload,
    ),
  ) as [number[], number[]];
  drawDeliveries(diagram, others, sheet, { color: "soft", width: 1, alpha: 0.5 });
  drawDeliveries(diagram, carrying, sheet, { color: "know", width: 1, alpha: 0.85 });
  drawDeliveries(diagram, lost, sheet, { color: "bad", width: 1.5, alpha: 1 });
}

function drawDeliveries(
  diagram: Diagram,
  deliveries: readonly number[],
  sheet: Sheet,
  style: { readonly color: string; readonly width: number; readonly alpha: number },
): void {
  const { context } = sheet;
  context.strokeStyle = sheet.color(style.color);
  context.lineWidth = style.width;
  context.globalAlpha = style.alpha;
  context.beginPath();
  for (const delivery of deliveries) {
    const { x1, y1, x2, y2 } = lineOf(diagram, delivery, sheet);
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
    const { outcome } = diagram.messages.deliveries.at(delivery);
    if (isLost(outcome)) drawCross(context, x2, y2);
    else if (outcome === "received") drawHead(context, x2, y2, Math.atan2(y2 - y1, x2 - x1));
  }
  context.stroke();
  context.globalAlpha = 1;
}

function isFound({ found, messages }: Diagram, delivery: number): boolean {
  return found === undefined || found[messages.deliveries.messages[delivery]!] === 1;
}

/** Labels arrows with the message type and, for dropped messages, the reason. */
function drawNames(diagram: Diagram, deliveries: readonly number[], sheet: Sheet): void {
  const { context } = sheet;
  const taken: (readonly [x: number, y: number])[] = [];
  for (const delivery of deliveries) {
    const { x1, y1, x2, y2 } = lineOf(diagram, delivery, sheet);
    const { message, outcome } = diagram.messages.deliveries.at(delivery);
    const type = diagram.messages.typeOf(message).slice(0, NAME_MAX);
    const lost = isLost(outcome);
    context.fillStyle = sheet.color(lost ? "bad" : "ink");
    // Center the label on the visible part of the arrow.
    const x = (Math.max(LEFT_MARGIN, x1) + Math.min(sheet.width, x2)) / 2;
    const y = x2 > x1 ? y1 + ((x - x1) / (x2 - x1)) * (y2 - y1) : (y1 + y2) / 2;
    // Skip labels that would overlap.
    if (taken.some((label) => Math.abs(label[0] - x) < 70 && Math.abs(label[1] - y) < 12)) continue;
    taken.push([x, y]);
    context.fillText(lost ? `${type}: ${DROP_LABELS[outcome] ?? outcome}` : type, x + 4, y - 5);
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

/** Draws a heat map of each lane's traffic, with tick marks for drops and search matches. */
function drawHeatMap(diagram: Diagram, deliveries: readonly number[], sheet: Sheet): void {
  const { context, width, color } = sheet;
  const { messages, lanes, found } = diagram;
  const { deliveries: all } = messages;
  const height = laneHeight(lanes);
  const columns = Math.max(1, Math.ceil(width - LEFT_MARGIN));
  const counts = new Uint32Array(columns * lanes.names.length);
  const ticks = new Map<string, Set<number>>([
    ["ink", new Set()],
    ["bad", new Set()],
  ]);
  let maxCount = 1;
  const cellOf = (name: number, atS: number): number => {
    const column = Math.floor(xOf(atS, sheet) - LEFT_MARGIN);
    return column < 0 || column >= columns ? -1 : lanes.of[name]! * columns + column;
  };
  const add = (cell: number, message: number): void => {
    if (cell < 0) return;
    maxCount = Math.max(maxCount, ++counts[cell]!);
    if (found?.[message] === 1) ticks.get("ink")!.add(cell);
  };
  for (const delivery of deliveries) {
    const message = all.messages[delivery]!;
    const to = cellOf(messages.dest[message]!, all.toS[delivery]!);
    add(cellOf(messages.src[message]!, all.fromS[delivery]!), message);
    add(to, message);
    if (all.isLost(delivery) && to >= 0) ticks.get("bad")!.add(to);
  }
  const paint = (cell: number, share: number): void => {
    const lane = Math.floor(cell / columns);
    const x = LEFT_MARGIN + (cell % columns);
    context.fillRect(x, TOP_MARGIN + (lane + 0.5 - share / 2) * height, 1, share * height);
  };
  context.fillStyle = color("know");
  for (const [cell, count] of counts.entries()) {
    if (count === 0) continue;
    context.globalAlpha = 0.25 + 0.75 * (Math.log1p(count) / Math.log1p(maxCount));
    paint(cell, 0.7);
  }
  context.globalAlpha = 1;
  for (const [name, cells] of ticks) {
    context.fillStyle = color(name);
    for (const cell of cells) paint(cell, 0.9);
  }
}
