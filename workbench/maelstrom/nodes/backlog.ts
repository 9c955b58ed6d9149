/**
 * Measures for how long a node process has been behind with its messages. A high rate proves
 * nothing, because a correct node may be chatty. In a flood, each message causes several more, so
 * the queues never empty.
 *
 * @module
 */

/** Length of the periods that are judged one at a time. */
const PERIOD_MS = 1000;

/** A node that writes fewer lines per second is stuck or idle, but not overwhelmed. */
const ACTIVE_LINES_PER_SECOND = 100;

/**
 * Output counts as queued if each read finds this many lines on average. A pipe holds a few hundred
 * small writes, and a node that keeps up is read after one or two.
 */
const QUEUED_LINES_PER_READ = 32;

/** Below this many lines per second, batches come from the node's timers and not from a queue. */
const QUEUED_LINES_PER_SECOND = 2000;

export class BacklogMeter {
  #periodStartMs: number;
  #lineCount = 0;
  #readCount = 0;
  /** Whether the node's input has been queued throughout the period. */
  #isInputQueued = true;
  #behindMs = 0;

  constructor(nowMs: number) {
    this.#periodStartMs = nowMs;
  }

  /** Returns for how long the node has been behind without a break. */
  behindMs(nowMs: number): number {
    return nowMs - this.#periodStartMs < 2 * PERIOD_MS ? this.#behindMs : 0;
  }

  /**
   * Records one read of the node's output.
   *
   * @param isInputQueued Whether messages are waiting for room in the node's stdin.
   */
  recordRead(lineCount: number, isInputQueued: boolean, nowMs: number): void {
    this.#lineCount += lineCount;
    this.#readCount += 1;
    this.#isInputQueued &&= isInputQueued;
    const elapsedMs = nowMs - this.#periodStartMs;
    if (elapsedMs < PERIOD_MS) return;
    const linesPerSecond = (1000 * this.#lineCount) / elapsedMs;
    const isOutputQueued =
      linesPerSecond >= QUEUED_LINES_PER_SECOND &&
      this.#lineCount >= QUEUED_LINES_PER_READ * this.#readCount;
    const isBehind =
      isOutputQueued || (this.#isInputQueued && linesPerSecond >= ACTIVE_LINES_PER_SECOND);
    this.#behindMs = isBehind ? this.#behindMs + elapsedMs : 0;
    this.#periodStartMs = nowMs;
    this.#lineCount = 0;
    this.#readCount = 0;
    this.#isInputQueued = true;
  }
}
