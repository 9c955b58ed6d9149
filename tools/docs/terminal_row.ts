/**
 * Renders one terminal row as SVG. Block characters are drawn as shapes and text is stretched to
 * fit its columns, so that the layout is the same in any font.
 *
 * @module
 */
import type { Cell } from "../screen.ts";
import { attributesOf, CELL_HEIGHT, CELL_WIDTH, THEME } from "./terminal_theme.ts";
import { escapeXml } from "../../ui/web/html.ts";

const WIDTHS = Array.from("▏▎▍▌▋▊▉█");
const HEIGHTS = Array.from("▁▂▃▄▅▆▇█");
const TRACK = "░";

const BAR_HEIGHT = 11;
const BASELINE = 14;

/** Adjacent cells of the same kind and style. */
interface CellSpan {
  readonly kind: "text" | "blocks";
  readonly column: number;
  readonly style: string;
  text: string;
}

/** Renders `cells` at row index `row`. Returns an empty string for a blank row. */
export function drawRow(cells: readonly Cell[], row: number): string {
  const top = row * CELL_HEIGHT;
  const runs = groupCells(cells);
  return runs
    .map((run) => (run.kind === "text" ? drawText(run, top) : drawBlocks(run, top)))
    .join("");
}

function groupCells(cells: readonly Cell[]): CellSpan[] {
  const runs: CellSpan[] = [];
  cells.forEach(({ character, style }, column) => {
    const block = character === TRACK || WIDTHS.includes(character) || HEIGHTS.includes(character);
    const kind = block ? "blocks" : "text";
    const last = runs.at(-1);
    // Group the filled and empty cells of a progress bar into one span, even though their styles
    // differ.
    const extendsSpan = last?.kind === kind && (block || last.style === style);
    if (extendsSpan) last.text += character;
    else runs.push({ kind, column, style, text: character });
  });
  return runs;
}

function drawText({ column, style, text }: CellSpan, top: number): string {
  const attributes = attributesOf(style);
  return Array.from(text.matchAll(/\S+(?: \S+)*/g), (match) => {
    const x = formatNumber((column + match.index) * CELL_WIDTH);
    const length = formatNumber(match[0].length * CELL_WIDTH);
    return `<text x="${x}" y="${top + BASELINE}" textLength="${length}" lengthAdjust="spacingAndGlyphs"${attributes}>${escapeXml(match[0])}</text>`;
  }).join("");
}

function drawBlocks(run: CellSpan, top: number): string {
  const sparkline = Array.from(run.text).some((character) => {
    return character !== "█" && HEIGHTS.includes(character);
  });
  return sparkline ? drawSparkline(run, top) : drawBar(run, top);
}

function drawSparkline({ column, style, text }: CellSpan, top: number): string {
  const width = formatNumber(CELL_WIDTH - 1.4);
  const bars = Array.from(text, (character, i) => {
    const height = (1 + HEIGHTS.indexOf(character)) * 1.75;
    const x = formatNumber((column + i) * CELL_WIDTH);
    return `M${x} ${formatNumber(top + BASELINE + 1 - height)}h${width}v${height}h-${width}z`;
  });
  return `<path d="${bars.join("")}"${attributesOf(style)}/>`;
}

function drawBar({ column, style, text }: CellSpan, top: number): string {
  const cells = Array.from(text);
  const filled = cells.reduce((sum, character) => sum + (WIDTHS.indexOf(character) + 1) / 8, 0);
  const geometry = `x="${formatNumber(column * CELL_WIDTH)}" y="${top + 4}" height="${BAR_HEIGHT}" rx="2"`;
  const track = `<rect ${geometry} width="${formatNumber(cells.length * CELL_WIDTH)}" fill="${THEME.track}"/>`;
  if (filled === 0) return track;
  return `${track}<rect ${geometry} width="${formatNumber(filled * CELL_WIDTH)}"${attributesOf(style)}/>`;
}

function formatNumber(value: number): string {
  return String(Math.round(value * 10) / 10);
}
