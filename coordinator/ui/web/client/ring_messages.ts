/**
 * The messages between the robots of a ring: on their way, or just arrived or lost.
 *
 * @module
 */
import type { Canvas2d } from "./dom.ts";
import { isLost } from "./fates.ts";
import { distanceTo, type Line } from "./line.ts";
import type { Seats } from "./ring_seats.ts";
import { carriesWords, type Run } from "./run.ts";
import type { Surface } from "./surface.ts";
import type { Way } from "./ways.ts";

/** More messages at once hide each other; then every second one is drawn, or every third, and so on. */
const MESSAGES_MAX = 250;

/** How near a click must be, in pixels. */
const NEAR = 9;

export interface Moment {
  readonly atS: number;
  /** How long something stays in sight after it has happened. */
  readonly fadeS: number;
  /** The robot that is looked at, if any. */
  readonly robot: number | undefined;
  /** The message that is looked at, by its way. */
  readonly way: number | undefined;
}

/** Where a message is on the ring. */
interface Passing {
  readonly number: number;
  readonly way: Way;
  /** As far as it has come. */
  readonly line: Line;
  /** Since its end, 0 to 1; less than 0: it is under way. */
  readonly age: number;
}

export interface Traffic {
  readonly passing: readonly Passing[];
  /** 1: every message is there, 2: every second one, and so on. */
  readonly every: number;
}

export function trafficAt(run: Run, { atS, fadeS }: Moment, seats: Seats): Traffic {
  const { ways } = run.messages;
  const onRing = ways
    .within(atS - fadeS, atS)
    .filter((way) => run.placesOf(ways.messages[way]!).every((place) => place >= 0));
  const every = Math.max(1, Math.ceil(onRing.length / MESSAGES_MAX));
  const passing = onRing
    .filter((way) => ways.messages[way]! % every === 0)
    .map((number): Passing => {
      const way = ways.at(number);
      const { fate, fromS } = way;
      const lost = isLost(fate);
      // What is lost at once is shown on its way all the same, and ends half way.
      const toS = lost ? Math.max(way.toS, fromS + fadeS / 3) : way.toS;
      const end = lost && fate !== "refused" ? 0.5 : 1;
      const share = Math.min(1, (atS - fromS) / Math.max(1e-9, toS - fromS)) * end;
      const [from, to] = run.placesOf(way.message);
      const { x1, y1, x2, y2 } = lineBetween(seats, from, to, way.isCopy ? 7 : 0);
      const line = { x1, y1, x2: x1 + (x2 - x1) * share, y2: y1 + (y2 - y1) * share };
      return { number, way, line, age: (atS - toS) / fadeS };
    })
    .filter(({ age }) => age < 1);
  return { passing, every };
}

export function drawTraffic(
  run: Run,
  { passing }: Traffic,
  { way: selected }: Moment,
  { radius }: Seats,
  sheet: Surface,
): void {
  const { context, color } = sheet;
  for (const { number, way, line, age } of passing) {
    const { x1, y1, x2: x, y2: y } = line;
    const lost = isLost(way.fate);
    const payload = carriesWords(run, way.message);
    const isOver = age >= 0;
    const isSelected = number === selected;
    const own = lost && isOver ? "bad" : payload ? "know" : "soft";
    context.strokeStyle = color(isSelected ? "ink" : own);
    context.fillStyle = context.strokeStyle;
    context.lineWidth = isSelected ? 2.5 : payload ? 1.5 : 1;
    const strength = isOver ? 1 - age : 1;
    context.globalAlpha = isSelected ? 1 : strength * (payload || lost ? 0.5 : 0.25);
    context.beginPath();
    context.moveTo(x1, y1);
    context.lineTo(x, y);
    context.stroke();
    context.globalAlpha = isSelected ? 1 : strength;
    if (lost && isOver) drawLoss(context, way, x, y);
    else if (!isOver) drawDot(context, x, y, dotRadius(radius, payload), way.isCopy);
  }
  context.globalAlpha = 1;
}

/** The message near a point, seen from the middle of the ring. */
export function wayNear({ passing }: Traffic, x: number, y: number): number | undefined {
  let nearest: number | undefined;
  let least = NEAR;
  for (const { number, line } of passing) {
    const distance = distanceTo(line, x, y);
    if (distance >= least) continue;
    least = distance;
    nearest = number;
  }
  return nearest;
}

/** From the edge of one circle to that of another; `aside` moves it to its right. */
function lineBetween({ x, y, radius }: Seats, from: number, to: number, aside: number): Line {
  const dx = x[to]! - x[from]!;
  const dy = y[to]! - y[from]!;
  const length = Math.max(1, Math.hypot(dx, dy));
  const [ux, uy] = [dx / length, dy / length];
  const edge = Math.min(radius + 2, length / 2);
  return {
    x1: x[from]! + ux * edge - uy * aside,
    y1: y[from]! + uy * edge + ux * aside,
    x2: x[to]! - ux * edge - uy * aside,
    y2: y[to]! - uy * edge + ux * aside,
  };
}

/** A cross where it vanished; a square where the receiver refused it. */
function drawLoss(context: Canvas2d, { fate }: Way, x: number, y: number): void {
  if (fate === "refused") {
    context.fillRect(x - 5, y - 5, 10, 10);
    return;
  }
  context.lineWidth = 2.5;
  context.beginPath();
  context.moveTo(x - 5, y - 5);
  context.lineTo(x + 5, y + 5);
  context.moveTo(x - 5, y + 5);
  context.lineTo(x + 5, y - 5);
  context.stroke();
}

/** Always less than a robot has. */
function dotRadius(radius: number, payload: boolean): number {
  return payload ? Math.min(4.5, radius * 0.6) : Math.min(2.5, radius * 0.4);
}

/** A copy is hollow. */
function drawDot(context: Canvas2d, x: number, y: number, radius: number, isCopy: boolean): void {
  context.beginPath();
  context.arc(x, y, radius, 0, 2 * Math.PI);
  if (isCopy) context.stroke();
  else context.fill();
}
