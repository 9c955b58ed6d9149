/**
 * Coalesces concurrent reads. If a read is already in progress, new callers wait and share the next
 * read, so results are never stale. At most one read is in flight and one is queued.
 *
 * @module
 */
export class SharedReads<T> {
  readonly #read: () => Promise<T>;
  #inFlight: Promise<unknown> = Promise.resolve();
  #next: Promise<T> | undefined;

  constructor(read: () => Promise<T>) {
    this.#read = read;
  }

  /** Returns the result of a read that starts after this call. Rejects if that read fails. */
  get(): Promise<T> {
    return (this.#next ??= this.#readNext());
  }

  async #readNext(): Promise<T> {
    // Ignore an error from the previous read, which is reported to that read's callers.
    await this.#inFlight.catch(() => {});
    const reading = this.#read();
    this.#inFlight = reading;
    this.#next = undefined;
    return reading;
  }
}
