/**
 * Async iterator over change events. Unread changes are coalesced per key, so a slow consumer sees
 * only the latest one and the queue never exceeds the number of keys.
 *
 * @module
 */

export class ChangeQueue<C extends { readonly key: string }> implements AsyncIterableIterator<C> {
  #pending = new Backlog<C>();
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
    if (reader === undefined) this.#pending.push(change);
    else reader({ done: false, value: change });
  }

  next(): Promise<IteratorResult<C, undefined>> {
    const value = this.#pending.shift();
    if (value !== undefined) return Promise.resolve({ done: false, value });
    if (this.#isClosed) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => void this.#readers.push(resolve));
  }

  return(): Promise<IteratorResult<C, undefined>> {
    this.#isClosed = true;
    this.#pending = new Backlog();
    for (const reader of this.#readers.splice(0)) reader({ done: true, value: undefined });
    this.#onClose();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

interface ListNode<C> {
  readonly change: C;
  previous: ListNode<C> | undefined;
  next: ListNode<C> | undefined;
}

/**
 * The latest unread change of each key, oldest first. The order is kept in a linked list, because
 * repeatedly deleting and reinserting a key of a `Map` takes time proportional to its size in V8.
 */
class Backlog<C extends { readonly key: string }> {
  readonly #byKey = new Map<string, ListNode<C>>();
  #first: ListNode<C> | undefined;
  #last: ListNode<C> | undefined;

  push(change: C): void {
    const replaced = this.#byKey.get(change.key);
    if (replaced !== undefined) this.#unlink(replaced);
    const node = { change, previous: this.#last, next: undefined };
    if (this.#last === undefined) this.#first = node;
    else this.#last.next = node;
    this.#last = node;
    this.#byKey.set(change.key, node);
  }

  shift(): C | undefined {
    const node = this.#first;
    if (node === undefined) return undefined;
    this.#unlink(node);
    this.#byKey.delete(node.change.key);
    return node.change;
  }

  #unlink({ previous, next }: ListNode<C>): void {
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
  }
}
