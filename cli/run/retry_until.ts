/**
 * Retries that end when the process is stopped.
 *
 * @module
 */
import { UserError } from "../../robots/platform/user_error.ts";

/** Pause between two tries: robots may wait for days, many on one machine. */
const RETRY_MS = 500;

export class RetryUntil {
  readonly #endMs: number;
  readonly #onWait: (reason: string) => void;
  readonly #stopped = Promise.withResolvers<void>();
  #isStopped = false;
  #isFulfilled = false;
  #told: string | undefined;
  #hurry = (): void => {};

  /**
   * @param waitMs How long it retries.
   * @param onWait Called with the reason whenever that has changed.
   */
  constructor(waitMs: number, onWait: (reason: string) => void) {
    this.#endMs = performance.now() + waitMs;
    this.#onWait = onWait;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopped.resolve();
    this.#hurry();
  }

  /** Calls `fn` when it is stopped, also when it has been. */
  onStop(fn: () => void): void {
    void this.#stopped.promise.then(fn);
  }

  /** From now on an error is the end: there is nothing more to wait for. */
  fulfilled(): void {
    this.#isFulfilled = true;
  }

  /** Lets a moment pass before the next try, or less when it is stopped. */
  async pause(reason: string): Promise<void> {
    if (reason !== this.#told) this.#onWait((this.#told = reason));
    if (this.#isStopped) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, RETRY_MS);
      this.#hurry = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  /** Tries until it works, time is up (then it throws the last error), or it is stopped. */
  async untilDone<T>(attempt: () => Promise<T>): Promise<T | undefined> {
    while (!this.#isStopped) {
      try {
        return await attempt();
      } catch (error) {
        const hopeless = error instanceof UserError && error.exitCode === 2;
        const late = performance.now() + RETRY_MS > this.#endMs;
        if (this.#isFulfilled || hopeless || late) throw error;
        await this.pause(error instanceof Error ? error.message : String(error));
      }
    }
    return undefined;
  }
}
