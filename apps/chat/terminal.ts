/**
 * Full-screen terminal UI that repaints on change and keeps the input line at the bottom.
 *
 * @module
 */
import { createInterface, type Interface, type Key } from "node:readline";
import { Writable } from "node:stream";
import { renderLine, type TerminalLine } from "../../ui/terminal/line.ts";
import { headOf, plainText, textWidth } from "../../ui/terminal/text.ts";

const ESC = "\u001b[";
const ENTER = `${ESC}?1049h`;
const LEAVE = `${ESC}?1049l`;
const BEGIN_UPDATE = `${ESC}?2026h`;
const END_UPDATE = `${ESC}?2026l`;

/**
 * Minimum interval between repaints. Ten frames per second feels responsive and uses little CPU.
 */
const FRAME_MS = 100;

const REPAINT_INTERVAL_MS = 1000;

const PROMPT = " > ";

/** Width to assume if the terminal does not report its size. */
const DEFAULT_COLUMNS = 80;
/** Height to assume if the terminal does not report its size. */
const DEFAULT_ROWS = 24;

export interface ChatTerminalOptions {
  readonly color: boolean;
  /** Renders the screen at the given size. */
  readonly draw: (columns: number, lines: number) => readonly TerminalLine[];
  readonly onLine: (line: string) => void;
  /** Called with -1 for Page Up and 1 for Page Down. */
  readonly onScroll: (pages: number) => void;
}

export class ChatTerminal {
  readonly ended: Promise<void>;
  readonly #options: ChatTerminalOptions;
  readonly #lines: Interface;
  #painted: readonly string[] = [];
  #timer: NodeJS.Timeout | undefined;
  /**
   * Timer that repaints periodically, because messages change from provisional to stable as time
   * passes.
   */
  readonly #repaintTimer = setInterval(() => this.invalidate(), REPAINT_INTERVAL_MS);
  #isClosed = false;

  constructor(options: ChatTerminalOptions) {
    this.#options = options;
    process.stdout.write(ENTER);
    process.once("exit", this.#restore);
    this.#lines = createInterface({
      input: process.stdin,
      // Discard readline's output: it handles editing, but `#paint` draws the line.
      output: new Writable({ write: (_chunk, _encoding, done) => done() }),
      terminal: true,
      prompt: "",
    });
    this.#lines.on("line", (line) => options.onLine(line));
    this.ended = new Promise((resolve) => this.#lines.once("close", resolve));
    // Readline closes itself on Ctrl-C.
    this.#lines.once("close", this.#close);
    // Writes fail once the terminal window is closed; shut down instead of crashing.
    for (const stream of [this.#lines, process.stdout, process.stderr])
      stream.on("error", this.#close);
    process.stdin.on("keypress", (_: unknown, { name }: Key) => {
      if (name === "pageup") options.onScroll(-1);
      if (name === "pagedown") options.onScroll(1);
      this.invalidate();
    });
    process.stdout.on("resize", this.#repaintAll);
    // Repaint everything after returning to the foreground.
    this.#lines.on("SIGCONT", this.#repaintAll);
    this.invalidate();
  }

  /** Schedules a repaint. */
  invalidate(): void {
    if (this.#isClosed) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#paint();
    }, FRAME_MS);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#timer);
    clearInterval(this.#repaintTimer);
    process.stdout.off("resize", this.#repaintAll);
    this.#lines.close();
    process.off("exit", this.#restore);
    this.#restore();
  }

  readonly #close = (): void => this.close();

  readonly #restore = (): void => void process.stdout.write(LEAVE);

  readonly #repaintAll = (): void => {
    this.#painted = [];
    this.invalidate();
  };

  #paint(): void {
    const columns = process.stdout.columns || DEFAULT_COLUMNS;
    const rows = process.stdout.rows || DEFAULT_ROWS;
    const inputWidth = Math.max(0, columns - PROMPT.length - 2);
    const drawn = this.#options.draw(columns, rows - 1);
    const lines = drawn.map((line) => renderLine(line, this.#options.color));
    const { line, cursor } = this.#lines;
    // Scroll long input horizontally to keep the cursor visible.
    let typed = plainText(line.slice(0, cursor));
    while (textWidth(typed) > inputWidth) typed = typed.slice(1);
    const cursorColumn = PROMPT.length + textWidth(typed) + 1;
    lines.push(PROMPT + headOf(typed + plainText(line.slice(cursor)), inputWidth + 1));
    const changes = lines
      .map((text, i) => (text === this.#painted[i] ? "" : `${ESC}${i + 1};1H${text}${ESC}K`))
      .join("");
    this.#painted = lines;
    process.stdout.write(`${BEGIN_UPDATE}${changes}${ESC}${rows};${cursorColumn}H${END_UPDATE}`);
  }
}
