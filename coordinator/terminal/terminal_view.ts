/**
 * Live terminal view of a run, redrawn in place up to ten times a second. The last frame stays on
 * screen above the result.
 *
 * @module
 */
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { RunView, RunDisplay } from "./run_view.ts";
import { Cursor, type Signals } from "../../ui/terminal/cursor.ts";
import { knownFraction } from "./footer.ts";
import { frame } from "./frame.ts";
import type { Glyphs } from "../../ui/terminal/glyphs.ts";
import { printableLine, renderLine } from "../../ui/terminal/line.ts";
import { Painter } from "../../ui/terminal/painter.ts";
import type { Terminal } from "../../ui/terminal/terminal.ts";
import { plainText } from "../../ui/terminal/text.ts";
import { WordRevealer } from "./secret_lines.ts";
import { summaryHeight, type RunOutcome } from "../../results/run_summary.ts";
import { Trail } from "./trail.ts";
import { COLUMNS_DEFAULT, columnsOf, wrapLine } from "../../ui/terminal/wrap.ts";

/** Interval between frames. Ten frames per second is smooth enough and cheap to render. */
const FRAME_MS = 100;

/** Height to assume if the terminal does not report its size. */
const ROWS_DEFAULT = 24;

/** The last frame keeps its title, ten robots and the progress, however long the summary is. */
const LAST_FRAME_LINES_MIN = 7;

export interface TerminalViewOptions {
  readonly glyphs: Glyphs;
  readonly color: boolean;
  /**
   * Returns the current time, on the same clock as the run's timestamps.
   *
   * @default monotonicNowMs
   */
  readonly now?: () => number;
  /** Source of process signals, which tests can replace. @default process */
  readonly signals?: Signals;
}

export class TerminalView implements RunDisplay {
  readonly wantsBacklogs = true;
  readonly ownsTerminal = true;
  readonly #terminal: Terminal;
  readonly #options: TerminalViewOptions;
  readonly #now: () => number;
  readonly #painter: Painter;
  readonly #cursor: Cursor;
  readonly #trail = new Trail(FRAME_MS);
  readonly #revealer = new WordRevealer();
  #lastNote: string | undefined;
  #view: RunView | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(terminal: Terminal, options: TerminalViewOptions) {
    this.#terminal = terminal;
    this.#options = options;
    this.#now = options.now ?? monotonicNowMs;
    const write = (text: string): void => void terminal.write(text);
    this.#painter = new Painter(write);
    this.#cursor = new Cursor(write, () => this.#painter.leave(), options.signals);
  }

  note(line: string): void {
    this.#lastNote = plainText(line);
    for (const part of wrapLine(this.#lastNote, columnsOf(this.#terminal)).split("\n"))
      this.#painter.printAbove(part);
  }

  /**
   * Stores the latest view. Drawing happens on a timer, so the elapsed time keeps updating even
   * when no events arrive.
   */
  update(view: RunView): void {
    const first = this.#view === undefined;
    this.#view = view;
    if (!first) return;
    this.#cursor.hide();
    // When a suspended process resumes, timers run before signal handlers. Defer drawing so that
    // the SIGCONT handler runs first.
    this.#timer = setInterval(() => setImmediate(() => this.#draw()), FRAME_MS);
    this.#draw();
  }

  close(outcome?: RunOutcome): void {
    clearInterval(this.#timer);
    this.#draw(true, outcome);
    this.#view = undefined;
    this.#painter.leave();
    this.#cursor.show();
  }

  #draw(isLast = false, outcome?: RunOutcome): void {
    const view = this.#view;
    if (view === undefined) return;
    const { glyphs, color } = this.#options;
    const nowMs = this.#now();
    if (view.startedAtMs !== undefined || this.#trail.samples.length === 0)
      this.#trail.add(knownFraction(view), nowMs);
    const columns = this.#terminal.columns || COLUMNS_DEFAULT;
    const rows = this.#terminal.rows || ROWS_DEFAULT;
    const summaryLines = outcome ? summaryHeight(outcome, glyphs, columns) : 0;
    const lines = frame(view, {
      // Leave the last column empty, because some terminals wrap a full line.
      columns: columns - 1,
      // Reserve the last line for the cursor, and room for the summary below the last frame.
      lines: Math.min(rows - 1, Math.max(LAST_FRAME_LINES_MIN, rows - 1 - summaryLines)),
      nowMs,
      trail: this.#trail.samples,
      glyphs,
      lastNote: this.#lastNote,
      isLast,
      revealed: this.#revealer.next(view, isLast),
    });
    this.#painter.paint(
      lines.map((line) => renderLine(printableLine(line), color)),
      columns,
    );
  }
}
