/**
 * Selects the lines of a node's log that a failure shows. The end of the log is not enough,
 * because Node.js, Go, Rust and Java print an error before its stack trace, which may be very long.
 *
 * @module
 */
import { pluralize } from "../../../lib/format.ts";
import { stripEscapes } from "../../../ui/terminal/text.ts";
import { printablePrefix } from "./node_output.ts";

/** Number of lines shown from the end of the log. This is enough for a Python traceback. */
const TAIL_LINES = 12;

/** Number of errors shown, which allows for an exception and two causes. */
const ERRORS_MAX = 3;

/** Number of lines shown for each error: its message and the frames in which it arose. */
const ERROR_LINES = 5;

/** Maximum number of characters kept of each line. */
const LINE_CHARACTERS_MAX = 1000;

/** Matches the first line of an error. */
const ERROR_START = new RegExp(
  [
    // Node.js, Python and Java.
    /^(Uncaught )?[\w.$]*(Error|Exception)( \[\w+\])?(:|$)/,
    /^(Exception in thread |Caused by: |FATAL ERROR: )/,
    // Go.
    /^(panic|fatal error): /,
    // Ruby.
    /^\S+:\d+:in .* \([A-Z][\w:]*\)$/,
    // Rust.
    /^thread '.*(panicked at|has overflowed its stack)/,
  ]
    .map(({ source }) => source)
    .join("|"),
);

/**
 * Matches a log entry that reports an error without a stack trace. Other text after a brace does not
 * count, because Maelstrom's libraries log every message, including error replies. Nor does a field
 * such as `failed=0`.
 */
const ERROR_ENTRY =
  /^[^{]*(error|exception|\b(err|erro|fatal|critical|severe|panic|failed))\b(?![=:] ?(0|<?nil>?|null|none|false)([,; ]|$))|"(level|severity)": ?("(error|fatal|critical)"|[56]0\b)/i;

/** The first line of a Python traceback, whose error follows the indented frames. */
const TRACEBACK = "Traceback (most recent call last):";

/** Matches a stack frame of Node.js or Java. */
const FRAME = /^\s+at /;

interface LogLine {
  readonly number: number;
  readonly text: string;
}

/** Keeps the last errors and the last lines of a log, in bounded memory. */
export class CrashExcerpt {
  readonly #tail: LogLine[] = [];
  readonly #errors: LogLine[][] = [];
  /** Errors without a stack trace. They are kept apart so that they never displace one that has it. */
  readonly #entries: LogLine[] = [];
  /** The last lines of a Python traceback that has not ended yet. */
  #traceback: LogLine[] | undefined;
  #lineCount = 0;

  /** Whether the log holds something that looks like an error. */
  get hasError(): boolean {
    return this.#errors.length + this.#entries.length > 0;
  }

  /**
   * Adds the next line of the log.
   *
   * @param isError Whether the line is known to report an error, whatever its text.
   */
  push(raw: string, isError = false): void {
    const clipped = raw.slice(0, LINE_CHARACTERS_MAX + 1);
    // Color codes would hide the start of an error, and be unreadable when escaped.
    const text = (clipped.includes("\u001b") ? stripEscapes(clipped) : clipped).trimEnd();
    if (text === "") return;
    const line = { number: ++this.#lineCount, text };
    const previous = this.#tail.at(-1);
    const error = this.#errors.at(-1);
    if (text.endsWith(TRACEBACK)) this.#traceback = [line];
    else if (this.#traceback !== undefined) {
      this.#traceback = [...this.#traceback, line].slice(-ERROR_LINES);
      if (/^\S/.test(text)) {
        this.#errors.push(this.#traceback);
        this.#traceback = undefined;
      }
    } else if (ERROR_START.test(text)) this.#errors.push([line]);
    else if (
      error !== undefined &&
      error.length < ERROR_LINES &&
      !error[0]!.text.endsWith(TRACEBACK)
    )
      error.push(line);
    // An error of any other name is recognized by the stack trace that follows it.
    else if (FRAME.test(text) && previous !== undefined && /^\S/.test(previous.text))
      this.#errors.push([previous, line]);
    else if (isError || (/^\S/.test(text) && ERROR_ENTRY.test(text))) this.#entries.push(line);
    // The first entry stays, because later ones are often its consequences.
    if (this.#entries.length > ERRORS_MAX) this.#entries.splice(1, 1);
    if (this.#errors.length > ERRORS_MAX) this.#errors.shift();
    if (this.#tail.push(line) > TAIL_LINES) this.#tail.shift();
  }

  /** Returns the printable lines of the last errors, without repetitions. */
  errorLines(): string[] {
    const kept = [...this.#errors.flat(), ...this.#entries].sort((a, b) => a.number - b.number);
    return [...new Set(kept.map(({ text }) => printableLine(text)))];
  }

  /** Returns the printable excerpt, with a marker wherever lines are left out. */
  lines(): string[] {
    const kept = [...new Set([...this.#errors.flat(), ...this.#tail])];
    kept.sort((a, b) => a.number - b.number);
    return kept.flatMap(({ number, text }, at) => {
      const omitted = at === 0 ? 0 : number - kept[at - 1]!.number - 1;
      const line = printableLine(text);
      return omitted === 0 ? [line] : [`… ${pluralize(omitted, "more line")}`, line];
    });
  }
}

function printableLine(text: string): string {
  return printablePrefix(text.replaceAll("\t", "  "), LINE_CHARACTERS_MAX);
}
