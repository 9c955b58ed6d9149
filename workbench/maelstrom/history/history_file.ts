/**
 * Parses Jepsen histories from a stream: EDN, JSON, JSONL, history.txt and jepsen.log.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { normalizeEvent } from "./validate.ts";
import { TruncatedValueError, ValueReader } from "./value_reader.ts";

/** A history file is malformed. The message starts with the line number. */
export class HistorySyntaxError extends SyntaxError {
  override readonly name = "HistorySyntaxError";

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason}`);
  }
}

export interface HistoryFile {
  /** Client events in file order. `checkHistory` validates their fields. */
  readonly history: readonly HistoryEvent[];
  /** One-based line number of each event. */
  readonly lines: readonly number[];
}

type Fields = Record<string, Json>;

/** Maximum length of one event in characters, which is well below V8's limit for a string. */
const EVENT_LENGTH_MAX = 2 ** 27;

/**
 * Number of characters within which the first event must end, so that a huge file of another kind is
 * not searched to its end. A jepsen.log starts with the setup of a cluster, which is far shorter.
 */
const PREAMBLE_LENGTH_MAX = 2 ** 25;

/** Number of characters from which the format is detected. */
const DETECTION_LENGTH = 4096;

const EXPECTED_FORMAT =
  "expected EDN, JSON, JSONL, history.txt or a jepsen.log that contains operations";

/** JSON records start with a quoted key and a colon, whereas EDN records start with a keyword. */
const JSON_START = /^[\s[]*\{\s*"[^"]*"\s*:((null|true|false)\s*[,}]|[^a-z])/;
const EDN_START = /^\s*([{;#]|[[(]\s*[{;#\])]|[[(]?\s*$)/;

/** A line of history.txt: the process, the type, and then `f`, the value and an optional error. */
const EVENT_LINE = /^\s*\S+\s+:(invoke|ok|fail|info)\b|^\s*\d+\s+:/;

/** Text that resembles a client's event, which must not be skipped even if it is unreadable. */
const EVENT_LIKE = /\t:(invoke|ok|fail)\t|^\s*\d+\s+(invoke|ok|fail|info)\s/;

/** A message of the logger that Jepsen uses for events, on the console or in jepsen.log. */
const LOGGED_TEXT = /\bjepsen\.(?:util|print)(?: -|:)?\s(.*)/s;

/**
 * Parses a history in any supported format and drops its nemesis events. The text is never held in
 * memory as a whole.
 *
 * @throws HistorySyntaxError if the text is malformed.
 */
export async function parseHistory(
  chunks: AsyncIterable<string> | Iterable<string>,
): Promise<HistoryFile> {
  const parser = new HistoryParser();
  for await (const chunk of chunks) parser.push(chunk);
  return parser.end();
}

class HistoryParser {
  readonly #history: HistoryEvent[] = [];
  readonly #lines: number[] = [];
  #format: "edn" | "json" | "txt" | "log" | undefined;
  /** The text that has not been parsed yet, and the number of the line on which it starts. */
  #rest = "";
  #line = 1;
  /** Parsing waits for this much text, so that a long event is not parsed again for each chunk. */
  #wantedLength = DETECTION_LENGTH;
  /** The position relative to the vector, list or array that may enclose the records. */
  #enclosure: "unknown" | "none" | "]" | ")" | "closed" = "unknown";
  #hasProcesses: boolean | undefined;
  #hasEvents = false;
  #totalLength = 0;
  /** Whether the last event had an error, whose text may continue on the following lines. */
  #isInError = false;

  push(chunk: string): void {
    this.#totalLength += chunk.length;
    if (this.#rest.length + chunk.length < this.#wantedLength) {
      this.#rest += chunk;
      return;
    }
    // `join` copies the text into one string, whose characters V8 reads faster than those of a sum.
    this.#rest = [this.#rest, chunk].join("");
    this.#parse(false);
    if (this.#rest.length > EVENT_LENGTH_MAX)
      throw new HistorySyntaxError(this.#line, "the event does not end within 128 MiB");
    if (!this.#hasEvents && this.#totalLength > PREAMBLE_LENGTH_MAX)
      throw new HistorySyntaxError(1, `${EXPECTED_FORMAT} within the first 32 MiB`);
    const lengthMax = this.#hasEvents ? EVENT_LENGTH_MAX : PREAMBLE_LENGTH_MAX;
    this.#wantedLength = Math.min(2 * this.#rest.length, lengthMax + 1);
  }

  end(): HistoryFile {
    this.#parse(true);
    if (this.#format === "log" && !this.#hasEvents)
      throw new HistorySyntaxError(1, EXPECTED_FORMAT);
    return { history: this.#history, lines: this.#lines };
  }

  #parse(isLast: boolean): void {
    const format = (this.#format ??= detectFormat(this.#rest));
    try {
      if (format === "edn" || format === "json") this.#parseRecords(format, isLast);
      else this.#parseLines(isLast);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      if (
        error instanceof TruncatedValueError &&
        !isLast &&
        (format === "edn" || format === "json")
      )
        return;
      throw new HistorySyntaxError(this.#line, error.message);
    }
  }

  /** Parses maps that follow one another, or that are enclosed in one collection. */
  #parseRecords(syntax: "edn" | "json", isLast: boolean): void {
    const text = this.#rest;
    const reader = new ValueReader(text, syntax);
    let consumed = 0;
    let newline = text.indexOf("\n");
    const consumeTo = (end: number): void => {
      for (; newline !== -1 && newline < end; newline = text.indexOf("\n", newline + 1))
        this.#line += 1;
      consumed = end;
    };
    try {
      for (let next = reader.peek(); next !== ""; next = reader.peek()) {
        // A lone "#" may be the start of a tag.
        if (next === "#" && reader.at === text.length - 1 && !isLast) return;
        consumeTo(reader.at);
        this.#parseRecord(reader, next);
        consumeTo(reader.at);
      }
      if (isLast && (this.#enclosure === "]" || this.#enclosure === ")"))
        throw reader.unexpected(`"${this.#enclosure}"`);
    } finally {
      this.#rest = text.slice(consumed);
    }
    // Only comments and whitespace remain. Drop their text, but keep the comment open.
    const blank = /^(?:\s+|;[^\r\n]*)*/.exec(this.#rest)![0];
    if (blank.length < this.#rest.length) return;
    consumeTo(text.length);
    const lineEnd = Math.max(blank.lastIndexOf("\n"), blank.lastIndexOf("\r"));
    this.#rest = blank.includes(";", lineEnd + 1) ? ";" : "";
  }

  /** Reads one record, or one bracket of the enclosing collection. */
  #parseRecord(reader: ValueReader, next: string): void {
    if (this.#enclosure === "closed") throw reader.unexpected("the end of the file");
    if (next === "{") {
      if (this.#enclosure === "unknown") this.#enclosure = "none";
      this.#add(reader.read() as Fields);
      return;
    }
    if (next === this.#enclosure) this.#enclosure = "closed";
    else if (this.#enclosure === "unknown" && next === "[") this.#enclosure = "]";
    else if (this.#enclosure === "unknown" && next === "(") this.#enclosure = ")";
    else throw reader.unexpected("an event in braces");
    reader.at += 1;
  }

  #parseLines(isLast: boolean): void {
    const lines = this.#rest.split("\n");
    this.#rest = isLast ? "" : lines.pop()!;
    for (const line of lines) {
      this.#parseLine(line);
      this.#line += 1;
    }
  }

  #parseLine(line: string): void {
    const isLog = this.#format === "log";
    // The analysis at the end of a log quotes events, but without the prefix.
    const text = isLog ? (LOGGED_TEXT.exec(line)?.[1] ?? "") : line;
    if (!EVENT_LINE.test(text)) {
      const maySkip = isLog || this.#isInError || text.trim() === "";
      if (maySkip && !EVENT_LIKE.test(text)) return;
      throw new SyntaxError(`expected a process, a type, f and a value, got ${quote(text)}`);
    }
    const reader = new ValueReader(text, "edn");
    const process = reader.read();
    const type = reader.read();
    const f = reader.read();
    // Nemeses log arbitrary objects, which need not be readable.
    const value = process === "nemesis" ? null : reader.read();
    const error = text.slice(reader.at).trim();
    this.#isInError = error !== "";
    this.#add({ process, type, f, value, ...(error !== "" && { error: parseError(error) }) });
  }

  #add(fields: Fields): void {
    this.#hasEvents = true;
    if (fields["process"] === "nemesis") {
      if (fields["type"] === "info" || !CLIENT_OPERATIONS.test(fields["f"] as string)) return;
      throw new SyntaxError(
        `the nemesis cannot perform the client operation ${quote(fields["f"])}`,
      );
    }
    // Hand-written histories may omit the process, and Knossos's the value.
    const hasProcess = fields["process"] !== undefined;
    if (hasProcess !== (this.#hasProcesses ??= hasProcess))
      throw new SyntaxError("either every event must have a process or none");
    if (!hasProcess) fields["process"] = 0;
    fields["value"] ??= null;
    this.#history.push(normalizeEvent(fields as unknown as HistoryEvent));
    this.#lines.push(this.#line);
  }
}

/** Operations that no nemesis performs. Skipping one would hide its result from the checker. */
const CLIENT_OPERATIONS =
  /^(read|write|cas|add|txn|get|put|append|enqueue|dequeue|transfer|acquire|release|broadcast|generate|echo|send|poll)$/;

function detectFormat(text: string): "edn" | "json" | "txt" | "log" {
  const start = text.trimStart().slice(0, DETECTION_LENGTH);
  if (JSON_START.test(start)) return "json";
  if (EDN_START.test(start)) return "edn";
  return EVENT_LINE.test(start) ? "txt" : "log";
}

/** Jepsen prints an error for people to read, so it is not always EDN. */
function parseError(text: string): Json {
  const reader = new ValueReader(text, "edn");
  try {
    const error = reader.read();
    return reader.peek() === "" ? error : text;
  } catch {
    return text;
  }
}
