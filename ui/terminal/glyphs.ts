/**
 * Character sets for the terminal view: Unicode blocks, with an ASCII fallback.
 *
 * @module
 */

export interface Glyphs {
  /** Characters for the last cell of a bar, from nearly empty to full. */
  readonly cells: readonly string[];
  readonly rest: string;
  /** Sparkline characters, from lowest to highest. */
  readonly heights: readonly string[];
  readonly ellipsis: string;
  readonly separator: string;
  readonly good: string;
  readonly bad: string;
  readonly crown: string;
}

export const UNICODE: Glyphs = {
  cells: Array.from("▏▎▍▌▋▊▉█"),
  rest: "░",
  heights: Array.from("▁▂▃▄▅▆▇█"),
  ellipsis: "…",
  separator: " · ",
  good: "✓",
  bad: "✗",
  crown: "♛",
};

export const ASCII: Glyphs = {
  cells: ["#"],
  rest: "-",
  heights: Array.from("_.-=+*#"),
  ellipsis: "~",
  separator: ", ",
  good: "+",
  bad: "!",
  crown: "*",
};

/**
 * Renders the filled and empty parts of a progress bar. The bar is full only when `fraction` is 1.
 */
export function bar(
  fraction: number,
  columns: number,
  { cells, rest }: Glyphs,
): { filled: string; left: string } {
  const full = cells.at(-1)!;
  // Add a tiny amount before rounding down, so that floating-point error cannot make the bar one
  // step too short.
  const steps = Math.floor(clamp(fraction) * columns * cells.length + 1e-9);
  const fullCells = Math.floor(steps / cells.length);
  const partial = steps % cells.length;
  const filled = full.repeat(fullCells) + (partial > 0 ? cells[partial - 1]! : "");
  return { filled, left: rest.repeat(columns - fullCells - (partial > 0 ? 1 : 0)) };
}

/** Renders a series of fractions, oldest first, downsampled to at most `columns` characters. */
export function sparkline(
  fractions: readonly number[],
  columns: number,
  { heights }: Glyphs,
): string {
  const width = Math.min(columns, fractions.length);
  return Array.from({ length: width }, (_, i) => {
    const newest = Math.ceil(((i + 1) * fractions.length) / width) - 1;
    const level = Math.floor(clamp(fractions[newest]!) * (heights.length - 1) + 1e-9);
    return heights[level]!;
  }).join("");
}

function clamp(fraction: number): number {
  return Math.min(1, Math.max(0, fraction));
}
