/**
 * Async iterator over change events. Unread changes are coalesced per key, so a slow consumer sees
 * only the latest one and the queue never exceeds the number of keys.
 *
 * @module
 */

const ADDS_PER_ITERATOR = 1024;

export class ChangeQueue<C extends { readonly key: string }> implements AsyncIterableIterator<C> {
  readonly #pending = new Map<string, C>();
  /** A live iterator. A new one for each read would rescan deleted slots, in quadratic time. */
  #unread: Iterator<C, undefined> | undefined;
  readonly #onClose: () => void;
  /** Pending `next()` calls, oldest first. */
  readonly #readers: ((result: IteratorResult<C, undefined>) => void)[] = [];
  #addCount = 0;
  #isClosed = false;

  /** @param onClose Called when the consumer stops iterating. */
  constructor(onClose: () => void) {
    this.#onClose = onClose;
  }

  add(change: C): void {
    const reader = this.#readers.shift();
    // An idle iterator would retain every table that the map has outgrown.
    if (++this.#addCount % ADDS_PER_ITERATOR === 0) this.#unread = undefined;
    // Move the key to the end, so that the remaining changes stay in order.
    this.#pending.delete(change.key);
    if (reader === undefined) this.#pending.set(change.key, change);
    else reader({ done: false, value: change });
  }

  next(): Promise<IteratorResult<C, undefined>> {
    if (this.#pending.size > 0) {
      const first = (this.#unread ??= this.#pending.values()).next().value!;
      this.#pending.delete(first.key);
      return Promise.resolve({ done: false, value: first });
    }
    if (this.#isClosed) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => void this.#readers.push(resolve));
  }

  return(): Promise<IteratorResult<C, undefined>> {
    this.#isClosed = true;
    this.#pending.clear();
    for (const reader of this.#readers.splice(0)) reader({ done: true, value: undefined });
    this.#onClose();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
