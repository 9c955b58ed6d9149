/**
 * Draws the player's timeline, which shows actual and predicted progress below a row of fault
 * markers.
 *
 * The chart is drawn by hand because a library such as uPlot would add 50 KB to every report just
 * to draw a grid and two curves.
 *
 * @module
 */
import { levelOpacity } from "./distribution.ts";
import type { Outage } from "./robots.ts";
import type { RunData } from "./run.ts";
import { LEFT_MARGIN } from "./stage.ts";
import type { Surface } from "./surface.ts";
import { ticks } from "./view.ts";

/** Height of each row of fault markers above the chart, in pixels. */
const FAULT_LANE_HEIGHT = 16;
/** Length of the longest name that fits in the label of a row. */
const LABEL_NAME_LENGTH_MAX = 6;
const BAR = 5;
/** Bottom margin for time labels. */
const BOTTOM_MARGIN = 20;
const TOP_MARGIN = 8;
/** Right margin, wide enough for half of the playhead's dot. */
const RIGHT_MARGIN = 6;
const TEXT_ROW_HEIGHT = 15;
/** Width of a time label. */
const TIME_WIDTH = 50;

export interface AxisMoment {
  readonly atS: number;
  readonly startS: number;
  readonly endS: number;
  /** Whether to draw the progress curves only up to `atS`. @default false */
  readonly hidesFuture?: boolean;
  /** Whether to label the axis in rounds instead of seconds. @default false */
  readonly countsRounds?: boolean;
}

/** A run and its label in comparison views. */
export interface NamedRun {
  readonly name: string;
  readonly run: RunData;
}

export function drawTimeAxis(runs: readonly NamedRun[], moment: AxisMoment, sheet: Surface): void {
  const { context, width, height, color } = sheet;
  const first = runs[0]?.run;
  if (first === undefined) return;
  context.font = "12px system-ui, sans-serif";
  context.textBaseline = "middle";
  const lanes = drawFaultLanes(first, moment, sheet);
  const plot = { top: lanes * FAULT_LANE_HEIGHT + TOP_MARGIN, bottom: height - BOTTOM_MARGIN };
  const longest = runs.reduce((a, b) => (b.run.endS > a.run.endS ? b : a)).run;
  drawTicks(longest, moment, plot, sheet);
  const playheadX = axisX(moment.atS, moment, width);
  if (first.robots.total > 0) labelYAxis(plot, sheet, (share) => `${share * 100}%`);
  if (runs.length === 1 && !first.robots.isLarge) drawExpected(first, moment, plot, sheet);
  for (const [i, { run }] of runs.entries()) {
    context.strokeStyle = color(curveColor(i, runs.length));
    if (run.robots.isLarge) drawBands(run, moment, plot, sheet);
    else if (run.robots.total > 0) drawProgressCurve(run, moment, plot, sheet);
    else drawActivity(run, moment, plot, sheet);
  }
  // Dim the part of the chart that has not been played yet, unless its shades have a meaning.
  context.fillStyle = color("paper");
  context.globalAlpha = first.robots.isLarge ? 0 : 0.65;
  context.fillRect(playheadX, plot.top - 4, width - playheadX, plot.bottom - plot.top + 4);
  context.globalAlpha = 1;
  context.fillStyle = color("ink");
  context.fillRect(playheadX - 0.75, 0, 1.5, plot.bottom);
  context.beginPath();
  context.arc(playheadX, plot.bottom, 5, 0, 2 * Math.PI);
  context.fill();
  if (runs.length > 1) drawKey(runs, plot, sheet);
}

/** Returns the name of the CSS color for one of `count` curves. The style sheet defines four. */
export function curveColor(index: number, count: number): string {
  return count === 1 ? "know" : `series-${index}`;
}

function axisX(atS: number, { startS, endS }: AxisMoment, width: number): number {
  const fraction = Math.max(0, atS - startS) / Math.max(endS - startS, 1e-9);
  return LEFT_MARGIN + fraction * (width - LEFT_MARGIN - RIGHT_MARGIN);
}

export function axisTime(x: number, { startS, endS }: AxisMoment, width: number): number {
  const fraction = (x - LEFT_MARGIN) / Math.max(1, width - LEFT_MARGIN - RIGHT_MARGIN);
  return startS + fraction * (endS - startS);
}

interface Plot {
  readonly top: number;
  readonly bottom: number;
}

