/**
 * Logs in a file, for a run that has the terminal to itself: this process's own and those of the
 * robots that it hosts.
 *
 * @module
 */
import { closeSync, openSync, writeSync } from "node:fs";
import { type Logger, type LogLevel, makeLogger } from "../../../robots/platform/logger.ts";

export class LogFile {
  /** For child processes, which append to the same file. */
  readonly fd: number;
  readonly logger: Logger;
  #open = true;

  constructor(path: string, level: LogLevel, fields: Record<string, unknown>) {
    this.fd = openSync(path, "a");
    this.logger = makeLogger(level, fields, this);
  }

  /** Appends a line. A full disk must not end the run. */
  write(line: string): void {
    if (!this.#open) return;
    try {
      writeSync(this.fd, line);
    } catch {
      // There is no other place to report it.
    }
  }

  /** What is logged later is lost: the number of the descriptor may be another file's by then. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    closeSync(this.fd);
  }
}
