/**
 * A small SVG chart of one value over the last two minutes, which stays legible on a phone.
 *
 * @module
 */
import { formatThousands } from "../../lib/format.ts";
import { type Html, html } from "./html.ts";
import { niceStep } from "./nice_step.ts";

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
    const step = niceStep(Math.max(2, ...this.#points.map(({ value = 0 }) => value)) / 2);
    const rows = [0, 1, 2].map(
      (i) =>
        html`<path class="grid" d="M${left} ${yOf(i / 2)}H${right}" />
          <text x="${left - 6}" y="${yOf(i / 2)}" dy="4" text-anchor="end"
            >${formatThousands(i * step)}</text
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
        <path class="trend" d="${this.#path(2 * step)}" />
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
