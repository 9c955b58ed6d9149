/**
 * Splits a byte stream into lines. Decodes a chunk at a time and bounds the memory used by an
 * unterminated line.
 *
 * @module
 */
import { isUtf8 } from "node:buffer";

/** Callbacks invoked for each line in order. Line numbers start at 1. */
export interface LineHandlers {
  /** Receives a line without its terminator (`\n` or `\r\n`). */
  line(text: string, number: number): void;
  /**
   * Called for a line that is too long or is not valid UTF-8. Only the beginning of an oversized
   * line is passed.
   */
  bad(text: string, number: number, reason: string): void;
}

const LINE_END = 0x0a;

/** Number of leading bytes to report for an overlong line. */
const PREVIEW_BYTES = 1024;

/** Maximum size of the partial line that is decoded, enough for hundreds of messages. */
const UNFINISHED_BYTES_MAX = 64 * 1024;

/** Initial size of the partial-line buffer, which doubles when full. */
const INITIAL_BUFFER_BYTES = 1024;

const REPLACEMENT = "\ufffd";

export class LineReader {
  readonly #handlers: LineHandlers;
  readonly #bytesMax: number;
  #lines = 0;
  /** Buffer for the current unterminated line. */
  #partial = Buffer.alloc(0);
  #partialBytes = 0;
  /** Whether the rest of the current line is being skipped because the line is too long. */
  #isSkipping = false;

  /**
   * @param bytesMax Maximum line size. It applies only to lines that span several chunks, because
   *   other lines need no buffering.
   */
  constructor(handlers: LineHandlers, bytesMax: number) {
    this.#handlers = handlers;
    this.#bytesMax = bytesMax;
  }

  /** Consumes a chunk and calls the handlers for each line that it completes. */
  push(chunk: Buffer): void {
    const end = chunk.lastIndexOf(LINE_END) + 1;
    let from = 0;
    if (end > 0 && (this.#isSkipping || this.#partialBytes > 0)) {
      from = chunk.indexOf(LINE_END) + 1;
      this.#append(chunk.subarray(0, from));
      this.end();
    }
    if (from < end) this.#split(chunk.subarray(from, end));
    if (end < chunk.length) this.#append(chunk.subarray(end));
  }

  /** Whether the current line has exceeded the size limit, and has not ended yet. */
  get isSkipping(): boolean {
    return this.#isSkipping;
  }

  get hasUnfinished(): boolean {
    return this.#partialBytes > 0;
  }

  /** The partial line buffered since the last newline. A very long one is truncated. */
  get unfinished(): string {
    return this.#partial.subarray(0, Math.min(this.#partialBytes, UNFINISHED_BYTES_MAX)).toString();
  }

  /** Ends the stream, emitting any buffered bytes as a final line. */
  end(): void {
    const { buffer, byteOffset } = this.#partial;
    const bytes = Buffer.from(buffer, byteOffset, this.#partialBytes);
    this.#isSkipping = false;
    this.#partial = Buffer.alloc(0);
    this.#partialBytes = 0;
    if (bytes.length > 0) this.#split(bytes);
  }

  #split(bytes: Buffer): void {
    const text = bytes.toString();
    // Invalid UTF-8 always decodes to a replacement character, so run the slower validation only if
    // that character is present.
    if (text.includes(REPLACEMENT) && !isUtf8(bytes)) {
      this.#splitBytes(bytes);
      return;
    }
    let from = 0;
    for (let to = text.indexOf("\n"); to >= 0; to = text.indexOf("\n", from)) {
      this.#line(text, from, to);
      from = to + 1;
    }
    if (from < text.length) this.#line(text, from, text.length);
  }

  /** Decodes line by line to find the lines that are not valid UTF-8. */
  #splitBytes(bytes: Buffer): void {
    for (let from = 0; from < bytes.length;) {
      const end = bytes.indexOf(LINE_END, from);
      const line = bytes.subarray(from, end < 0 ? bytes.length : end);
      const text = line.toString();
      if (isUtf8(line)) this.#line(text, 0, text.length);
      else this.#handlers.bad(text, ++this.#lines, "must be UTF-8");
      from += line.length + 1;
    }
  }

  #line(text: string, from: number, end: number): void {
    const to = end > from && text.charCodeAt(end - 1) === 0x0d ? end - 1 : end;
    this.#handlers.line(text.slice(from, to), ++this.#lines);
  }

  #append(piece: Buffer): void {
    if (this.#isSkipping) return;
    const bytes = this.#partialBytes + piece.length;
    if (bytes > this.#bytesMax) {
      const prefix = this.#partial.subarray(0, Math.min(this.#partialBytes, PREVIEW_BYTES));
      const text = Buffer.concat([prefix, piece.subarray(0, PREVIEW_BYTES)]).toString();
      this.#isSkipping = true;
      this.#partial = Buffer.alloc(0);
      this.#partialBytes = 0;
      this.#handlers.bad(text, ++this.#lines, `must have at most ${this.#bytesMax} bytes`);
      return;
    }
    if (bytes > this.#partial.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(INITIAL_BUFFER_BYTES, 2 * bytes));
      this.#partial.copy(larger, 0, 0, this.#partialBytes);
      this.#partial = larger;
    }
    piece.copy(this.#partial, this.#partialBytes);
    this.#partialBytes = bytes;
  }
}
