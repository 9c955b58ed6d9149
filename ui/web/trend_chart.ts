/**
 * A small SVG chart of one value over the last two minutes, which stays legible on a phone.
 *
 * @module
 */
import { valueAxis } from "./axis.ts";
import { type Html, html } from "./html.ts";

const SPAN_MS = 120_000;

const WIDTH = 320;
const HEIGHT = 124;
const PLOT = { left: 46, right: 316, top: 10, bottom: 102 };

export class TrendChart {
  readonly #title: string;
  readonly #unit: string;
  #points: { readonly atMs: number; readonly value: number | undefined }[] = [];

  constructor(title: string, unit: string) {
    this.#title = title;
    this.#unit = unit;
  }

  /** Appends a point. An undefined value leaves a gap in the line. */
  add(atMs: number, value: number | undefined): void {
    this.#points = [
      ...this.#points.filter((point) => atMs - point.atMs <= SPAN_MS),
      { atMs, value },
    ];
  }

  render(): Html {
    const { left, right } = PLOT;
    // With at most two steps, every label has one significant digit and fits in the margin.
    const axis = valueAxis("", [2, ...this.#points.map(({ value = 0 }) => value)], false, 2);
    const valueMax = axis.domain[1];
    const rows = axis.ticks.map(
      ([value, text]) =>
        html`<path class="grid" d="M${left} ${yOf(value / valueMax)}H${right}" />
          <text x="${left - 6}" y="${yOf(value / valueMax)}" dy="4" text-anchor="end"
            >${text}</text
          >`,
    );
    const latest = this.#points.at(-1)?.value;
    const summary = latest === undefined ? "no recent data" : `${latest.toFixed(1)} ${this.#unit}`;
    return html`<figure>
      <figcaption>${this.#title} <span class="hint">(${this.#unit})</span></figcaption>
      <svg
        class="chart"
        viewBox="0 0 ${WIDTH} ${HEIGHT}"
        role="img"
        aria-label="${this.#title}: ${summary}"
      >
        ${rows}
        <path class="trend" d="${this.#path(valueMax)}" />
        <text x="${left}" y="${HEIGHT - 5}">${SPAN_MS / 60_000} min ago</text>
        <text x="${right}" y="${HEIGHT - 5}" text-anchor="end">now</text>
      </svg>
    </figure>`;
  }

  #path(valueMax: number): string {
    const segments = this.#points.map(({ atMs, value }, i, points) => {
      if (value === undefined) return "";
      const x = PLOT.right - ((points.at(-1)!.atMs - atMs) / SPAN_MS) * (PLOT.right - PLOT.left);
      const position = `${x.toFixed(1)} ${yOf(value / valueMax)}`;
      return points[i - 1]?.value === undefined ? `M${position}h0` : `L${position}`;
    });
    return segments.join("");
  }
}

function yOf(fraction: number): string {
  return (PLOT.bottom - fraction * (PLOT.bottom - PLOT.top)).toFixed(1);
}
