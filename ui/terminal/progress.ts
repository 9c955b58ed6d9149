/**
 * Terminal progress bar with throughput and estimated time remaining.
 *
 * @module
 */
import { Cursor, type Signals } from "./cursor.ts";
import { pluralize, formatThousands, formatDuration } from "../../lib/format.ts";
import { bar, type Glyphs } from "./glyphs.ts";
import { clipLine, type TerminalLine, renderLine, span } from "./line.ts";
import { Painter } from "./painter.ts";
import { canRedraw, glyphsOf, hasColor, type Output, type Terminal } from "./terminal.ts";

const BAR_COLUMNS = 24;

/** Fallback width for terminals that do not report their size. */
const COLUMNS_DEFAULT = 80;

/**
 * Time to wait before showing the throughput. Earlier measurements are distorted by thread startup.
 */
const RATE_MS_MIN = 500;

/** Time after which a run's current round is shown. Those of shorter runs would only flicker. */
export const LONG_RUN_MS = 1000;

/** Time between two lines of progress if the output is a pipe or a file. */
export const LOG_INTERVAL_MS = 15_000;

export interface RobotProgress {
  readonly done: number;
  readonly total: number;
  readonly elapsedMs: number;
  /** Time after which the work ends even if it is not done. */
  readonly durationMs?: number | undefined;
  /** Singular name of the counted unit, such as `seed`. */
  readonly noun: string;
  readonly note?: string;
}

/** Progress indicator that draws nothing unless the output is a terminal. */
export interface ProgressView {
  show(progress: RobotProgress): void;
  /** Removes the bar and restores the cursor. Idempotent. */
  close(): void;
}

/**
 * Creates a progress bar on `stream`, or a no-op view if the stream is not an interactive terminal.
 */
export function createProgressView(
  stream: Terminal & Output,
  env: NodeJS.ProcessEnv = process.env,
  signals: Signals = process,
): ProgressView {
  if (!canRedraw(stream, env)) return { show: () => {}, close: () => {} };
  return new ProgressBar(stream, glyphsOf(env), hasColor(stream, env), signals);
}

class ProgressBar implements ProgressView {
  readonly #terminal: Terminal;
  readonly #glyphs: Glyphs;
  readonly #color: boolean;
  readonly #painter: Painter;
  readonly #cursor: Cursor;

  constructor(terminal: Terminal, glyphs: Glyphs, color: boolean, signals: Signals) {
    const write = (text: string): void => void terminal.write(text);
    this.#terminal = terminal;
    this.#glyphs = glyphs;
    this.#color = color;
    this.#painter = new Painter(write);
    this.#cursor = new Cursor(write, () => this.#painter.leave(), signals);
  }

  show(progress: RobotProgress): void {
    this.#cursor.hide();
    const columns = this.#terminal.columns || COLUMNS_DEFAULT;
    const line = clipLine(progressLine(progress, this.#glyphs), columns - 1, this.#glyphs.ellipsis);
    this.#painter.paint([renderLine(line, this.#color)], columns);
  }

  close(): void {
    this.#painter.paint([], this.#terminal.columns || COLUMNS_DEFAULT);
    this.#cursor.show();
  }
}

export function progressLine(progress: RobotProgress, glyphs: Glyphs): TerminalLine {
  const { done, total, elapsedMs, durationMs = Infinity, noun, note } = progress;
  const timeFraction = Math.min(1, elapsedMs / durationMs);
  const fraction = Math.max(total > 0 ? done / total : 0, timeFraction);
  const { filled, left } = bar(fraction, BAR_COLUMNS, glyphs);
  const parts = [
    timeFraction > done / total
      ? pluralize(done, noun)
      : `${formatThousands(done)} of ${pluralize(total, noun)}`,
  ];
  if (elapsedMs >= RATE_MS_MIN && done > 0) {
    const perSecond = (done * 1000) / elapsedMs;
    parts.push(`${rateText(perSecond)} ${noun}s/s`);
    const leftSeconds = Math.min((total - done) / perSecond, (durationMs - elapsedMs) / 1000);
    if (leftSeconds > 0) parts.push(`${formatDuration(1000 * Math.ceil(leftSeconds))} left`);
  }
  if (note !== undefined) parts.push(note);
  return [
    span(" "),
    span(filled, "cyan"),
    span(left, "dim"),
    span(` ${parts.join(glyphs.separator)}`),
  ];
}

function rateText(perSecond: number): string {
  return perSecond >= 10 ? formatThousands(Math.round(perSecond)) : perSecond.toFixed(1);
}
