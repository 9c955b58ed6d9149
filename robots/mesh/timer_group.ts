/**
 * A group of timers that can be canceled together, so that none keeps the process alive after
 * shutdown.
 *
 * @module
 */
import type { Cancel } from "../engine/environment.ts";
import { REAL_TIME } from "../platform/clock.ts";

export class TimerGroup {
  readonly #running = new Set<Cancel>();

  readonly after = (delayMs: number, action: () => void): Cancel => {
    const cancel = REAL_TIME.after(delayMs, () => {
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

  cancelAll(): void {
    for (const cancel of this.#running) cancel();
  }
}
