/**
 * Renders terminal frames as an animated SVG. Uses CSS animation because README viewers block
 * scripts.
 *
 * @module
 */
import type { Cell } from "../screen.ts";
import { drawRow } from "./terminal_row.ts";
import { CELL_HEIGHT, CELL_WIDTH, FONT_SIZE, THEME } from "./terminal_theme.ts";
import { escapeXml } from "../../ui/web/html.ts";

export interface TerminalFrame {
  readonly rows: readonly (readonly Cell[])[];
  readonly durationMs: number;
}

export interface TerminalSvgOptions {
  readonly title: string;
  readonly columns: number;
  readonly rows: number;
}

const BAR_HEIGHT = 34;
const PADDING = 14;
const FONTS =
  "ui-monospace,SFMono-Regular,'SF Mono',Menlo,Consolas,'DejaVu Sans Mono','Liberation Mono',monospace";

/** A row that is unchanged from frame `first` to frame `end` (exclusive). */
interface RowSpan {
  readonly first: number;
  readonly end: number;
  readonly drawn: string;
}

/**
 * Renders `frames` as a looping animation. SVG viewers that do not support animation show the last
 * frame.
 */
export function terminalSvg(frames: readonly TerminalFrame[], options: TerminalSvgOptions): string {
  const { title, columns, rows } = options;
  const width = Math.ceil(columns * CELL_WIDTH + 2 * PADDING);
  const height = BAR_HEIGHT + rows * CELL_HEIGHT + 2 * PADDING;
  const spans = Array.from({ length: rows }, (_, row) => rowSpans(frames, row)).flat();
  const groups = Map.groupBy(spans, ({ first, end }) => `${first}-${end}`);
  const rules: string[] = [];
  const body: string[] = [];
  for (const [name, members] of groups) {
    const { first, end } = members[0]!;
    const isStatic = first === 0 && end === frames.length;
    if (!isStatic) rules.push(animationCss(name, frames, first, end));
    const classes = isStatic ? "" : ` class="s k${name}"`;
    body.push(`<g${classes}>${members.map(({ drawn }) => drawn).join("")}</g>`);
  }
  const still = "@media(prefers-reduced-motion:reduce){.s{animation:none!important}}";
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" font-family="${FONTS}" font-size="${FONT_SIZE}" role="img" aria-label="${escapeXml(title)}">
<style>
${rules.join("\n")}
${still}
</style>
<rect x=".5" y=".5" width="${width - 1}" height="${height - 1}" rx="9" fill="${THEME.background}" stroke="${THEME.border}"/>
<path d="M.5 ${BAR_HEIGHT}V9.5a9 9 0 0 1 9-9H${width - 9.5}a9 9 0 0 1 9 9V${BAR_HEIGHT}z" fill="${THEME.bar}" stroke="${THEME.border}"/>
<circle cx="20" cy="17" r="6" fill="#ff5f57"/><circle cx="40" cy="17" r="6" fill="#febc2e"/><circle cx="60" cy="17" r="6" fill="#28c840"/>
<text x="${width / 2}" y="22" text-anchor="middle" fill="${THEME.dim}" font-size="13">${escapeXml(title)}</text>
<g transform="translate(${PADDING} ${BAR_HEIGHT + PADDING})" fill="${THEME.text}">
${body.join("\n")}
</g>
</svg>
`;
}

/**
 * Groups consecutive frames in which the given row is unchanged. The SVG then needs only one copy
 * of the row per group.
 */
function rowSpans(frames: readonly TerminalFrame[], row: number): RowSpan[] {
  const spans: RowSpan[] = [];
  frames.forEach(({ rows }, i) => {
    const drawn = drawRow(rows[row] ?? [], row);
    const last = spans.at(-1);
    if (last?.drawn === drawn) spans[spans.length - 1] = { ...last, end: i + 1 };
    else spans.push({ first: i, end: i + 1, drawn });
  });
  return spans.filter(({ drawn }) => drawn !== "");
}

/** Returns the CSS that makes a group visible from frame `first` to frame `end` (exclusive). */
function animationCss(
  name: string,
  frames: readonly TerminalFrame[],
  first: number,
  end: number,
): string {
  const totalMs = totalDurationMs(frames);
  const percent = (count: number): string =>
    ((totalDurationMs(frames.slice(0, count)) / totalMs) * 100).toFixed(2);
  const last = end === frames.length;
  const keyframes = [
    ...(first > 0 ? ["0%{visibility:hidden}"] : []),
    `${percent(first)}%{visibility:visible}`,
    last ? "100%{visibility:visible}" : `${percent(end)}%,100%{visibility:hidden}`,
  ];
  const still = last ? "" : "visibility:hidden;";
  const seconds = (totalMs / 1000).toFixed(1);
  return `.k${name}{${still}animation:a${name} ${seconds}s step-end infinite}@keyframes a${name}{${keyframes.join("")}}`;
}

function totalDurationMs(frames: readonly TerminalFrame[]): number {
  return frames.reduce((total, { durationMs }) => total + durationMs, 0);
}
