/**
 * Tracks which operations are pending at each point in a history. Each pending operation occupies a
 * reusable slot, so a set of pending operations fits in a few bits, no matter how long the history
 * is.
 *
 * @module
 */

/**
 * The interval in which an operation may take effect. `completedAt` is Infinity if the operation's
 * outcome is unknown.
 */
export interface OperationSpan {
  readonly invokedAt: number;
  readonly completedAt: number;
}

/** An action on the sequential model, and the time interval during which it may take effect. */
export interface TimedAction extends OperationSpan {
  readonly action: number;
  /** Whether the action may also not take effect at all, although it has completed. */
  readonly isOptional?: boolean;
}

export const NO_OPERATION = -1;

/**
 * A sliding window over a history. The window sits just before one operation's completion and holds
 * all operations pending at that moment. Operations are identified by rank (their position in
 * completion order).
 */
export class OperationWindow {
  /** Indexes of the completed operations, in completion order. */
  readonly ranks: readonly number[];
  /** Peak number of concurrent operations. */
  readonly slots: number;
  /**
   * The operation that occupies each slot, or {@linkcode NO_OPERATION} if the slot is free.
   * Operations are numbered in completion order.
   */
  readonly open: Int32Array;
  readonly #slotOf: Int32Array;
  /** The operations, sorted by invocation time. */
  readonly #invocationOrder: Int32Array;
  /** For each operation, the number of operations that were invoked before it completed. */
  readonly #invokedCounts: Int32Array;
  #front = 0;

  constructor(spans: readonly OperationSpan[]) {
    const indexes: number[] = [];
    for (let index = 0; index < spans.length; index++)
      if (spans[index]!.completedAt !== Infinity) indexes.push(index);
    this.ranks = indexes.sort((a, b) => spans[a]!.completedAt - spans[b]!.completedAt);
    const invokedAt = this.ranks.map((index) => spans[index]!.invokedAt);
    const invocationOrder = invokedAt
      .map((_, rank) => rank)
      .sort((a, b) => invokedAt[a]! - invokedAt[b]!);
    this.#invocationOrder = new Int32Array(invocationOrder);
    this.#invokedCounts = new Int32Array(invocationOrder.length);
    this.#slotOf = new Int32Array(invocationOrder.length);
    const free: number[] = [];
    let slots = 0;
    let invokedCount = 0;
    for (let rank = 0; rank < indexes.length; rank++) {
      const { completedAt } = spans[indexes[rank]!]!;
      while (
        invokedCount < invocationOrder.length &&
        invokedAt[invocationOrder[invokedCount]!]! < completedAt
      ) {
        this.#slotOf[invocationOrder[invokedCount]!] = free.pop() ?? slots++;
        invokedCount += 1;
      }
      this.#invokedCounts[rank] = invokedCount;
      free.push(this.#slotOf[rank]!);
    }
    this.slots = slots;
    this.open = new Int32Array(slots).fill(NO_OPERATION);
    if (invocationOrder.length > 0) this.#fillSlots(0, this.#invokedCounts[0]!);
  }

  slotOf(rank: number): number {
    return this.#slotOf[rank]!;
  }

  /**
   * Moves the window to just before the given operation completes. The cost is proportional to the
   * distance moved.
   */
  moveTo(rank: number): void {
    while (this.#front < rank) {
      this.open[this.#slotOf[this.#front]!] = NO_OPERATION;
      this.#front += 1;
      this.#fillSlots(this.#invokedCounts[this.#front - 1]!, this.#invokedCounts[this.#front]!);
    }
    while (this.#front > rank) {
      const last = this.#invokedCounts[this.#front]!;
      for (let i = this.#invokedCounts[this.#front - 1]!; i < last; i++) {
        this.open[this.#slotOf[this.#invocationOrder[i]!]!] = NO_OPERATION;
      }
      this.#front -= 1;
      this.open[this.#slotOf[this.#front]!] = this.#front;
    }
  }

  #fillSlots(from: number, to: number): void {
    for (let i = from; i < to; i++) {
      const rank = this.#invocationOrder[i]!;
      this.open[this.#slotOf[rank]!] = rank;
    }
  }
}