function drawFaultLanes(
  { metadata, robots }: RunData,
  moment: AxisMoment,
  { context, width, color }: Surface,
): number {
  const crashes = (metadata.crashes ?? []).flatMap(({ atS = Infinity }, robot): Outage[] =>
    atS <= moment.endS ? [{ robot, condition: "down", fromS: atS, toS: Infinity }] : [],
  );
  const outages = [...robots.outages, ...crashes];
  const partitions = metadata.faults.filter(({ kind }) => kind === "cut");
  const lanes = [
    { name: "partition", spans: partitions },
    { name: outageLabel(metadata.nodes, outages), spans: outages.filter(({ fromS }) => fromS > 0) },
  ].filter(({ spans }) => spans.length > 0);
  context.textAlign = "right";
  for (const [lane, { name, spans }] of lanes.entries()) {
    const y = lane * FAULT_LANE_HEIGHT + FAULT_LANE_HEIGHT / 2;
    context.fillStyle = color("bad");
    for (const { fromS, toS } of spans) {
      const from = axisX(fromS, moment, width);
      const to = axisX(Math.min(toS, moment.endS), moment, width);
      context.fillRect(from, y - BAR / 2, Math.max(2, to - from), BAR);
    }
    context.fillText(name, LEFT_MARGIN - 8, y, LEFT_MARGIN - 8);
  }
  context.textAlign = "start";
  return lanes.length;
}

/**
 * Returns the label for the row that shows outages: the robot's name, or the number of robots if
 * there are several, which need not be down at the same time. A name that is too long for the
 * margin is omitted.
 */
export function outageLabel(nodes: readonly string[], outages: readonly Outage[]): string {
  const [one, ...others] = new Set(
    outages.filter(({ fromS }) => fromS > 0).map(({ robot }) => robot),
  );
  if (one === undefined) return "";
  if (others.length > 0) return `${others.length + 1} affected`;
  const name = nodes[one] ?? "";
  return name.length > LABEL_NAME_LENGTH_MAX ? "down" : `${name} down`;
}

function drawTicks(
  { robots }: RunData,
  moment: AxisMoment,
  { top, bottom }: Plot,
  sheet: Surface,
): void {
  const { context, width, color } = sheet;
  context.strokeStyle = color("grid");
  context.lineWidth = 1;
  context.beginPath();
  for (const y of [top, (top + bottom) / 2, bottom]) {
    context.moveTo(LEFT_MARGIN, Math.round(y) + 0.5);
    context.lineTo(width - RIGHT_MARGIN, Math.round(y) + 0.5);
  }
  context.stroke();
  context.fillStyle = color("soft");
  const { startS, endS, countsRounds } = moment;
  const unit = endS - startS > 3 * 3600 ? { name: "h", seconds: 3600 } : { name: "s", seconds: 1 };
  const valueAt = (atS: number): number =>
    countsRounds ? robots.roundsAt(atS) : atS / unit.seconds;
  for (const tick of ticks(valueAt(startS), valueAt(endS), width / 110)) {
    const value = Number(tick.toPrecision(6));
    if (countsRounds && !Number.isInteger(value)) continue;
    const x = axisX(
      countsRounds ? (robots.timeOfRound(value) ?? endS) : tick * unit.seconds,
      moment,
      width,
    );
    const align = countsRounds ? "center" : "start";
    context.textAlign = x > width - TIME_WIDTH ? "right" : align;
    const label = countsRounds ? `round ${value}` : `${value} ${unit.name}`;
    context.fillText(label, x, bottom + BOTTOM_MARGIN / 2 + 2);
  }
  context.textAlign = "start";
}

function labelYAxis(
  plot: Plot,
  { context, color }: Surface,
  labelOf: (share: number) => string,
): void {
  context.textAlign = "right";
  context.fillStyle = color("soft");
  const hasRoom = plot.bottom - plot.top >= 2 * TEXT_ROW_HEIGHT;
  for (const share of hasRoom ? [0, 0.5, 1] : [0, 1]) {
    context.fillText(labelOf(share), LEFT_MARGIN - 8, heightOf(share, plot));
  }
  context.textAlign = "start";
}

function drawExpected({ metadata }: RunData, moment: AxisMoment, plot: Plot, sheet: Surface): void {
  const expected = metadata.gossip?.expected;
  if (expected === undefined) return;
  const { context, width, color } = sheet;
  context.setLineDash([2, 5]);
  context.strokeStyle = color("soft");
  context.lineWidth = 1.5;
  context.beginPath();
  for (const [i, share] of expected.shares.entries()) {
    const atS = expected.fromS + i * expected.stepS;
    if (atS > moment.endS) break;
    context.lineTo(axisX(atS, moment, width), heightOf(share, plot));
  }
  context.stroke();
  context.setLineDash([]);
}

