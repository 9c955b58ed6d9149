/**
 * Binary min-heap of timers. Timers with equal deadlines fire in insertion order.
 *
 * @module
 */
import type { Cancel } from "./clock.ts";

interface Timer {
  readonly dueNs: number;
  /** Insertion order, used to break ties. */
  readonly order: number;
  /** The timer's callback, or `undefined` once the timer has fired or been canceled. */
  action: (() => void) | undefined;
}

export class TimerQueue {
  readonly #heap: Timer[] = [];
  #added = 0;
  #size = 0;

  /** Number of pending timers. */
  get size(): number {
    return this.#size;
  }

  /** Earliest deadline, or `Infinity` if the queue is empty. */
  get nextNs(): number {
    while (this.#heap.length > 0 && this.#heap[0]!.action === undefined) pop(this.#heap);
    return this.#heap[0]?.dueNs ?? Infinity;
  }

  add(dueNs: number, action: () => void): Cancel {
    const timer: Timer = { dueNs, order: this.#added++, action };
    push(this.#heap, timer);
    this.#size += 1;
    return () => {
      if (timer.action === undefined) return;
      timer.action = undefined;
      this.#size -= 1;
    };
  }

  /** Removes and returns the earliest action that is due at `nowNs`. */
  take(nowNs: number): (() => void) | undefined {
    if (this.nextNs > nowNs || this.#size === 0) return undefined;
    const timer = pop(this.#heap)!;
    const { action } = timer;
    timer.action = undefined;
    this.#size -= 1;
    return action;
  }

  clear(): void {
    for (const timer of this.#heap) timer.action = undefined;
    this.#heap.length = 0;
    this.#size = 0;
  }
}

function isBefore(a: Timer, b: Timer): boolean {
  return a.dueNs === b.dueNs ? a.order < b.order : a.dueNs < b.dueNs;
}

/**
 * Inserts a timer and sifts it up to maintain the heap invariant: entry i precedes entries 2i + 1
 * and 2i + 2.
 */
function push(heap: Timer[], timer: Timer): void {
  let index = heap.push(timer) - 1;
  while (index > 0) {
    const parent = (index - 1) >> 1;
    if (!isBefore(timer, heap[parent]!)) break;
    heap[index] = heap[parent]!;
    index = parent;
  }
  heap[index] = timer;
}

function pop(heap: Timer[]): Timer | undefined {
  const first = heap[0];
  const last = heap.pop();
  if (first === undefined || last === undefined || heap.length === 0) return first;
  let index = 0;
  for (;;) {
    let child = 2 * index + 1;
    if (child >= heap.length) break;
    if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child += 1;
    if (!isBefore(heap[child]!, last)) break;
    heap[index] = heap[child]!;
    index = child;
  }
  heap[index] = last;
  return first;
}
