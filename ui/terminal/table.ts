/**
 * Aligned tables for a terminal or a pipe.
 *
 * @module
 */
import { styleText } from "node:util";

export type TableStyle = Extract<Parameters<typeof styleText>[0], string>;

export interface Column {
  readonly title: string;
  /** Whether to right-align the column. */
  readonly right?: boolean;
}

export type Cell = string | { readonly text: string; readonly style: TableStyle };

/** Applies `style` to `text` if `stream` supports color. */
export function styled(style: TableStyle, text: string, stream: NodeJS.WritableStream): string {
  return styleText(style, text, { stream, validateStream: true });
}

/** Renders a table with a header row, sizing each column to its content. */
export function table(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  stream: NodeJS.WritableStream,
): string[] {
  const titles = columns.map(({ title }): Cell => ({ text: title, style: "dim" }));
  const all = [titles, ...rows];
  const widths = columns.map((_, i) => Math.max(...all.map((row) => textOf(row[i]).length)));
  return all.map((row) =>
    columns
      .map((column, i) => field(row[i], widths[i]!, column, stream))
      .join("  ")
      .trimEnd(),
  );
}

/** Pads a cell based on its unstyled text, because escape sequences have no width. */
function field(
  cell: Cell | undefined,
  width: number,
  { right = false }: Column,
  stream: NodeJS.WritableStream,
): string {
  const text = textOf(cell);
  const content = typeof cell === "object" ? styled(cell.style, text, stream) : text;
  const padding = " ".repeat(width - text.length);
  return right ? padding + content : content + padding;
}

function textOf(cell: Cell | undefined): string {
  return typeof cell === "object" ? cell.text : (cell ?? "");
}
