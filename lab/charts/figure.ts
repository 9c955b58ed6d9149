/**
 * Draws a figure with Observable Plot as one SVG element: a title, a legend and a grid of panels that
 * share their axes. Plot's own titles and legends are HTML, which a saved file would lose.
 *
 * @module
 */
import * as Plot from "@observablehq/plot";
import { printable } from "../../ui/terminal/printable.ts";
import { escapeXml } from "../../ui/web/html.ts";
import { axisFraction, type FigureAxis } from "../../ui/web/axis.ts";
import { FIGURE_STYLE, LIGHT_PALETTE } from "./theme.ts";

const LINES = {
  line: { strokeWidth: 1.8 },
  dotted: { strokeWidth: 2.2, strokeDasharray: "0.1 4.5" },
  // The line between means is faint, so that a theory that matches them remains visible.
  connector: { strokeWidth: 1.8, strokeOpacity: 0.5 },
  theory: { strokeWidth: 1.8, strokeDasharray: "5 6" },
  "partial-line": { strokeWidth: 1.4, strokeDasharray: "5 4" },
  "partial-dotted": { strokeWidth: 1.8, strokeDasharray: "7 4 0.1 4 0.1 4" },
  interval: { strokeWidth: 1.5 },
  "run-line": { strokeWidth: 0.8, strokeOpacity: 0.3 },
} as const;

const SYMBOLS = {
  simulated: "circle",
  real: "square",
  overloaded: "triangle",
  congested: "diamond",
  marked: "times",
} as const;

/** Colors of medium lightness, which are visible on both backgrounds. */
const RAMP = Plot.scale({
  color: {
    type: "linear",
    domain: [0, 1],
    range: ["#a35ce6", "#2f81f7", "#12a37f", "#b08c00", "#e5484d"],
  },
});

export type FigurePoint = readonly [x: number, y: number];

export interface FigureMark {
  /** A `missing` mark is a label above the plot area, at the x of its point if it has one. */
  readonly kind: keyof typeof LINES | keyof typeof SYMBOLS | "run-dots" | "missing";
  readonly points: readonly FigurePoint[];
  /** Index into {@linkcode Figure.colors}. Without one, the mark has the color of the text. */
  readonly color?: number;
  /** Horizontal offset that keeps series from hiding each other, from -0.5 to 0.5. */
  readonly dodge?: number;
  /** Width over which the points are spread so that equal values stay visible, in the unit of `dodge`. */
  readonly jitter?: number;
  /** Draws a symbol hollow, and its label even if there is no room. */
  readonly isPartial?: boolean;
  readonly label?: string;
  readonly tooltip?: string;
  /** The explanation of this kind of mark in the legend. */
  readonly legend?: string;
}

export interface Figure {
  readonly title: string;
  readonly subtitle: string;
  readonly x: FigureAxis;
  readonly y: FigureAxis;
  /** The legend's label for each color. */
  readonly colors: readonly string[];
  readonly panels: readonly { readonly title: string; readonly marks: readonly FigureMark[] }[];
  /** Number of consecutive panels that belong together. Rows keep these groups aligned. */
  readonly panelsPerGroup: number;
  /** Sentences below the panels. */
  readonly notes: readonly string[];
}

// Lengths are in pixels. The width of text is estimated, because Node cannot measure it.
const CHARACTER_WIDTH = 6.8;
const LINE_HEIGHT = 16;
const PADDING = 8;
const MARGIN_LEFT = 68;
const AXIS_TITLE_WIDTH = 34;
const INSET = 18;
const PANEL_WIDTH_MIN = 280;
const FILE_WIDTH = 900;

/** The fractional parts of its multiples fill an interval evenly, however many there are. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/** Returns a figure as an SVG file that follows the reader's color scheme. */
export function figureFile(figure: Figure, document: Document, width: number = FILE_WIDTH): string {
  return `${figureSvg(figure, document, width).replace(">", `><style>${FIGURE_STYLE}</style>`)}\n`;
}

/**
 * Returns the markup of a figure for a page that includes {@linkcode FIGURE_STYLE}.
 *
 * @param plotHeightMax Limits each panel's plot area, which otherwise grows with its width.
 */
