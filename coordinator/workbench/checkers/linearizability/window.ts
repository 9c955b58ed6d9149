/**
 * Tracks the operations that are pending at each completion in a history. Each occupies a reusable
 * slot while pending, so a set of them takes a few bits regardless of the history's length.
 *
 * @module
 */

/**
 * The interval in which an operation may take effect. `completedAt` is Infinity if it is
 * indeterminate.
 */
export interface OperationSpan {
  readonly invokedAt: number;
  readonly completedAt: number;
}

/** A model action with the interval in which it may take effect. */
export interface TimedAction extends OperationSpan {
  readonly action: number;
}

export const NO_OPERATION = -1;

/**
 * A sliding window over a history, positioned just before the completion of its front operation.
 * Operations are identified by rank, their position in completion order.
 */
export class OperationWindow {
  /** Indexes of the completed spans, in completion order. */
  readonly ranks: readonly number[];
  /** Peak number of concurrent operations. */
  readonly slots: number;
  /**
   * The operation in each slot, identified by its position in completion order, or
   * {@linkcode NO_OPERATION}.
   */
  readonly open: Int32Array;
  readonly #slotOf: Int32Array;
  /**
   * The operations in invocation order and, for each operation, how many had been invoked when it
   * completed.
   */
  readonly #arrivals: Int32Array;
  readonly #arrived: Int32Array;
  #front = 0;

  constructor(spans: readonly OperationSpan[]) {
    const indexes = [...spans.keys()].filter((index) => spans[index]!.completedAt !== Infinity);
    this.ranks = indexes.toSorted((a, b) => spans[a]!.completedAt - spans[b]!.completedAt);
    const invokedAt = this.ranks.map((index) => spans[index]!.invokedAt);
    const arrivals = [...invokedAt.keys()].sort((a, b) => invokedAt[a]! - invokedAt[b]!);
    this.#arrivals = Int32Array.from(arrivals);
    this.#arrived = new Int32Array(arrivals.length);
    this.#slotOf = new Int32Array(arrivals.length);
    const free: number[] = [];
    let slots = 0;
    let arrived = 0;
    for (const [rank, index] of this.ranks.entries()) {
      const { completedAt } = spans[index]!;
      while (arrived < arrivals.length && invokedAt[arrivals[arrived]!]! < completedAt) {
        this.#slotOf[arrivals[arrived]!] = free.pop() ?? slots++;
        arrived += 1;
      }
      this.#arrived[rank] = arrived;
      free.push(this.#slotOf[rank]!);
    }
    this.slots = slots;
    this.open = new Int32Array(slots).fill(NO_OPERATION);
    if (arrivals.length > 0) this.#arrive(0, this.#arrived[0]!);
  }

  slotOf(rank: number): number {
    return this.#slotOf[rank]!;
  }

  /**
   * Moves the window to just before operation `rank` completes. The cost is proportional to the
   * distance moved.
   */
  moveTo(rank: number): void {
    while (this.#front < rank) {
      this.open[this.#slotOf[this.#front]!] = NO_OPERATION;
      this.#front += 1;
      this.#arrive(this.#arrived[this.#front - 1]!, this.#arrived[this.#front]!);
    }
    while (this.#front > rank) {
      const last = this.#arrived[this.#front]!;
      for (let i = this.#arrived[this.#front - 1]!; i < last; i++) {
        this.open[this.#slotOf[this.#arrivals[i]!]!] = NO_OPERATION;
      }
      this.#front -= 1;
      this.open[this.#slotOf[this.#front]!] = this.#front;
    }
  }

  #arrive(from: number, to: number): void {
    for (let i = from; i < to; i++) {
      const rank = this.#arrivals[i]!;
      this.open[this.#slotOf[rank]!] = rank;
    }
  }
}
