/**
 * Combines concurrent reads: a caller during a read shares the next one, which begins after its
 * call, so that its result is fresh. At most one read is in progress and one waits.
 *
 * @module
 */
export class SharedReads<T> {
  readonly #read: () => Promise<T>;
  #underWay: Promise<unknown> = Promise.resolve();
  #next: Promise<T> | undefined;

  constructor(read: () => Promise<T>) {
    this.#read = read;
  }

  /** The result of a read that begins now or later. Rejects as it does. */
  get(): Promise<T> {
    return (this.#next ??= this.#afterThatUnderWay());
  }

  async #afterThatUnderWay(): Promise<T> {
    // Its callers handle the error.
    await this.#underWay.catch(() => {});
    const reading = this.#read();
    this.#underWay = reading;
    this.#next = undefined;
    return reading;
  }
}
