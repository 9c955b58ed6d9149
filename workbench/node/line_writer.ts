/**
 * Writes lines to a stream in order. Lines from the same event loop turn are combined into one
 * write, and only one write is in progress at a time.
 *
 * @module
 */
import type { Writable } from "node:stream";

/**
 * Number of buffered characters that triggers backpressure. The limit is high enough for typical
 * writes and low enough to keep memory use small.
 */
const HIGH_WATER_MARK_CHARS = 2 ** 20;

/**
 * Maximum number of buffered characters before the reader is considered stalled. This is a quarter
 * of V8's maximum string length.
 */
const PENDING_CHARS_MAX = 2 ** 27;

/** Callbacks for backpressure and errors. */
export interface WriterEvents {
  /** Called when buffered output exceeds the backpressure threshold. */
  onBackpressure(): void;
  /** Called when backpressure ends. */
  onDrain(): void;
  /** Called when the stream fails permanently. */
  onError(error: NodeJS.ErrnoException): void;
}

export class LineWriter {
  readonly #stream: Writable;
  readonly #events: WriterEvents;
  #pending = "";
  #isScheduled = false;
  #isWriting = false;
  #hasBackpressure = false;
  #hasFailed = false;

  constructor(stream: Writable, events: WriterEvents) {
    this.#stream = stream;
    this.#events = events;
    stream.on("error", this.#fail);
  }

  write(line: string): void {
    if (this.#hasFailed) return;
    this.#pending += `${line}\n`;
    if (!this.#isWriting) {
      if (!this.#isScheduled) setImmediate(this.#next);
      this.#isScheduled = true;
    } else if (this.#pending.length > PENDING_CHARS_MAX) {
      const waiting = `${this.#pending.length} characters buffered`;
      this.#fail(new Error(`cannot write output: the reader has stalled (${waiting})`));
    } else if (this.#pending.length > HIGH_WATER_MARK_CHARS && !this.#hasBackpressure) {
      this.#hasBackpressure = true;
      this.#events.onBackpressure();
    }
  }

  /** Writes all buffered lines, ignoring backpressure. */
  flush(): void {
    if (this.#pending !== "") this.#stream.write(this.#pending);
    this.#pending = "";
  }

  readonly #next = (): void => {
    this.#isScheduled = false;
    if (this.#isWriting || this.#pending === "") return;
    const text = this.#pending;
    this.#pending = "";
    this.#isWriting = true;
    this.#stream.write(text, this.#onWritten);
  };

  readonly #onWritten = (error?: Error | null): void => {
    this.#isWriting = false;
    // Write errors are handled through the stream's `error` event.
    if (error || this.#hasFailed) return;
    if (this.#hasBackpressure) {
      this.#hasBackpressure = false;
      this.#events.onDrain();
    }
    this.#next();
  };

  readonly #fail = (error: NodeJS.ErrnoException): void => {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#pending = "";
    this.#events.onError(error);
  };
}
