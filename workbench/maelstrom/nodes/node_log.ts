/**
 * Writes the stderr of a node to a file, and keeps an excerpt for crash reports.
 *
 * @module
 */
import { createWriteStream, type WriteStream } from "node:fs";
import type { Readable } from "node:stream";
import { stripEscapes } from "../../../ui/terminal/text.ts";
import { CrashExcerpt } from "./crash_excerpt.ts";
import { printablePrefix } from "./node_output.ts";
import { LineReader } from "../../node/line_reader.ts";

/** Log size limit per node, so that a runaway program cannot fill the disk. */
export const LOG_MEGABYTES_MAX = 64;
const FILE_BYTES_MAX = LOG_MEGABYTES_MAX * 1024 * 1024;

/** Maximum length of a line shown on the terminal. */
const LINE_BYTES_MAX = 65_536;

export interface NodeLogOptions {
  /** Path of the log file. If omitted, no file is written. */
  readonly file?: string;
  /** Receives each log line after its control characters have been escaped. */
  readonly line?: (line: string) => void;
}

/** A node's log, which continues across restarts. */
export class NodeLog {
  readonly #file: WriteStream | undefined;
  readonly #line: ((line: string) => void) | undefined;
  #fileBytes = 0;
  /** The excerpt of the last process that logged an error. */
  #failed: CrashExcerpt | undefined;
  /** Streams that are paused until the log file can accept more data. */
  #paused: Readable[] = [];

  constructor({ file, line }: NodeLogOptions) {
    this.#file = file === undefined ? undefined : createWriteStream(file);
    const resume = (): void => this.#resumeStreams();
    // A log write error must not abort the run.
    this.#file?.on("error", resume).on("drain", resume);
    this.#line = line;
  }

  /** An excerpt with the last errors in the log. Empty if it holds no error. */
  get errorLines(): string[] {
    return this.#failed?.errorLines() ?? [];
  }

  /** Whether the log file has reached its size limit. */
  get isTruncated(): boolean {
    return this.#fileBytes >= FILE_BYTES_MAX;
  }

  /** Appends a process's stderr to the log. Returns a function that reads its crash excerpt. */
  follow(stderr: Readable): () => string[] {
    const excerpt = new CrashExcerpt();
    const line = (text: string): void => {
      excerpt.push(text);
      if (excerpt.hasError) this.#failed = excerpt;
      this.#line?.(sanitizeLine(text));
    };
    const lines = new LineReader({ line, bad: line }, LINE_BYTES_MAX);
    stderr.on("data", (chunk: Buffer) => {
      lines.push(chunk);
      this.#write(chunk, stderr);
    });
    stderr.on("end", () => lines.end());
    stderr.on("error", () => {});
    return () => {
      lines.end();
      return excerpt.lines();
    };
  }

  /** Flushes and closes the log file. */
  async close(): Promise<void> {
    const file = this.#file;
    if (file === undefined || file.destroyed) return;
    await new Promise<void>((resolve) => {
      file.once("close", resolve);
      file.end();
    });
  }

  #write(chunk: Buffer, stderr: Readable): void {
    if (this.#file?.writable !== true || this.isTruncated) return;
    this.#fileBytes += chunk.length;
    if (this.#fileBytes >= FILE_BYTES_MAX) {
      this.#file.write(`… log truncated at ${FILE_BYTES_MAX} bytes\n`);
    } else if (!this.#file.write(chunk)) {
      stderr.pause();
      this.#paused.push(stderr);
    }
  }

  #resumeStreams(): void {
    for (const stderr of this.#paused) stderr.resume();
    this.#paused = [];
  }
}

/**
 * Prepares a line for display. Color codes are stripped because they would be unreadable when
 * escaped.
 */
function sanitizeLine(line: string): string {
  return printablePrefix(stripEscapes(line).replaceAll("\t", "  ").trimEnd(), 1000);
}
