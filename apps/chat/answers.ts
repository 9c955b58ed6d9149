/**
 * What the last commands of a chat answered.
 *
 * @module
 */

/** No person types a line and reads its answer more quickly: such lines were pasted, and each answer counts. */
const PASTED_MS = 1000;

export class Answers {
  lines: readonly string[] = [];
  #lastMs = -Infinity;

  /** @param nowMs By a clock that never goes back. */
  add(lines: readonly string[], nowMs: number): void {
    this.lines = nowMs - this.#lastMs < PASTED_MS ? [...this.lines, ...lines] : lines;
    this.#lastMs = nowMs;
  }
}
