/**
 * Renders time-series charts as SVG, with faults shown as bars above the plot. Colors come from CSS
 * classes.
 *
 * @module
 */
import type { Operation } from "../../checkers/history.ts";
import { drawFaults, faultLegend, faultLanes } from "./fault_lanes.ts";
import type { FaultSpan } from "../record/fault_spans.ts";
import { type Html, html } from "../../../ui/web/html.ts";
import { niceStep } from "../../../ui/web/nice_step.ts";
import {
  LEFT,
  linearScale,
  logScale,
  PLOT_BOTTOM,
  range,
  RIGHT,
  type Scale,
  TOP,
  WIDTH,
  xOf,
} from "./scales.ts";
import { type SeriesLine, windowS } from "./series.ts";

/** Height of the plot plus the axis labels. */
const HEIGHT = PLOT_BOTTOM + 36;

/** Marker shapes, one per operation type. Shapes are reused if there are more types than shapes. */
const MARKS = ["m-2 0h4m-2 -2v4", "m-2 -2h4v4h-4z", "m-2 2h4l-2 -4z", "m-2 -2l4 4m0 -4l-4 4"];

/** Marker for charts with a single operation type. Its short SVG path keeps the page small. */
const DOT = "m-1.5 0h3";

/** Maximum number of time windows between two connected points. Larger gaps break the line. */
const GAP_WINDOWS_MAX = 1.5;

/** Unit label of the latency charts. */
export const LATENCY_AXIS_LABEL = "ms, log scale; 0 on a separate row";

interface Frame {
  readonly title: string;
  readonly unit: string;
  readonly endS: number;
  readonly faults: readonly FaultSpan[];
  readonly y: Scale;
}

/**
 * Plots latency against invocation time on a log scale. Incomplete operations are treated as
 * lasting until the run ends.
 */
export function latencyChart(
  operations: readonly Operation[],
  endS: number,
  faults: readonly FaultSpan[],
): Html {
  const dots = operations.map(({ f, type, invokedNs, completedNs }) => {
    // Round to whole nanoseconds so that a tiny floating-point error cannot become the minimum of
    // the log scale.
    const ms = Math.max(0, Math.round(Math.min(completedNs, endS * 1e9) - invokedNs)) / 1e6;
    return { f, type, atS: invokedNs / 1e9, ms };
  });
  const y = logScale(dots.map(({ ms }) => ms));
  const fs = [...new Set(dots.map(({ f }) => f))].sort();
  // Draw at most one marker of each type per pixel to limit the size of the SVG.
  const groups = new Map<string, { f: string; type: string; spots: Set<string> }>();
  for (const { f, type, atS, ms } of dots) {
    const group = groups.getOrInsertComputed(`${f} ${type}`, () => ({ f, type, spots: new Set() }));
    group.spots.add(`M${Math.round(xOf(atS, endS))} ${Math.round(y.toY(ms))}`);
  }
  const markOf = (f: string): string =>
    fs.length === 1 ? DOT : MARKS[fs.indexOf(f) % MARKS.length]!;
  const marks = [...groups].map(([name, { f, type, spots }]) => {
    const path = [...spots].map((spot) => spot + markOf(f)).join("");
    return html`<path class="mark ${type}" d="${path}"><title>${name}</title></path>`;
  });
  const keys = [...groups].map(
    ([name, { f, type }]) =>
      html`<li>
        <svg class="key" viewBox="-5 -5 10 10" aria-hidden="true">
          <path class="mark ${type}" d="M0 0${markOf(f)}" />
        </svg>
        ${name}
      </li>`,
  );
  const title = "Operation latency";
  return chart({ title, unit: LATENCY_AXIS_LABEL, endS, faults, y }, marks, keys);
}

/** Plots time series as lines. Returns `false` if they have no points. */
export function lineChart(
  { title, unit, endS, faults }: Omit<Frame, "y">,
  lines: readonly SeriesLine[],
  log = false,
): Html | false {
  const values = lines.flatMap(({ points }) => points.map(({ y }) => y));
  if (values.length === 0) return false;
  const y = log ? logScale(values) : linearScale(values);
  const paths = lines.map(({ name, points }, i) => {
    const path = points.map(({ atS, y: value }, at) => {
      const position = `${xOf(atS, endS).toFixed(1)} ${y.toY(value).toFixed(1)}`;
      // Leave gaps for windows without data. An isolated point is drawn as a dot.
      const isConnected = at > 0 && atS - points[at - 1]!.atS < GAP_WINDOWS_MAX * windowS(endS);
      return isConnected ? `L${position}` : `M${position}h0`;
    });
    return html`<path class="line ${lineClass(name, i)}" d="${path.join("")}"
      ><title>${name}</title></path
    >`;
  });
  const keys = lines.map(
    ({ name }, i) =>
      html`<li>
        <svg class="key" viewBox="0 -5 10 10" aria-hidden="true">
          <path class="line ${lineClass(name, i)}" d="M0 0h10" />
        </svg>
        ${name}
      </li>`,
  );
  return chart({ title, unit, endS, faults, y }, paths, keys);
}

/**
 * Returns a chart line's CSS class. Throughput lines are colored by outcome, and all others by
 * index.
 */
function lineClass(name: string, i: number): string {
  const type = /(?:^| )(ok|fail|info)$/.exec(name)?.[1];
  return type === undefined ? `line-${i % 4}` : `${type} dash-${i % 3}`;
}

function chart(frame: Frame, marks: readonly Html[], keys: readonly Html[]): Html {
  const { title, unit, endS, y } = frame;
  const faults = faultLanes(frame.faults, endS);
  const rows = y.ticks.map(({ value, at: position }) => {
    const at = position.toFixed(1);
    return html`<path class="grid" d="M${LEFT} ${at}H${WIDTH - RIGHT}" /><text
        class="tick"
        x="${LEFT - 6}"
        y="${at}"
        dy="4"
        text-anchor="end"
        >${formatTick(value)}</text
      >`;
  });
  const step = niceStep(Math.max(endS, 0.001) / 10);
  const columns = range(0, endS, step).map((value) => {
    const at = xOf(value, endS).toFixed(1);
    return html`<path class="grid" d="M${at} ${TOP}V${PLOT_BOTTOM}" /><text
        class="tick"
        x="${at}"
        y="${PLOT_BOTTOM + 16}"
        text-anchor="middle"
        >${formatTick(value)}</text
      >`;
  });
  return html`<figure>
    <figcaption>${title} <span class="unit">(${unit})</span></figcaption>
    <div class="wide" tabindex="0" role="group" aria-label="${title}">
      <svg
        class="chart"
        viewBox="0 ${-faults.height} ${WIDTH} ${HEIGHT + faults.height}"
        role="img"
        aria-label="${title}"
        data-end="${endS}"
        data-left="${LEFT / WIDTH}"
        data-right="${1 - RIGHT / WIDTH}"
      >
        ${drawFaults(faults, endS)}${rows}${columns}${marks}
        <text class="tick" x="${(LEFT + WIDTH - RIGHT) / 2}" y="${HEIGHT - 4}" text-anchor="middle">
          seconds since the start
        </text>
      </svg>
    </div>
    <ul class="legend">
      ${keys}${faultLegend(faults)}
    </ul>
  </figure>`;
}

function formatTick(value: number): string {
  return String(Number(value.toPrecision(6)));
}
