/**
 * Draws the operations of an anomaly as an SVG timeline with one row per process. The horizontal
 * axis shows order, not duration. For a linearizability violation, the timeline also shows the
 * longest valid prefix: the point at which each operation takes effect, and the resulting states.
 *
 * @module
 */
import { type Html, html } from "../../../ui/web/html.ts";
import { compareJson, same } from "../../checkers/json_values.ts";
import {
  formatOperation,
  formatValue,
  type ReportedOperation,
  type ValidPrefix,
} from "../../checkers/linearizability/report.ts";
import { clip } from "../format.ts";
import { processLabel } from "../report/failure_picture.ts";

/** Width of one character of the timeline's monospace font. */
const CHARACTER_PX = 7.3;
/** Distance between consecutive events, and between a label and the end of its bar. */
const GAP_PX = 7;
const ROW_PX = 34;
const BAR_PX = 22;
const BASELINE_PX = 15;

/** Maximum length of a label, so that a bar fits on a phone. Its tooltip is longer. */
const LABEL_LENGTH_MAX = 32;

/** Number of linearized operations that are drawn. More would need too many rows. */
const STEPS_DRAWN = 24;

/** An operation to draw. */
export interface TimelineBar extends Omit<ReportedOperation, "f" | "value"> {
  readonly role: "involved" | "linearized" | "other" | "offending";
  /** For a linearized operation: the state after it, if that differs from the state before. */
  readonly newState?: string;
}

/** Draws the end of a valid prefix, followed by the operation that cannot extend it. */
export function renderPrefixTimeline(prefix: ValidPrefix): Html {
  const states = [prefix.initialState, ...prefix.steps.map(({ state }) => state)];
  const first = Math.max(0, prefix.steps.length - STEPS_DRAWN);
  const linearized = prefix.steps.map((step, at): TimelineBar => {
    const isChange = !same(states[at]!, step.state);
    return {
      ...step,
      role: "linearized",
      ...(isChange && { newState: formatValue(step.state, LABEL_LENGTH_MAX) }),
    };
  });
  const bars: TimelineBar[] = [
    ...linearized.slice(first),
    ...prefix.pending.map((operation) => ({ ...operation, role: "other" as const })),
    { ...prefix.offending, role: "offending" },
  ];
  return renderTimeline(bars, formatValue(states[first]!, LABEL_LENGTH_MAX));
}

/**
 * Draws bars. The timeline opens scrolled to its end, where a violation is.
 *
 * @param initialState If given, a row of states follows the processes.
 */
export function renderTimeline(bars: readonly TimelineBar[], initialState?: string): Html {
  const processes = [...new Set(bars.map(({ process }) => process))].toSorted(compareJson);
  const rowOf = (bar: TimelineBar) => processes.indexOf(bar.process) * ROW_PX + 2;
  const { starts, ends, points, widthPx } = layOut(bars, initialState);
  const names = [
    ...processes.map((id) => clip(processLabel(id), 12)),
    ...(initialState === undefined ? [] : ["state"]),
  ];
  const heightPx = names.length * ROW_PX;
  const shapes = bars.map((bar) => {
    const from = starts.get(bar)!;
    const to = ends.get(bar) ?? widthPx - 1;
    const kind = `${bar.role} ${bar.completedAt === null ? "indeterminate" : ""}`;
    return renderBar(kind, from, to, rowOf(bar), labelOf(bar), formatOperation(bar));
  });
  const dots = [...points].map(([bar, x]) => ({ bar, x, y: rowOf(bar) + BAR_PX }));
  const stateY = processes.length * ROW_PX + 2;
  const changes = dots.filter(({ bar }) => bar.newState !== undefined);
  const states = [
    { x: 1, text: initialState },
    ...changes.map(({ x, bar }) => ({ x, text: bar.newState })),
  ].map(
    ({ x, text }, at) =>
      text !== undefined &&
      renderBar(
        at < changes.length ? "state earlier" : "state",
        x,
        changes[at]?.x ?? widthPx - 1,
        stateY,
        text,
        text,
      ),
  );
  const namesPx = Math.max(...names.map(widthOf));
  return html`<div class="history">
    <svg width="${namesPx}" height="${heightPx}" aria-hidden="true">
      ${names.map((name, row) => html`<text y="${row * ROW_PX + 2 + BASELINE_PX}">${name}</text>`)}
    </svg>
    <div tabindex="0" role="group" aria-label="Timeline of the operations listed below">
      <svg width="${widthPx}" height="${heightPx}">
        <path class="guide" d="${changes.map(({ x, y }) => `M${x} ${y}V${stateY}`).join("")}" />
        <polyline class="order" points="${dots.map(({ x, y }) => `${x},${y}`).join(" ")}" />
        ${shapes}${states} ${dots.map(({ x, y }) => html`<circle cx="${x}" cy="${y}" r="3.5" />`)}
      </svg>
    </div>
  </div>`;
}

/** A label is at the right end of its bar, which is visible first. Earlier states label their start. */
function renderBar(
  kind: string,
  from: number,
  to: number,
  y: number,
  label: string,
  tooltip: string,
): Html {
  const [x, anchor] = kind === "state earlier" ? [from + GAP_PX, "start"] : [to - GAP_PX, "end"];
  return html`<g class="${kind}">
    <title>${tooltip}</title>
    <rect x="${from}" y="${y}" width="${to - from}" height="${BAR_PX}" rx="4" />
    <text x="${x}" y="${y + BASELINE_PX}" text-anchor="${anchor}">${label}</text>
  </g>`;
}

function labelOf({ role, text }: TimelineBar): string {
  return `${role === "offending" ? "× " : ""}${clip(text, LABEL_LENGTH_MAX)}`;
}

function widthOf(label: string): number {
  return Math.ceil(label.length * CHARACTER_PX) + 2 * GAP_PX;
}

/**
 * Assigns each invocation, linearization point and completion the leftmost position that keeps
 * their order and leaves room for the labels. A point comes as early as the order allows.
 */
function layOut(bars: readonly TimelineBar[], initialState = "") {
  const starts = new Map<TimelineBar, number>();
  const ends = new Map<TimelineBar, number>();
  const points = new Map<TimelineBar, number>();
  const unplaced = bars.filter(({ role }) => role === "linearized");
  const events = bars
    .flatMap((bar) => [bar.invokedAt, bar.completedAt ?? []].flat().map((at) => ({ at, bar })))
    .sort((a, b) => a.at - b.at);
  const labelEnd = (bar: TimelineBar) => starts.get(bar)! + widthOf(labelOf(bar));
  let stateEnd = widthOf(initialState);
  let x = 1 - GAP_PX;
  for (const { at, bar } of events) {
    x += GAP_PX;
    if (at === bar.invokedAt) starts.set(bar, x);
    else ends.set(bar, (x = Math.max(x, labelEnd(bar))));
    while (unplaced.length > 0 && starts.has(unplaced[0]!)) {
      const next = unplaced.shift()!;
      x = Math.max(x + 2 * GAP_PX, next.newState === undefined ? 0 : stateEnd);
      if (next.newState !== undefined) stateEnd = x + widthOf(next.newState);
      points.set(next, x);
    }
  }
  return { starts, ends, points, widthPx: Math.max(x, stateEnd, ...bars.map(labelEnd)) + GAP_PX };
}
