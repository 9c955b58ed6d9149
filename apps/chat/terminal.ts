/**
 * The whole terminal as a chat: it is painted anew when something has changed, with the line that is being typed at the
 * bottom.
 *
 * @module
 */
import { createInterface, type Interface } from "node:readline";
import { Writable } from "node:stream";
import { renderLine, type TerminalLine } from "../../coordinator/ui/terminal/line.ts";
import { headOf, plainText, textWidth } from "../../coordinator/ui/terminal/text.ts";

const ESC = "\u001b[";
const ENTER = `${ESC}?1049h`;
const LEAVE = `${ESC}?1049l`;
const BEGIN_UPDATE = `${ESC}?2026h`;
const END_UPDATE = `${ESC}?2026l`;

/** Ten pictures a second look alive and cost little. */
const FRAME_MS = 100;

const CLOCK_MS = 1000;

const PROMPT = " > ";

/** Of a terminal that does not say how large it is. */
const COLUMNS = 80;
const ROWS = 24;

export interface ChatTerminalOptions {
  readonly color: boolean;
  /** What to show in so many columns and lines. */
  readonly draw: (columns: number, lines: number) => readonly TerminalLine[];
  readonly line: (line: string) => void;
}

export class ChatTerminal {
  readonly ended: Promise<void>;
  readonly #options: ChatTerminalOptions;
  readonly #lines: Interface;
  #shown: readonly string[] = [];
  #timer: NodeJS.Timeout | undefined;
  /** Time alone changes something, too. */
  readonly #clock = setInterval(() => this.changed(), CLOCK_MS);
  #isClosed = false;

  constructor(options: ChatTerminalOptions) {
    this.#options = options;
    process.stdout.write(ENTER);
    process.once("exit", this.#restore);
    this.#lines = createInterface({
      input: process.stdin,
      // It edits the line, which is painted here.
      output: new Writable({ write: (_chunk, _encoding, done) => done() }),
      terminal: true,
      prompt: "",
    });
    this.#lines.on("line", (line) => options.line(line));
    this.ended = new Promise((resolve) => this.#lines.once("close", resolve));
    // It closes itself at Ctrl-C.
    this.#lines.once("close", this.#close);
    // The window was closed. What follows has nowhere to be written, and must not fail for that.
    for (const stream of [this.#lines, process.stdout, process.stderr])
      stream.on("error", this.#close);
    process.stdin.on("keypress", () => this.changed());
    process.stdout.on("resize", this.#resized);
    // Back from the background.
    this.#lines.on("SIGCONT", this.#resized);
    this.changed();
  }

  /** Something may look different now. */
  changed(): void {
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
    clearInterval(this.#clock);
    process.stdout.off("resize", this.#resized);
    this.#lines.close();
    process.off("exit", this.#restore);
    this.#restore();
  }

  readonly #close = (): void => this.close();

  readonly #restore = (): void => void process.stdout.write(LEAVE);

  readonly #resized = (): void => {
    this.#shown = [];
    this.changed();
  };

  #paint(): void {
    const columns = process.stdout.columns || COLUMNS;
    const rows = process.stdout.rows || ROWS;
    const room = Math.max(0, columns - PROMPT.length - 2);
    const drawn = this.#options.draw(columns, rows - 1);
    const lines = drawn.map((line) => renderLine(line, this.#options.color));
    const { line, cursor } = this.#lines;
    // What does not fit is cut off on the left.
    let typed = plainText(line.slice(0, cursor));
    while (textWidth(typed) > room) typed = typed.slice(1);
    const place = PROMPT.length + textWidth(typed) + 1;
    lines.push(PROMPT + headOf(typed + plainText(line.slice(cursor)), room + 1));
    const changes = lines
      .map((text, i) => (text === this.#shown[i] ? "" : `${ESC}${i + 1};1H${text}${ESC}K`))
      .join("");
    this.#shown = lines;
    process.stdout.write(`${BEGIN_UPDATE}${changes}${ESC}${rows};${place}H${END_UPDATE}`);
  }
}
