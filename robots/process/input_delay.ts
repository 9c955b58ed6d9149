/**
 * Input queue that simulates a slow robot. Without a `slow` fault, inputs are handled immediately.
 *
 * @module
 */

export interface SlowInputsOptions {
  /** Returns the delay for the next input, in milliseconds. Called once per input. */
  readonly slowMs: () => number;
  readonly waitingMax: number;
  /** Called when an input is dropped because the queue is full. */
  readonly onOverflow: () => void;
}

/** Handles a robot's inputs in FIFO order, each after its delay. */
export class SlowInputs {
  readonly #options: SlowInputsOptions;
  #waiting: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  constructor(options: SlowInputsOptions) {
    this.#options = options;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /**
   * Handles an input immediately if there is no delay, and queues it otherwise. Returns `false` if
   * the input was dropped.
   *
   * @param isDroppable Whether a full queue drops the input.
   */
  enqueue(handle: () => void, isDroppable = true): boolean {
    if (this.#closed) return false;
    const { slowMs, waitingMax, onOverflow } = this.#options;
    if (this.#timer === undefined) {
      const delayMs = slowMs();
      if (delayMs <= 0) {
        handle();
        return true;
      }
      this.#wait(delayMs);
    } else if (isDroppable && this.#waiting.length >= waitingMax) {
      onOverflow();
      return false;
    }
    this.#waiting.push(handle);
    return true;
  }

  remove(handle: () => void): void {
    const index = this.#waiting.indexOf(handle);
    if (index >= 0) this.#waiting.splice(index, 1);
  }

  /** Handles all queued inputs immediately. Called when the fault ends. */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const handle of waiting) if (!this.#closed) handle();
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#waiting = [];
  }

  #wait(delayMs: number): void {
    this.#timer = setTimeout(() => this.#serve(), delayMs);
  }

  #serve(): void {
    this.#timer = undefined;
    for (let handle = this.#waiting.shift(); handle !== undefined; handle = this.#waiting.shift()) {
      handle();
      if (this.#waiting.length === 0 || this.#closed) return;
      const delayMs = this.#options.slowMs();
      if (delayMs > 0) return this.#wait(delayMs);
    }
  }
}
