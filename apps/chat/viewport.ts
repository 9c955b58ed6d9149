/**
 * Scroll position of the terminal transcript. It follows the latest row until the user scrolls up,
 * and then stays on the same event while others arrive before or after it.
 *
 * @module
 */
import type { TerminalLine } from "../../ui/terminal/line.ts";
import type { ChatEvent } from "./core/event.ts";
import type { Row } from "./core/view.ts";

/** A line within a row. Long messages wrap, so one row can be taller than the screen. */
interface Position {
  readonly row: number;
  readonly line: number;
}

export class Viewport {
  /** First visible line, or `undefined` if the view scrolls automatically to new messages. */
  #anchor: (Position & { readonly event: ChatEvent | undefined }) | undefined;
  /** Pages to scroll at the next layout, when the page height is known. */
  #pendingPages = 0;

  /** Whether the viewport is away from the latest row, in which case `layout` needs all rows. */
  get isScrolled(): boolean {
    return this.#anchor !== undefined || this.#pendingPages < 0;
  }

  /** Scrolls down by `pages`, or up if it is negative. */
  scroll(pages: number): void {
    this.#pendingPages += pages;
  }

  scrollToEnd(): void {
    this.#anchor = undefined;
    this.#pendingPages = 0;
  }

  /** Applies pending scrolling and returns at most `height` visible lines. */
  layout(
    rows: readonly Row[],
    height: number,
    render: (row: Row) => TerminalLine[],
  ): TerminalLine[] {
    const move = (from: Position, lines: number): Position =>
      moveBy(from, lines, rows.length, (row) => render(rows[row]!).length);
    const lastPage = move({ row: rows.length, line: 0 }, -height);
    // Consecutive pages overlap by one line for context.
    const distance = this.#pendingPages * Math.max(1, height - 1);
    const target = move(this.#findAnchor(rows) ?? lastPage, distance);
    const isAtEnd = (target.row - lastPage.row || target.line - lastPage.line) >= 0;
    this.#pendingPages = 0;
    this.#anchor = isAtEnd ? undefined : { ...target, event: eventOf(rows[target.row]!) };
    const { row, line } = this.#anchor ?? lastPage;
    return rows
      .slice(row, row + height)
      .flatMap(render)
      .slice(line, line + height);
  }

  #findAnchor(rows: readonly Row[]): Position | undefined {
    if (this.#anchor === undefined) return undefined;
    const { event, row, line } = this.#anchor;
    const found = event === undefined ? -1 : rows.findLastIndex((each) => eventOf(each) === event);
    return { row: found === -1 ? Math.min(row, rows.length) : found, line };
  }
}

function moveBy(
  from: Position,
  lines: number,
  rowCount: number,
  heightOf: (row: number) => number,
): Position {
  let { row } = from;
  let line = from.line + lines;
  while (line < 0 && row > 0) line += heightOf(--row);
  while (row < rowCount && line >= heightOf(row)) line -= heightOf(row++);
  return { row, line: Math.max(0, line) };
}

function eventOf(row: Row): ChatEvent | undefined {
  return row.kind === "event" ? row.event : undefined;
}
