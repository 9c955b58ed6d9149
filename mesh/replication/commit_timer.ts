/**
 * Decides when local writes are committed: in the next turn of the event loop, unless the load is
 * sustained. A token bucket then limits the rate of commits, so that writes are batched.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";

/** Interval between commits under sustained load. */
const INTERVAL_MS = 5;

/** Number of commits that may follow each other without a delay. */
const BURST_MAX = 16;

export class CommitTimer {
  readonly #environment: Environment;
  readonly #commit: () => void;
  /** Time at which the bucket is full again. */
  #refilledAtMs = -Infinity;
  #cancel: Cancel | undefined;

  constructor(environment: Environment, commit: () => void) {
    this.#environment = environment;
    this.#commit = commit;
  }

  /** Schedules a commit, unless one is already scheduled. */
  start(): void {
    if (this.#cancel !== undefined) return;
    const { nowMs, after } = this.#environment;
    const delayMs = Math.max(0, this.#refilledAtMs - BURST_MAX * INTERVAL_MS - nowMs());
    this.#cancel = after(delayMs, () => {
      this.#cancel = undefined;
      this.#refilledAtMs = Math.max(this.#refilledAtMs, nowMs()) + INTERVAL_MS;
      this.#commit();
    });
  }

  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }
}
