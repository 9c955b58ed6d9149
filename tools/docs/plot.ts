/**
 * Renders charts with Observable Plot as standalone SVG files: a row of panels above a shared legend.
 * The files support light and dark color schemes and load no external resources.
 *
 * @module
 */
import * as Plot from "@observablehq/plot";
import { parseHTML } from "linkedom";

import { DARK_PALETTE, LIGHT_PALETTE } from "../../lab/charts/theme.ts";
import { escapeXml } from "../../ui/web/html.ts";

export interface Axis {
  readonly label: string;
  readonly min: number;
  readonly max: number;
  readonly ticks: readonly number[];
  /** Type of scale. @default "linear" */
  readonly scale?: "linear" | "log";
  /** Formats a tick label. @default String */
  readonly tickFormat?: (tick: number) => string;
}

export type Style = "line" | "dashed" | "dots" | "rings";

export interface Series {
  /** Index into {@linkcode Chart.colors}. */
  readonly color: number;
  readonly style: Style;
  readonly points: readonly (readonly [x: number, y: number])[];
}

export interface Panel {
  readonly title: string;
  readonly x: Axis;
  readonly y: Axis;
  readonly series: readonly Series[];
}

export interface Chart {
  /** Accessible name for screen readers. */
  readonly title: string;
  /** Legend label for each color. At most eight colors are supported. */
  readonly colors: readonly string[];
  /** Legend label for each style. */
  readonly styles: readonly (readonly [Style, string])[];
  readonly panels: readonly Panel[];
}

const PANEL = { width: 400, height: 300, margin: 34, marginLeft: 56, marginBottom: 46 };
const LEGEND_HEIGHT = 54;
/** Approximate character width in pixels. Measuring text exactly would require a browser. */
const CHARACTER_WIDTH = 6.6;

/** Returns `chart` as an SVG document. */
export function plotSvg(chart: Chart): string {
  const width = chart.panels.length * PANEL.width;
  const height = PANEL.height + LEGEND_HEIGHT;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img" aria-label="${escapeXml(chart.title)}">
<style>
text{font-size:12px}
${themeCss("#1f2328", "#ffffff", LIGHT_PALETTE)}
@media(prefers-color-scheme:dark){${themeCss("#e6edf3", "#0d1117", DARK_PALETTE)}}
</style>
<rect class="page" width="${width}" height="${height}"/>
${chart.panels.map((panel, i) => renderAt(i * PANEL.width, 0, panelOptions(panel))).join("\n")}
${renderAt(0, PANEL.height, legendOptions(chart, width))}
</svg>
`;
}

/**
 * Returns the CSS for a theme. Observable Plot draws in `currentColor`, so setting `color` on each
 * series is enough.
 */
function themeCss(text: string, background: string, palette: readonly string[]): string {
  const series = palette.map((color, i) => `g[class$="-${i}"]{color:${color}}`).join("");
  return `svg{color:${text}}.page,[class^="rings"]{fill:${background}}${series}`;
}

function renderAt(x: number, y: number, options: Plot.PlotOptions): string {
  const { document } = parseHTML("<html></html>");
  const svg = Plot.plot({ ...options, document })
    .outerHTML
    // Remove Plot's style sheet, which is only needed when the chart is embedded in HTML.
    .replace(/<style>[^]*?<\/style>/, "")
    // Round coordinates so that floating-point differences between machines do not change the file.
    .replaceAll(/ (?:d|cx|cy|[xy][12]|transform)="[^"]*"/g, (attribute) =>
      attribute.replaceAll(/\d+\.\d+/g, (value) => String(Number(Number(value).toFixed(1)))),
    );
  return `<g transform="translate(${x} ${y})">${svg}</g>`;
}

function panelOptions({ title, x, y, series }: Panel): Plot.PlotOptions {
  return {
    ...PANEL,
    x: { type: x.scale ?? "linear", domain: [x.min, x.max] },
    y: { type: y.scale ?? "linear", domain: [y.min, y.max] },
    marks: [
      Plot.gridY(y.ticks),
      Plot.axisX(x.ticks, { ...axisOptions(x), labelOffset: 38 }),
      Plot.axisY(y.ticks, { ...axisOptions(y), labelOffset: 53, tickSize: 0, tickPadding: 7 }),
      Plot.text([title], { frameAnchor: "top", dy: -24, fontWeight: 600 }),
      series.map(({ style, points, color }) => seriesMark(style, points, color)),
    ],
  };
}

function axisOptions({ label, tickFormat = String }: Axis): Plot.AxisOptions {
  // Use `text` rather than Plot's `tickFormat` option, which omits some labels on logarithmic axes.
  return { label, text: tickFormat, labelAnchor: "center", labelArrow: false };
}

function seriesMark(style: Style, points: Series["points"], color?: number): Plot.Markish {
  const options = { className: `${style}-${color ?? "legend"}`, strokeWidth: 1.8 };
  if (style === "dots") return Plot.dot(points, { ...options, r: 3.5, fill: "currentColor" });
  if (style === "rings") return Plot.dot(points, { ...options, r: 4 });
  return Plot.line(points, { ...options, strokeDasharray: style === "dashed" ? "4 5" : "none" });
}

/**
 * Draws the legend as a plot of its own, because Plot's built-in legends are HTML rather than SVG.
 */
function legendOptions({ colors, styles }: Chart, width: number): Plot.PlotOptions {
  const pixels = { type: "identity", axis: null } as const;
  const swatches = colors.map((label, color) => ["line", label, color] as const);
  const marks = [legendRow(12, swatches), legendRow(34, styles)];
  return { width, height: LEGEND_HEIGHT, x: pixels, y: pixels, marks };
}

function legendRow(
  y: number,
  entries: readonly (readonly [Style, string, number?])[],
): Plot.Markish {
  let nextX = PANEL.marginLeft;
  return entries.map(([style, label, color]) => {
    const x = nextX;
    nextX += Math.round(label.length * CHARACTER_WIDTH) + 52;
    const offsets = style === "dots" || style === "rings" ? [13] : [0, 26];
    const points = offsets.map((offset) => [x + offset, y] as const);
    const text = Plot.text([[x + 34, y]], { text: [label], textAnchor: "start" });
    return [seriesMark(style, points, color), text];
  });
}
