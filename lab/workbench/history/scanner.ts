/**
 * Splits an EDN, JSON or JSONL file into records and tracks their line numbers. It also checks
 * brackets, because `edn-data` silently accepts truncated and unbalanced input.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";

/** A history file is malformed. The message starts with the line number. */
export class HistorySyntaxError extends SyntaxError {
  override readonly name = "HistorySyntaxError";

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason}`);
  }
}

/** One top-level map or object. */
export interface SourceRecord {
  /** One-based number of the line on which the record starts. */
  readonly line: number;
  readonly text: string;
  /** The record's tokens, without comments, commas, tags and discarded forms. */
  readonly tokens: readonly string[];
}

/** A string, comment, bracket, discard marker, character, atom or unterminated quote. */
const TOKEN = /"[^"\\]*(?:\\[^][^"\\]*)*"|;.*|#[{_]|[()[\]{}]|\\\S\w*|[^\s,;"()[\]{}]+|"/g;

/** A comment, or a tag such as `#jepsen.history.Op` or `#inst`. */
const IGNORED = /^(;|#[a-z:])/i;

const CLOSERS: ReadonlyMap<string, string> = new Map([
  ["(", ")"],
  ["[", "]"],
  ["{", "}"],
  ["#{", "}"],
]);

/** Maximum nesting of collections, which keeps recursion within the stack. */
const DEPTH_MAX = 256;

export class RecordScanner {
  readonly #source: string;
  readonly #isEdn: boolean;
  readonly #pattern = new RegExp(TOKEN);
  /** The current token, or the empty string at the end of the source. */
  #token = "";
  #offset = 0;
  #previousEnd = 0;
  #line = 1;

  constructor(source: string, format: "edn" | "json") {
    this.#source = source;
    this.#isEdn = format === "edn";
    this.#advance();
  }

  /**
   * Yields the records, which follow one another or are enclosed in one vector, list or array.
   *
   * @throws HistorySyntaxError if the source has any other structure.
   */
  *records(): Generator<SourceRecord> {
    const closer = this.#token === "[" || this.#token === "(" ? CLOSERS.get(this.#advance())! : "";
    while (this.#skipDiscarded(0) !== closer) {
      if (this.#token !== "{")
        throw this.#unexpected(`an operation in braces${closer && ` or "${closer}"`}`);
      const [line, start] = [this.#line, this.#offset];
      const tokens: string[] = [];
      this.#readForm(tokens, 0);
      yield { line, tokens, text: this.#source.slice(start, this.#previousEnd) };
    }
    if (closer !== "") this.#advance();
    if (this.#token !== "") throw this.#unexpected("the end of the file");
  }

  #readForm(tokens: string[], depth: number): void {
    const line = this.#line;
    const opener = this.#advance();
    tokens.push(opener);
    const closer = CLOSERS.get(opener);
    if (closer === undefined) return;
    let count = 0;
    for (; this.#skipDiscarded(depth) !== closer; count++) {
      if (!this.#isAtValue()) throw this.#unexpected(`"${closer}" to close "${opener}"`, line);
      this.#readForm(tokens, depth + 1);
    }
    if (this.#isEdn && opener === "{" && count % 2 === 1)
      throw new HistorySyntaxError(line, "a map has a key without a value");
    tokens.push(this.#advance());
  }

  /** Skips forms marked with `#_` and returns the token after them. */
  #skipDiscarded(depth: number): string {
    if (depth > DEPTH_MAX) throw new HistorySyntaxError(this.#line, "values are nested too deeply");
    while (this.#token === "#_") {
      this.#advance();
      this.#skipDiscarded(depth + 1);
      if (!this.#isAtValue()) throw this.#unexpected("a value after #_");
      this.#readForm([], depth + 1);
    }
    return this.#token;
  }

  #isAtValue(): boolean {
    return !/^[)\]}"]?$/.test(this.#token);
  }

  /** Moves to the next token and returns the one that was current. */
  #advance(): string {
    const previous = this.#token;
    this.#previousEnd = this.#offset + previous.length;
    let match = this.#pattern.exec(this.#source);
    while (match !== null && IGNORED.test(match[0])) match = this.#pattern.exec(this.#source);
    this.#token = match?.[0] ?? "";
    for (const end = match?.index ?? 0; this.#offset < end; this.#offset++)
      if (this.#source[this.#offset] === "\n") this.#line++;
    if (!this.#isEdn && this.#token.includes("\n"))
      throw new HistorySyntaxError(this.#line, "unterminated string");
    return previous;
  }

  #unexpected(expected: string, line: number = this.#line): HistorySyntaxError {
    const found = this.#token === "" ? "the end of the file" : quote(this.#token);
    return new HistorySyntaxError(line, `expected ${expected}, got ${found}`);
  }
}
