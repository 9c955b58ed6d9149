/**
 * Draws operations as an SVG timeline, using the layout of the terminal diagram.
 *
 * @module
 */
import { type Html, html } from "../../../ui/web/html.ts";
import type { Operation } from "../../checkers/history.ts";
import { compareJson } from "../../checkers/json_values.ts";
import { diagramEntry } from "../report/anomaly_text.ts";
import { barsOf } from "../report/failure_picture.ts";

/** Width of one character of the timeline's monospace font. */
const COLUMN_PX = 7.4;
const ROW_PX = 30;
const BAR_PX = 24;
const BASELINE_PX = 16;

/**
 * Renders one row per process and one bar per operation in `shown`.
 *
 * @param operations All operations of the history, which determine the names of transactions.
 */
export function renderTimeline(
  shown: readonly Operation[],
  highlighted: readonly Operation[],
  operations: readonly Operation[],
): Html {
  const processes = [...new Set(shown.map(({ process }) => process))].toSorted(compareJson);
  const margin = `p${processes.at(-1)} `.length;
  const entries = shown.map((operation) => diagramEntry(operation, operations));
  const bars = barsOf(entries, Infinity);
  const columns = margin + Math.max(...bars.map(({ from, text }) => from + text.length));
  const names = processes.map(
    (id, row) => html`<text y="${row * ROW_PX + BASELINE_PX}">p${id}</text>`,
  );
  const shapes = bars.map(({ operation, from, text }, index) => {
    const [x, y] = [toPixels(margin + from), processes.indexOf(operation.process) * ROW_PX];
    const emphasis = highlighted.includes(operation) ? "involved" : "";
    return html`<g class="${operation.type} ${emphasis}" transform="translate(${x} ${y + 1})">
      <rect width="${toPixels(text.length) - 2}" height="${BAR_PX}" rx="4" />
      <text x="${COLUMN_PX}" y="${BASELINE_PX}">${entries[index]!.text}</text>
    </g>`;
  });
  return html`<div class="wide" tabindex="0" role="group" aria-label="Timeline">
    <svg class="history" width="${toPixels(columns)}" height="${processes.length * ROW_PX}">
      ${names}${shapes}
    </svg>
  </div>`;
}

function toPixels(columns: number): number {
  return Math.round(columns * COLUMN_PX);
}
