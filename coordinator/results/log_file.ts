/**
 * Captures logs from this process and its robots in a file, which keeps them out of the progress
 * output.
 *
 * @module
 */
import { closeSync, openSync, writeSync } from "node:fs";
import { type Logger, type LogLevel, makeLogger } from "../../lib/platform/logger.ts";

export class LogFile {
  /** File descriptor that child processes use to append to the same file. */
  readonly fd: number;
  readonly logger: Logger;
  #open = true;

  constructor(path: string, level: LogLevel, fields: Record<string, unknown>) {
    this.fd = openSync(path, "a", 0o600);
    this.logger = makeLogger(level, fields, this);
  }

  /** Appends a line. Write errors are ignored so that a full disk does not end the run. */
  write(line: string): void {
    if (!this.#open) return;
    try {
      writeSync(this.fd, line);
    } catch {
      // There is nowhere to report a logging failure.
    }
  }

  /** Closes the file. Later writes are dropped, because the descriptor may have been reused. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    closeSync(this.fd);
  }
}
