/**
 * Async iterator over change events. Unread changes are coalesced per key, so a slow consumer sees
 * only the latest one and the queue never exceeds the number of keys.
 *
 * @module
 */

export class ChangeQueue<C extends { readonly key: string }> implements AsyncIterableIterator<C> {
  readonly #pending = new Map<string, C>();
  readonly #onClose: () => void;
  /** Pending `next()` calls, oldest first. */
  readonly #readers: ((result: IteratorResult<C, undefined>) => void)[] = [];
  #isClosed = false;

  /** @param onClose Called when the consumer stops iterating. */
  constructor(onClose: () => void) {
    this.#onClose = onClose;
  }

  add(change: C): void {
    const reader = this.#readers.shift();
    if (reader === undefined) this.#pending.set(change.key, change);
    else reader({ done: false, value: change });
  }

  next(): Promise<IteratorResult<C, undefined>> {
    const [first] = this.#pending.values();
    if (first !== undefined) {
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
