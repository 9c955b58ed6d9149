/**
 * Aligned tables for a terminal or a pipe.
 *
 * @module
 */
import { renderLine, span, type TextStyle } from "./line.ts";
import { hasColor, type Output } from "./terminal.ts";
import { columnsOf } from "./wrap.ts";
import { printable } from "./printable.ts";

const GAP = "  ";

export interface Column {
  readonly title: string;
  /** Whether to right-align the column. */
  readonly right?: boolean;
  /** Whether the column may be left out to fit the table in the terminal, or else in 80 columns. */
  readonly isOptional?: boolean;
}

export type Cell = string | { readonly text: string; readonly style: TextStyle };

/** Applies `style` to `text` if `stream` supports color. */
export function styled(style: TextStyle, text: string, stream: Output): string {
  return renderLine([span(text, style)], hasColor(stream, process.env));
}

/** Renders a table with a header row, sizing each column to its content. Cells are escaped. */
export function table(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  stream: Output,
): string[] {
  const titles = columns.map(({ title }): Cell => ({ text: title, style: "dim" }));
  const all = [titles, ...rows];
  const widths = columns.map((_, i) => Math.max(...all.map((row) => textOf(row[i]).length)));
  const shown = new Set(columns.keys());
  const optional = [...shown].filter((i) => columns[i]!.isOptional);
  for (const widest of optional.toSorted((a, b) => widths[b]! - widths[a]!)) {
    const width = shown.values().reduce((sum, i) => sum + GAP.length + widths[i]!, -GAP.length);
    if (width > columnsOf(stream)) shown.delete(widest);
  }
  return all.map((row) =>
    [...shown]
      .map((i) => field(row[i], widths[i]!, columns[i]!, stream))
      .join(GAP)
      .trimEnd(),
  );
}

/** Pads a cell based on its unstyled text, because escape sequences have no width. */
function field(
  cell: Cell | undefined,
  width: number,
  { right = false }: Column,
  stream: Output,
): string {
  const text = textOf(cell);
  const content = typeof cell === "object" ? styled(cell.style, text, stream) : text;
  const padding = " ".repeat(width - text.length);
  return right ? padding + content : content + padding;
}

function textOf(cell: Cell | undefined): string {
  return printable(typeof cell === "object" ? cell.text : (cell ?? ""));
}