function drawProgressCurve(
  { robots }: RunData,
  moment: AxisMoment,
  plot: Plot,
  sheet: Surface,
): void {
  const { context, width } = sheet;
  context.lineWidth = 2.5;
  context.beginPath();
  let before = heightOf(0, plot);
  let lastX = -Infinity;
  const untilS = moment.hidesFuture ? moment.atS : moment.endS;
  for (const [i, atS] of robots.sharesAtS.entries()) {
    // This also ignores events that were reported after the run ended.
    if (atS > untilS) break;
    const x = axisX(atS, moment, width);
    const y = heightOf(robots.shares[i]!, plot);
    // Skip points less than half a pixel apart.
    if (x - lastX >= 0.5) {
      if (i > 0) {
        context.lineTo(lastX, before);
        context.lineTo(x, before);
      }
      context.lineTo(x, y);
      lastX = x;
    }
    before = y;
  }
  // The last points may have been skipped, which would tilt the final segment.
  if (Number.isFinite(lastX)) context.lineTo(lastX, before);
  context.lineTo(axisX(untilS, moment, width), before);
  context.stroke();
}

/** Stacks the shares of the robots at each level of knowledge, with the complete ones at the bottom. */
function drawBands({ robots }: RunData, moment: AxisMoment, plot: Plot, sheet: Surface): void {
  const { context, width, color } = sheet;
  context.fillStyle = color("know");
  for (let x = LEFT_MARGIN; x < width - RIGHT_MARGIN; x++) {
    const atS = axisTime(x + 1, moment, width);
    const histogram = robots.histogramAt(atS);
    const population = robots.populationAt(atS);
    let below = 0;
    for (let level = histogram.length - 1; level >= 0; level--) {
      const bottom = Math.round(heightOf(below / population, plot));
      below += histogram[level]!;
      const top = Math.round(heightOf(below / population, plot));
      context.globalAlpha = levelOpacity(level);
      if (top < bottom) context.fillRect(x, top, 1, bottom - top);
    }
  }
  context.globalAlpha = 1;
}

/** Number of buckets in the message histogram. */
const HISTOGRAM_BUCKETS = 200;

const RATE_FORMAT = new Intl.NumberFormat("en", { notation: "compact" });

/**
 * Draws a histogram of sent messages. It replaces the progress curve for systems that have no
 * secret.
 */
function drawActivity({ messages }: RunData, moment: AxisMoment, plot: Plot, sheet: Surface): void {
  const { context, width, color } = sheet;
  const sent = messages.activity(moment.endS, HISTOGRAM_BUCKETS);
  const maxCount = sent.reduce((a, b) => Math.max(a, b), 1);
  const barS = moment.endS / HISTOGRAM_BUCKETS;
  if (barS > 0) labelYAxis(plot, sheet, (share) => RATE_FORMAT.format((share * maxCount) / barS));
  context.fillStyle = color("know");
  for (const [i, count] of sent.entries()) {
    const from = axisX(i * barS, moment, width);
    const top = heightOf(count / maxCount, plot);
    context.fillRect(from, top, axisX(barS, moment, width) - LEFT_MARGIN - 1, plot.bottom - top);
  }
}

/** Length of the sample of a curve in the key, in pixels. */
const KEY_LINE_WIDTH = 16;

/**
 * Names the curves of a comparison in the lower right corner, which rising curves leave free. Labels
 * beside the curves would have no room where these are close together.
 */
function drawKey(runs: readonly NamedRun[], plot: Plot, { context, width, color }: Surface): void {
  const textWidth = Math.max(...runs.map(({ name }) => context.measureText(name).width));
  const x = width - RIGHT_MARGIN - 8 - textWidth;
  context.strokeStyle = color("paper");
  context.lineWidth = 3;
  context.lineJoin = "round";
  for (const [i, { name }] of runs.entries()) {
    const y = plot.bottom - 10 - (runs.length - 1 - i) * TEXT_ROW_HEIGHT;
    context.fillStyle = color(curveColor(i, runs.length));
    context.fillRect(x - 6 - KEY_LINE_WIDTH, y - 1.25, KEY_LINE_WIDTH, 2.5);
    // The outline keeps the name legible on a curve that has stalled.
    context.strokeText(name, x, y);
    context.fillText(name, x, y);
  }
}

function heightOf(share: number, { top, bottom }: Plot): number {
  return bottom - share * (bottom - top);
}
