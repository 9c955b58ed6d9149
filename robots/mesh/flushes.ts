/**
 * Tracks pending `flush()` calls so that they can be rejected on close or disk failure.
 *
 * @module
 */
export class Flushes {
  readonly #pending = new Set<(reason: Error) => void>();

  /** Starts a flush. `start` receives a callback to invoke once all previous writes are durable. */
  add(start: (done: () => void) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#pending.add(reject);
      start(() => {
        this.#pending.delete(reject);
        resolve();
      });
    });
  }

  /** Rejects all pending flushes. */
  rejectAll(reason: Error): void {
    for (const reject of this.#pending) reject(reason);
    this.#pending.clear();
  }
}