export function figureSvg(
  figure: Figure,
  document: Document,
  width: number,
  plotHeightMax = Infinity,
): string {
  const parts: string[] = [];
  let height = PADDING;
  const addRow = (...plots: Plot.PlotOptions[]): void => {
    for (const [i, plot] of plots.entries()) {
      const svg = serialize(Plot.plot({ ...plot, document }));
      parts.push(`<g transform="translate(${i * plot.width!} ${height})">${svg}</g>`);
    }
    height += plots[0]!.height!;
  };
  addRow(
    paragraph(wrap(figure.title, 0.8 * width), width, { className: "heading", fontWeight: 600 }),
  );
  addRow(paragraph(wrap(figure.subtitle, width), width));
  const explained = figure.panels.flatMap(({ marks }) => marks).filter(({ legend }) => legend);
  const kinds = new Map(explained.map(({ legend, kind }) => [legend!, { kind }]));
  addRow(
    legendPlot(
      figure,
      figure.colors.map((text, color) => [text, { kind: "line", color }]),
      width,
    ),
  );
  addRow(legendPlot(figure, [...kinds], width));

  const count = figure.panels.length;
  const fitting = Math.max(1, Math.min(count, Math.floor(width / PANEL_WIDTH_MIN)));
  const columns = fitting === 3 && [2, 4].includes(figure.panelsPerGroup) ? 2 : fitting;
  const panelWidth = Math.floor(width / columns);
  for (let i = 0; i < count; i += columns) {
    const row = figure.panels.slice(i, i + columns);
    const headers = row.map((panel) => headerLines(panel, panelWidth));
    const top = (Math.max(...headers.map((lines) => lines.length)) + 1.5) * LINE_HEIGHT;
    const bottom = top + Math.min(plotHeightMax, Math.round(180 + panelWidth / 5));
    addRow(
      ...row.map(({ marks }, j) => panelPlot(figure, marks, headers[j]!, top, bottom, panelWidth)),
    );
  }
  addRow(paragraph(wrap(figure.notes.join(" "), width), width));
  const size = `width="${width}" height="${height}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" class="figure" viewBox="0 0 ${width} ${height}" ${size} role="img" aria-label="${escapeText(figure.title)}">
<rect class="background" ${size}/>\n${parts.join("\n")}\n</svg>`;
}

/** Checks whether a mark shows individual runs instead of a statistic. */
export function isSingleRuns({ kind }: FigureMark): boolean {
  return kind === "run-dots" || kind === "run-line";
}

function paragraph(lines: string[], width: number, options?: Plot.TextOptions): Plot.PlotOptions {
  const text = Plot.text([lines.join("\n")], {
    frameAnchor: "top-left",
    dx: PADDING,
    dy: 3,
    lineHeight: 1.25,
    ...options,
  });
  return { width, height: lines.length * (LINE_HEIGHT + 2) + PADDING, marks: [text] };
}

function legendPlot(
  figure: Figure,
  entries: readonly (readonly [string, Omit<FigureMark, "points">])[],
  width: number,
): Plot.PlotOptions {
  let right = width;
  let height = 0;
  let y = 0;
  const marks = entries.map(([text, mark]) => {
    const lines = wrap(text, width - 30);
    const entryWidth = text.length * CHARACTER_WIDTH + 44;
    if (right + entryWidth > width) {
      right = PADDING;
      y = height + PADDING;
      height += lines.length * LINE_HEIGHT + 4;
    }
    const x = right;
    right += entryWidth;
    const points: FigurePoint[] =
      mark.kind === "interval"
        ? [
            [x + 12, y - 6],
            [x + 12, y + 6],
          ]
        : [[x + 12, y]];
    const labels = lines.map((_, i) => [x + 30, y + i * LINE_HEIGHT]);
    return [draw(figure, mark, points), Plot.text(labels, { text: lines, textAnchor: "start" })];
  });
  return { ...IN_PIXELS, width, height, marks };
}

const IN_PIXELS = {
  x: { type: "identity", axis: null },
  y: { type: "identity", axis: null },
} as const;

/** Returns the lines above a plot area: the title, and the missing values of each series. */
function headerLines({ title, marks }: Figure["panels"][number], width: number): FigureMark[][] {
  const missing = marks.filter(({ kind }) => kind === "missing");
  const series = Map.groupBy(missing, ({ color, dodge }) => `${color} ${dodge}`).values();
  const heading: FigureMark[] = [{ kind: "missing", points: [], label: title }];
  return [heading, ...series].flatMap((line) => {
    if (line[0]!.points.length > 0) return [line];
    const text = line.map(({ label }) => label).join("; ");
    return wrap(text, width - MARGIN_LEFT).map((label) => [{ ...line[0]!, label }]);
  });
}

