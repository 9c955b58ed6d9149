/**
 * The whole run over time: what all robots know, beside what theory expects, with the faults above. Drag in it
 * to move through the run.
 *
 * Not uPlot: of all that is here it would draw the grid and two curves, and every report would carry its 50 KB.
 *
 * @module
 */
import type { Outage } from "./robots.ts";
import type { Run } from "./run.ts";
import { LEFT } from "./stage.ts";
import type { Surface } from "./surface.ts";
import { ticks } from "./view.ts";

/** Of the lanes of faults. */
const LANE = 16;
const BAR = 5;
/** Room for the times below. */
const BOTTOM = 20;
const TOP_MARGIN = 8;
/** Half of the playhead's dot. */
const RIGHT = 6;
/** Of one of them. */
const TIME_WIDTH = 50;

export interface AxisMoment {
  readonly atS: number;
  readonly endS: number;
}

/** A run, and its name where there are several. */
export interface NamedRun {
  readonly name: string;
  readonly run: Run;
}

export function drawTimeAxis(runs: readonly NamedRun[], moment: AxisMoment, sheet: Surface): void {
  const { context, width, height, color } = sheet;
  const first = runs[0]?.run;
  if (first === undefined) return;
  context.font = "12px system-ui, sans-serif";
  context.textBaseline = "middle";
  const outages = first.robots.outages;
  const lanes = drawFaultLanes(first, outages, moment, sheet);
  const plot = { top: lanes * LANE + TOP_MARGIN, bottom: height - BOTTOM };
  drawTicks(moment, plot, sheet);
  const playheadX = axisX(moment.atS, moment, width);
  if (first.robots.total > 0) nameLevels(plot, sheet);
  if (runs.length === 1) drawExpected(first, moment, plot, sheet);
  for (const { run } of runs) {
    if (run.robots.total > 0) drawShares(run, moment, plot, sheet);
    else drawActivity(run, moment, plot, sheet);
  }
  // What is still to come is only a hint.
  context.fillStyle = color("paper");
  context.globalAlpha = 0.65;
  context.fillRect(playheadX, plot.top - 4, width - playheadX, plot.bottom - plot.top + 4);
  context.globalAlpha = 1;
  context.fillStyle = color("ink");
  context.fillRect(playheadX - 0.75, 0, 1.5, plot.bottom);
  context.beginPath();
  context.arc(playheadX, plot.bottom, 5, 0, 2 * Math.PI);
  context.fill();
  for (const i of runs.keys()) nameShares(runs, i, moment, plot, sheet);
}

export function axisX(atS: number, { endS }: AxisMoment, width: number): number {
  return LEFT + (atS / Math.max(endS, 1e-9)) * (width - LEFT - RIGHT);
}

export function axisTime(x: number, { endS }: AxisMoment, width: number): number {
  return ((x - LEFT) / Math.max(1, width - LEFT - RIGHT)) * endS;
}

interface Plot {
  readonly top: number;
  readonly bottom: number;
}

function drawFaultLanes(
  { facts }: Run,
  outages: readonly Outage[],
  moment: AxisMoment,
  { context, width, color }: Surface,
): number {
  const cuts = facts.faults.filter(({ kind }) => kind === "cut");
  const lanes = [
    { name: "cut", spans: cuts },
    { name: downName(facts.nodes, outages), spans: outages.filter(({ fromS }) => fromS > 0) },
  ].filter(({ spans }) => spans.length > 0);
  context.textAlign = "right";
  for (const [lane, { name, spans }] of lanes.entries()) {
    const y = lane * LANE + LANE / 2;
    context.fillStyle = color("bad");
    for (const { fromS, toS } of spans) {
      const from = axisX(fromS, moment, width);
      const to = axisX(Math.min(toS, moment.endS), moment, width);
      context.fillRect(from, y - BAR / 2, Math.max(2, to - from), BAR);
    }
    context.fillText(name, LEFT - 8, y);
  }
  context.textAlign = "start";
  return lanes.length;
}

/** Who was down, or how many were. */
function downName(nodes: readonly string[], outages: readonly Outage[]): string {
  const [one, ...others] = new Set(
    outages.filter(({ fromS }) => fromS > 0).map(({ robot }) => robot),
  );
  if (one === undefined) return "";
  return others.length === 0 ? `${nodes[one]} down` : `${others.length + 1} down`;
}

