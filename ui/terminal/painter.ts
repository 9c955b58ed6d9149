/**
 * Maintains a block of lines at the bottom of the terminal output and redraws only the changed
 * lines. Between updates, the cursor is at the start of the line below the block.
 *
 * @module
 */
import { stripEscapes, textWidth } from "./text.ts";

const ESC = "\u001b[";
/**
 * Starts a synchronized update (DEC mode 2026), which prevents flicker. Terminals that do not
 * support this sequence ignore it.
 */
const BEGIN_UPDATE = `${ESC}?2026h`;
const END_UPDATE = `${ESC}?2026l`;
const ERASE_LINE = `${ESC}K`;
const ERASE_BELOW = `${ESC}J`;

export class Painter {
  readonly #write: (text: string) => void;
  #painted: readonly string[] = [];
  #columns = 0;

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /**
   * Replaces the block with `lines`. Writes nothing if they are unchanged.
   *
   * @param lines Each line must be narrower than `columns`, or the terminal wraps it.
   * @param columns Current terminal width.
   */
  paint(lines: readonly string[], columns: number): void {
    const resized = columns !== this.#columns && this.#painted.length > 0;
    let output = resized ? this.#erase(columns) : "";
    this.#columns = columns;
    const before = this.#painted;
    // Cursor row, relative to the first line of the area being redrawn.
    let row = before.length;
    lines.forEach((line, i) => {
      if (line === before[i]) return;
      output += `${move(row, i)}${line}${ERASE_LINE}\r\n`;
      row = i + 1;
    });
    if (output === "" && lines.length === before.length) return;
    this.#painted = [...lines];
    this.#flush(output + move(row, lines.length) + ERASE_BELOW);
  }

  /** Prints a permanent line above the block. The next `paint` redraws the entire block. */
  printAbove(line: string): void {
    this.#flush(`${this.#erase(this.#columns)}${line}${ERASE_LINE}\r\n`);
  }

  /**
   * Leaves the painted lines on screen permanently. The next `paint` starts at the cursor instead
   * of overwriting them.
   */
  leave(): void {
    this.#painted = [];
  }

  /**
   * Returns the escape sequence that erases the previously painted lines, including any that
   * wrapped when the terminal was resized.
   */
  #erase(columns: number): string {
    const height = this.#painted.reduce((sum, line) => sum + wrappedHeight(line, columns), 0);
    this.#painted = [];
    return move(height, 0) + ERASE_BELOW;
  }

  #flush(output: string): void {
    // Start with a carriage return, because the user may have moved the cursor by typing.
    this.#write(`${BEGIN_UPDATE}\r${output}${END_UPDATE}`);
  }
}

function move(from: number, to: number): string {
  if (from === to) return "";
  return from > to ? `${ESC}${from - to}A` : `${ESC}${to - from}B`;
}

function wrappedHeight(line: string, columns: number): number {
  return Math.max(1, Math.ceil(textWidth(stripEscapes(line)) / Math.max(1, columns)));
}
