/**
 * A group of timers that can be canceled together, so that none keeps the process alive after
 * shutdown.
 *
 * @module
 */
import type { Cancel, Environment } from "./environment.ts";

export class TimerGroup {
  readonly #running = new Set<Cancel>();
  readonly #environment: Pick<Environment, "after">;
  #isCanceled = false;

  constructor(environment: Pick<Environment, "after">) {
    this.#environment = environment;
  }

  readonly after = (delayMs: number, action: () => void): Cancel => {
    if (this.#isCanceled) return () => {};
    const cancel = this.#environment.after(delayMs, () => {
      this.#running.delete(cancelOnce);
      action();
    });
    const cancelOnce = (): void => {
      this.#running.delete(cancelOnce);
      cancel();
    };
    this.#running.add(cancelOnce);
    return cancelOnce;
  };

  /** Cancels all pending timers and ignores any that are started later. */
  cancelAll(): void {
    this.#isCanceled = true;
    for (const cancel of this.#running) cancel();
  }
}