function drawTicks(moment: AxisMoment, { top, bottom }: Plot, sheet: Surface): void {
  const { context, width, color } = sheet;
  context.strokeStyle = color("grid");
  context.lineWidth = 1;
  context.beginPath();
  for (const y of [top, (top + bottom) / 2, bottom]) {
    context.moveTo(LEFT, Math.round(y) + 0.5);
    context.lineTo(width - RIGHT, Math.round(y) + 0.5);
  }
  context.stroke();
  context.fillStyle = color("soft");
  for (const atS of ticks(0, moment.endS, width / 110)) {
    const x = axisX(atS, moment, width);
    context.textAlign = x > width - TIME_WIDTH ? "right" : "start";
    context.fillText(`${Number(atS.toPrecision(6))} s`, x, bottom + BOTTOM / 2 + 2);
  }
  context.textAlign = "start";
}

function nameLevels(plot: Plot, { context, color }: Surface): void {
  context.textAlign = "right";
  context.fillStyle = color("soft");
  for (const share of [0, 0.5, 1]) {
    context.fillText(`${share * 100} %`, LEFT - 8, heightOf(share, plot));
  }
  context.textAlign = "start";
}

function drawExpected({ facts }: Run, moment: AxisMoment, plot: Plot, sheet: Surface): void {
  const expected = facts.gossip?.expected;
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

function drawShares({ robots }: Run, moment: AxisMoment, plot: Plot, sheet: Surface): void {
  const { context, width, color } = sheet;
  context.strokeStyle = color("know");
  context.lineWidth = 2.5;
  context.beginPath();
  let before = heightOf(0, plot);
  let lastX = -Infinity;
  for (const [i, atS] of robots.sharesAtS.entries()) {
    // What is reported after the end is none of it.
    if (atS > moment.endS) break;
    const x = axisX(atS, moment, width);
    const y = heightOf(robots.shares[i]!, plot);
    // A screen has so many points and no more.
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
  context.lineTo(axisX(moment.endS, moment, width), before);
  context.stroke();
}

/** Parts of a run in which messages are counted. */
const BARS = 200;

/** How many messages were sent, where there is nothing to know. */
function drawActivity({ messages }: Run, moment: AxisMoment, plot: Plot, sheet: Surface): void {
  const { context, width, color } = sheet;
  const sent = messages.activity(moment.endS, BARS);
  const most = sent.reduce((a, b) => Math.max(a, b), 1);
  const barS = moment.endS / BARS;
  context.fillStyle = color("know");
  for (const [i, count] of sent.entries()) {
    const from = axisX(i * barS, moment, width);
    const top = heightOf(count / most, plot);
    context.fillRect(from, top, axisX(barS, moment, width) - LEFT - 1, plot.bottom - top);
  }
}

/** Names stand below each other, each at its curve. */
const NAMED_SHARE = 0.88;
const NAMES_APART = 0.2;
const LETTER_WIDTH = 7;

/** Names a curve, to its left, where no other one is in the way. */
function nameShares(
  runs: readonly NamedRun[],
  number: number,
  moment: AxisMoment,
  plot: Plot,
  { context, width, color }: Surface,
): void {
  const { name } = runs[number]!;
  const share = NAMED_SHARE - number * NAMES_APART;
  const places = runs.map(({ run: { robots } }) => {
    const level = robots.shares.findIndex((each) => each >= share);
    return level < 0 ? Infinity : axisX(robots.sharesAtS[level]!, moment, width) - 8;
  });
  const x = places[number]!;
  const left = x - name.length * LETTER_WIDTH;
  if (name === "" || x === Infinity || places.some((each) => each < x && each > left)) return;
  context.fillStyle = color("paper");
  context.fillRect(left, heightOf(share, plot) - 8, x - left, 16);
  context.textAlign = "right";
  context.fillStyle = color("ink");
  context.fillText(name, x, heightOf(share, plot));
  context.textAlign = "start";
}

function heightOf(share: number, { top, bottom }: Plot): number {
  return bottom - share * (bottom - top);
}
