/**
 * Binary min-heap of timers, in any unit of time. Timers with equal deadlines fire in insertion order.
 *
 * @module
 */
import type { Cancel } from "./environment.ts";

interface Timer {
  readonly due: number;
  /** Insertion order, used to break ties. */
  readonly order: number;
  /** The timer's callback, or `undefined` once the timer has fired or been canceled. */
  action: (() => void) | undefined;
}

/** Fewer canceled timers are not worth removing early. */
const CANCELED_TIMERS_MIN = 1024;

export class TimerQueue {
  #heap: Timer[] = [];
  #added = 0;
  #size = 0;

  /** Number of pending timers. */
  get size(): number {
    return this.#size;
  }

  /** Earliest deadline, or `Infinity` if the queue is empty. */
  get nextDue(): number {
    while (this.#heap.length > 0 && this.#heap[0]!.action === undefined) pop(this.#heap);
    return this.#heap[0]?.due ?? Infinity;
  }

  add(due: number, action: () => void): Cancel {
    const timer: Timer = { due, order: this.#added++, action };
    // Long timers that are canceled again and again must not pile up. A sorted array is a heap.
    if (this.#heap.length > 2 * this.#size + CANCELED_TIMERS_MIN)
      this.#heap = this.#heap
        .filter((each) => each.action)
        .sort((a, b) => (isBefore(a, b) ? -1 : 1));
    push(this.#heap, timer);
    this.#size += 1;
    return () => {
      if (timer.action === undefined) return;
      timer.action = undefined;
      this.#size -= 1;
    };
  }

  /** Removes and returns the earliest action that is due at `now`. */
  take(now: number): (() => void) | undefined {
    if (this.nextDue > now || this.#size === 0) return undefined;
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
  return a.due === b.due ? a.order < b.order : a.due < b.due;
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
