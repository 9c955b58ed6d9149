/**
 * Draws the messages that travel between robots in the ring view, including those that were just
 * delivered or dropped.
 *
 * @module
 */
import { type DeliveryOutcome, isLost } from "./delivery_outcome.ts";
import { distanceTo, type Line, shareBeforeRay } from "./line.ts";
import type { RingLayout } from "./ring_layout.ts";
import { carriesWords, type RunData } from "./run.ts";
import type { Surface } from "./surface.ts";
import type { Delivery } from "./delivery_table.ts";

/**
 * Maximum number of messages drawn at once. Above this limit, messages are sampled to avoid
 * clutter.
 */
const MESSAGES_MAX = 250;

/** Hit radius for clicking a message, in pixels. */
const HIT_RADIUS = 9;

export interface Moment {
  readonly atS: number;
  /** Fade-out duration, in seconds on the run's timeline. */
  readonly fadeS: number;
  /** Index of the selected robot, if any. */
  readonly robot: number | undefined;
  /** Index of the selected delivery, if any. */
  readonly delivery: number | undefined;
}

/** Position of a message on the ring. */
interface Trail {
  readonly number: number;
  readonly delivery: Delivery;
  /** Path that the message has traveled so far. */
  readonly line: Line;
  /** Fade-out progress from 0 to 1. Negative while the message is in flight. */
  readonly age: number;
}

export interface Traffic {
  readonly trails: readonly Trail[];
  /** Sampling interval. A value of n means that one in every n messages is included. */
  readonly every: number;
}

export function trafficAt(run: RunData, { atS, fadeS }: Moment, layout: RingLayout): Traffic {
  const { deliveries } = run.messages;
  const onRing = deliveries
    .within(atS - fadeS, atS)
    .filter((delivery) => run.slotsOf(deliveries.messages[delivery]!).every((slot) => slot >= 0));
  const every = Math.max(1, Math.ceil(onRing.length / MESSAGES_MAX));
  const trails = onRing
    .filter((delivery) => deliveries.messages[delivery]! % every === 0)
    .map((number): Trail => {
      const delivery = deliveries.at(number);
      const { outcome, fromS } = delivery;
      const lost = isLost(outcome);
      // Show a dropped message traveling, even if it was dropped immediately.
      const toS = lost ? Math.max(delivery.toS, fromS + fadeS / 3) : delivery.toS;
      const [from, to] = run.slotsOf(delivery.message);
      const path = lineBetween(layout, from, to, delivery.isCopy ? 7 : 0);
      const end = shareTraveled(outcome, path, layout.barriers);
      const progress = Math.min(1, (atS - fromS) / Math.max(1e-9, toS - fromS)) * end;
      const { x1, y1, x2, y2 } = path;
      const line = { x1, y1, x2: x1 + (x2 - x1) * progress, y2: y1 + (y2 - y1) * progress };
      return { number, delivery, line, age: (atS - toS) / fadeS };
    })
    .filter(({ age }) => age < 1);
  return { trails, every };
}

/**
 * Returns the fraction of its path that a message travels. A dropped message stops halfway or at
 * the barrier of a partition, which it never passes.
 */
export function shareTraveled(
  outcome: DeliveryOutcome,
  path: Line,
  barriers: readonly number[] = [],
): number {
  if (outcome === "unreported") return 0;
  if (!isLost(outcome) || outcome === "refused") return 1;
  const toBarrier = Math.min(...barriers.map((angle) => shareBeforeRay(path, angle)));
  return outcome === "cut" && toBarrier <= 1 ? toBarrier : Math.min(0.5, toBarrier);
}

export function drawTraffic(
  run: RunData,
  { trails }: Traffic,
  { delivery: selected }: Moment,
  { radius }: RingLayout,
  sheet: Surface,
): void {
  const { context, color } = sheet;
  for (const { number, delivery, line, age } of trails) {
    const { x1, y1, x2: x, y2: y } = line;
    const lost = isLost(delivery.outcome);
    const payload = carriesWords(run, delivery.message);
    const isOver = age >= 0;
    const isSelected = number === selected;
    const baseColor = lost && isOver ? "bad" : payload ? "know" : "soft";
    context.strokeStyle = color(isSelected ? "ink" : baseColor);
    context.fillStyle = context.strokeStyle;
    context.lineWidth = isSelected ? 2.5 : payload ? 1.5 : 1;
    const strength = isOver ? 1 - age : 1;
    context.globalAlpha = isSelected ? 1 : strength * (payload || lost ? 0.5 : 0.25);
    context.beginPath();
    context.moveTo(x1, y1);
    context.lineTo(x, y);
    context.stroke();
    context.globalAlpha = isSelected ? 1 : strength;
    if (lost && isOver) drawLoss(context, delivery, x, y);
    else if (!isOver) drawDot(context, x, y, dotRadius(radius, payload), delivery.isCopy);
  }
  context.globalAlpha = 1;
}

/**
 * Returns the delivery closest to (`x`, `y`). Coordinates are relative to the center of the ring.
 */
export function deliveryNear({ trails }: Traffic, x: number, y: number): number | undefined {
  let nearest: number | undefined;
  let minDistance = HIT_RADIUS;
  for (const { number, line } of trails) {
    const distance = distanceTo(line, x, y);
    if (distance >= minDistance) continue;
    minDistance = distance;
    nearest = number;
  }
  return nearest;
}

/** Returns the line between the edges of two circles, shifted `offset` pixels to its right. */
function lineBetween({ x, y, radius }: RingLayout, from: number, to: number, offset: number): Line {
  const dx = x[to]! - x[from]!;
  const dy = y[to]! - y[from]!;
  const length = Math.max(1, Math.hypot(dx, dy));
  const ux = dx / length;
  const uy = dy / length;
  const edge = Math.min(radius + 2, length / 2);
  return {
    x1: x[from]! + ux * edge - uy * offset,
    y1: y[from]! + uy * edge + ux * offset,
    x2: x[to]! - ux * edge - uy * offset,
    y2: y[to]! - uy * edge + ux * offset,
  };
}

/** Draws a cross for a dropped message or a square for a rejected message. */
function drawLoss(
  context: CanvasRenderingContext2D,
  { outcome }: Delivery,
  x: number,
  y: number,
): void {
  if (outcome === "refused") {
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

/** Returns the radius of a message dot. Dots are always smaller than the robots' circles. */
function dotRadius(radius: number, payload: boolean): number {
  return payload ? Math.min(4.5, radius * 0.6) : Math.min(2.5, radius * 0.4);
}

/** Draws a message as a dot. A duplicate is drawn as a hollow dot. */
function drawDot(
  context: CanvasRenderingContext2D,
  x: number,
  y: number,
  radius: number,
  isCopy: boolean,
): void {
  context.beginPath();
  context.arc(x, y, radius, 0, 2 * Math.PI);
  if (isCopy) context.stroke();
  else context.fill();
}