function panelPlot(
  figure: Figure,
  marks: readonly FigureMark[],
  header: FigureMark[][],
  top: number,
  bottom: number,
  width: number,
): Plot.PlotOptions {
  const { x, y } = figure;
  const yTickLength = Math.max(...y.ticks.map(([, text]) => text.length));
  const left = Math.max(MARGIN_LEFT, Math.round(AXIS_TITLE_WIDTH + yTickLength * CHARACTER_WIDTH));
  const right = width - PADDING;
  const toX = scaleOf(x, left + INSET, right - INSET);
  const toY = scaleOf(y, bottom - PADDING, top);
  const isCategorical = x.type === "categorical";
  const step = (right - left - 2 * INSET) / x.ticks.length;
  const tickWidth = Math.max(...x.ticks.map(([, text]) => text.length)) * CHARACTER_WIDTH;
  const isRotated = isCategorical && tickWidth > step;
  const marginBottom = 54 + (isRotated ? Math.round(tickWidth) : 0);
  const dodgeWidth = isCategorical ? Math.min(0.6 * step, 120) : Math.min(0.35 * step, 1.5 * INSET);
  const place = ({ points, dodge = 0, jitter = 0 }: FigureMark): FigurePoint[] =>
    points.map((point, i) => {
      const offset = dodge + jitter * (((0.5 + i * GOLDEN_RATIO) % 1) - 0.5);
      return [toX(point[0]) + offset * dodgeWidth, toY(point[1])];
    });
  const xTicks = spacedTicks(x, toX, isCategorical ? 0 : tickWidth + 4);
  const yTicks = spacedTicks(y, toY, LINE_HEIGHT);
  // Single runs come first and symbols last, so that nothing covers a mean.
  const symbols = marks.filter(({ kind }) => kind in SYMBOLS);
  const lines = marks.filter((mark) => mark.kind in LINES && !isSingleRuns(mark));
  const drawn = [...marks.filter(isSingleRuns), ...lines, ...symbols];
  const placeLabel = labelPlacer(symbols.flatMap(place), top - LINE_HEIGHT, width, bottom, left);
  const label = (mark: FigureMark, point: FigurePoint | undefined): Plot.Markish =>
    point &&
    Plot.text(
      [[Math.min(point[0], right - (mark.label!.length * CHARACTER_WIDTH) / 2), point[1]]],
      {
        ...markOptions(mark, "label"),
        text: [mark.label],
        fill: colorOf(figure, mark),
        fontWeight: mark.kind === "missing" || mark.isPartial ? 600 : 400,
      },
    );
  const center = (left + right) / 2;
  return {
    ...IN_PIXELS,
    width,
    height: bottom + marginBottom,
    marginTop: top,
    marginRight: PADDING,
    marginBottom,
    marginLeft: left,
    marks: [
      Plot.gridY([...yTicks.keys()]),
      Plot.axisX([...xTicks.keys()], {
        text: [...xTicks.values()],
        tickRotate: isRotated ? -90 : 0,
        className: "x-axis",
      }),
      Plot.axisY([...yTicks.keys()], {
        text: [...yTicks.values()],
        tickSize: 0,
        className: "y-axis",
      }),
      Plot.text([[center, bottom + marginBottom - 20]], { text: [axisTitle(x)] }),
      Plot.text([[12, (top + bottom) / 2]], { text: [axisTitle(y)], rotate: -90 }),
      drawn.map((mark) => draw(figure, mark, place(mark))),
      symbols
        .filter((mark) => mark.label)
        .sort((a, b) => Number(b.isPartial) - Number(a.isPartial))
        .map((mark) => label(mark, placeLabel(mark, place(mark)[0]!))),
      header.map((line, i) =>
        line.map((mark) => label(mark, [place(mark)[0]?.[0] ?? center, (i + 0.8) * LINE_HEIGHT])),
      ),
    ],
  };
}

function axisTitle({ label, type }: FigureAxis): string {
  return type === "log" ? `${label}, log scale` : label;
}

function scaleOf(axis: FigureAxis, start: number, end: number): (value: number) => number {
  return (value) => start + axisFraction(axis, value) * (end - start);
}

/** Returns the text of each tick by its position, without those that would overlap the previous one. */
function spacedTicks(
  { ticks }: FigureAxis,
  scale: (value: number) => number,
  gap: number,
): Map<number, string> {
  const spaced = new Map<number, string>();
  let previous = Infinity;
  for (const [value, text] of ticks) {
    if (Math.abs(scale(value) - previous) < gap) continue;
    previous = scale(value);
    spaced.set(previous, text);
  }
  return spaced;
}

