/**
 * Headless xterm.js terminal for inspecting rendered output in tests and recordings.
 *
 * @module
 */
import xterm, { type IBufferCell, type IBufferLine, type Terminal } from "@xterm/headless";

/** One character cell. */
export interface Cell {
  readonly character: string;
  /** Active SGR parameters, such as `36` or `1;32`. Empty for unstyled text. */
  readonly style: string;
}

/**
 * Private xterm.js API for synchronous writes. The public `write` method is asynchronous, but
 * callers need to inspect the screen immediately.
 */
interface TerminalInternals {
  readonly _core: { writeSync(data: string): void };
}

const CURSOR_MODE = 25;
const SYNCHRONIZED_OUTPUT_MODE = 2026;

/** Matches control characters and sequences outside the portable subset that hearsay uses. */
const UNEXPECTED_CONTROL =
  // eslint-disable-next-line no-control-regex
  /(?![\r\n]|\u001b\[(?:[\d;]*[ABHm]|[JK]|\?(?:25|1049|2026)[hl]))\p{Cc}(?:\[[?\d;]*[A-Za-z])?/gu;

export class Screen {
  cursorVisible = true;
  /** Number of completed lines that wrapped because they were wider than the screen. */
  wraps = 0;
  /** Called at the end of each synchronized terminal update (one complete frame). */
  onUpdate: () => void = () => {};
  readonly #terminal: Terminal;
  #output = "";

  constructor(columns: number, rows: number) {
    // Log level "error" silences the deprecation warning of `writeSync`.
    const terminal = new xterm.Terminal({
      cols: columns,
      rows,
      allowProposedApi: true,
      logLevel: "error",
    });
    this.#terminal = terminal;
    for (const final of ["h", "l"]) {
      terminal.parser.registerCsiHandler({ prefix: "?", final }, ([mode]) => {
        if (mode === CURSOR_MODE) this.cursorVisible = final === "h";
        if (mode === SYNCHRONIZED_OUTPUT_MODE && final === "l") this.onUpdate();
        return false;
      });
    }
    terminal.onLineFeed(() => {
      if (this.#line(this.cursor.row - 1)?.isWrapped) this.wraps += 1;
    });
  }

  get cursor(): { row: number; column: number } {
    const { cursorX, cursorY } = this.#terminal.buffer.active;
    return { row: cursorY, column: cursorX };
  }

  /** Snapshot of the visible cells, by row. */
  get cells(): Cell[][] {
    return this.#rows(0, this.#terminal.rows).map((line) =>
      Array.from({ length: line.length }, (_, column) => toCell(line.getCell(column)!)),
    );
  }

  /** Text of the visible rows, without trailing spaces. */
  get lines(): string[] {
    return this.#rows(0, this.#terminal.rows).map(toText);
  }

  /** Text of the rows in the scrollback buffer. */
  get scrolledOff(): string[] {
    return this.#rows(-this.#terminal.buffer.active.baseY, 0).map(toText);
  }

  /** Unexpected control sequences in the output so far. */
  get unknown(): string[] {
    return this.#output.match(UNEXPECTED_CONTROL) ?? [];
  }

  write(output: string): void {
    this.#output += output;
    (this.#terminal as unknown as TerminalInternals)._core.writeSync(output);
  }

  /** Erases the screen and moves the cursor to the top left corner. */
  clear(): void {
    this.write("\u001b[H\u001b[J");
  }

  /**
   * Returns the line at the given row, where row 0 is the top of the screen. Negative rows are in
   * the scrollback buffer.
   */
  #line(row: number): IBufferLine | undefined {
    const buffer = this.#terminal.buffer.active;
    return buffer.getLine(buffer.baseY + row);
  }

  #rows(from: number, to: number): IBufferLine[] {
    return Array.from({ length: to - from }, (_, i) => this.#line(from + i)!);
  }
}

function toText(line: IBufferLine): string {
  return line.translateToString().trimEnd();
}

function toCell(cell: IBufferCell): Cell {
  const codes: number[] = [];
  if (cell.isBold()) codes.push(1);
  if (cell.isDim()) codes.push(2);
  const color = cell.getFgColor();
  if (cell.isFgPalette()) codes.push(color < 8 ? 30 + color : 90 + color - 8);
  return { character: cell.getChars() || " ", style: codes.join(";") };
}
