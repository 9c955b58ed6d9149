/**
 * Holds the output of the most recent chat commands.
 *
 * @module
 */

/**
 * Lines entered within this interval are treated as a single paste, so their output is shown
 * together.
 */
const PASTE_WINDOW_MS = 1000;

export class CommandOutput {
  lines: readonly string[] = [];
  #lastMs = -Infinity;

  /** Records the output of a command. @param nowMs Current time on a monotonic clock. */
  add(lines: readonly string[], nowMs: number): void {
    this.lines = nowMs - this.#lastMs < PASTE_WINDOW_MS ? [...this.lines, ...lines] : lines;
    this.#lastMs = nowMs;
  }
}