/** Returns a function that finds a place near a point where a label covers no symbol or earlier label. */
function labelPlacer(
  symbols: FigurePoint[],
  top: number,
  right: number,
  bottom: number,
  left: number,
): (mark: FigureMark, point: FigurePoint) => FigurePoint | undefined {
  // Labels go below a rising curve and above a falling one, where the curve does not cross them.
  const byX = symbols.toSorted(([a], [b]) => a - b);
  const offset = byX.length > 0 && byX[0]![1] < byX.at(-1)![1] ? -12 : 12;
  const taken = symbols.map(([x, y]) => ({ x, y, halfWidth: 4 }));
  return ({ label, isPartial }, point) => {
    const halfWidth = (label!.length * CHARACTER_WIDTH) / 2;
    const candidates = [offset, -offset, 0, ...(isPartial ? [25, -25] : [])]
      .flatMap((dy) =>
        [1, -1].map((side) => ({
          x: point[0] + side * (halfWidth + 5),
          y: point[1] + dy,
          halfWidth,
        })),
      )
      .filter(({ x, y }) => x - halfWidth > left && x + halfWidth < right && y > top && y < bottom);
    const free = candidates.find(({ x, y }) =>
      taken.every(
        (box) => Math.abs(box.x - x) > box.halfWidth + halfWidth || Math.abs(box.y - y) > 11.5,
      ),
    );
    if (free === undefined) return isPartial ? [point[0], point[1] - 12] : undefined;
    taken.push(free);
    return [free.x, free.y];
  };
}

function draw(
  figure: Figure,
  mark: Omit<FigureMark, "points">,
  points: FigurePoint[],
): Plot.Markish {
  const { kind, isPartial } = mark;
  const stroke = colorOf(figure, mark);
  const options = { ...markOptions(mark, isPartial ? `${kind} partial` : kind), stroke };
  if (kind === "run-dots")
    return Plot.dot(points, {
      ...markOptions(mark, kind),
      r: 1.8,
      fill: stroke,
      fillOpacity: 0.35,
    });
  if (kind in SYMBOLS)
    return Plot.dot(points, {
      ...options,
      symbol: SYMBOLS[kind as keyof typeof SYMBOLS],
      r: 3.5,
      fill: stroke,
    });
  // A line through a single point would be invisible, so it becomes a short horizontal one.
  const line =
    points.length === 1 ? [-12, 12].map((dx) => [points[0]![0] + dx, points[0]![1]]) : points;
  return Plot.line(line, { ...options, ...LINES[kind as keyof typeof LINES] });
}

function markOptions(
  { color, tooltip }: Omit<FigureMark, "points">,
  name: string,
): Plot.MarkOptions {
  return {
    ...(tooltip !== undefined && { title: () => tooltip }),
    // Plot's `className` option accepts only one class.
    render(index, scales, values, dimensions, context, next) {
      const group = next!(index, scales, values, dimensions, context);
      group?.setAttribute("class", color === undefined ? name : `${name} color-${color}`);
      return group;
    },
  };
}

/** Leaves the color to the style sheet, or spreads it from violet to red if the palette is too small. */
function colorOf({ colors }: Figure, { color }: Pick<FigureMark, "color">): string {
  if (color === undefined || colors.length <= LIGHT_PALETTE.length) return "currentColor";
  return String(RAMP.apply(color / (colors.length - 1)));
}

/** Breaks text into lines at spaces, or inside a word that is longer than a line. */
function wrap(text: string, width: number): string[] {
  const length = Math.max(1, Math.floor((width - 2 * PADDING) / CHARACTER_WIDTH));
  return text.match(new RegExp(`\\S.{0,${length - 1}}(?=\\s|$)|\\S{${length}}`, "gu")) ?? [];
}

/**
 * Serializes Plot's output. Unlike `outerHTML`, this gives valid XML, and the same text in a browser and
 * in Node. It omits Plot's style sheet, which the page's Content Security Policy forbids, and its
 * ARIA labels, which are not allowed on groups.
 */
function serialize(node: Node): string {
  if (node.nodeType === node.TEXT_NODE) return escapeText(node.textContent!);
  const { localName, attributes, childNodes } = node as Element;
  if (localName === "style") return "";
  const pairs = [...attributes]
    .filter(({ name }) => !name.startsWith("aria-"))
    .map(({ name, value }) =>
      ` ${name}="${escapeXml(value)}"`.replaceAll(/\d+\.\d{3,}/g, (digits) =>
        Number(digits).toFixed(1),
      ),
    );
  return `<${localName}${pairs.sort().join("")}>${Array.from(childNodes, serialize).join("")}</${localName}>`;
}

function escapeText(text: string): string {
  return escapeXml(printable(text));
}
