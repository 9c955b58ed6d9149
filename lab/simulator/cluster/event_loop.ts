/**
 * The event loop of a simulated process. All timers and I/O callbacks pass through it, so pausing
 * or stopping it suspends the whole process.
 *
 * @module
 */
import type { Cancel, Environment } from "../../../lib/environment.ts";

/** Time added to every delay, so that a loop of zero-delay timers cannot stop the clock. */
const TURN_MS = 0.01;

export class EventLoop {
  readonly #after: Environment["after"];
  /** Callbacks that became due during a pause. */
  readonly #backlog: (() => void)[] = [];
  #state: "running" | "paused" | "stopped" = "running";

  constructor(after: Environment["after"]) {
    this.#after = after;
  }

  get state(): "running" | "paused" | "stopped" {
    return this.#state;
  }

  /** Runs `callback` now, defers it if the loop is paused, or discards it if the loop is stopped. */
  dispatch(callback: () => void): void {
    if (this.#state === "running") callback();
    else if (this.#state === "paused") this.#backlog.push(callback);
  }

  /** Dispatches `callback` after a delay. Canceling has no effect once it has been deferred. */
  after(delayMs: number, callback: () => void): Cancel {
    return this.#after(Math.max(0, delayMs) + TURN_MS, () => this.dispatch(callback));
  }

  /** Resolves after a delay, or never if the loop stops first. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.after(delayMs, resolve));
  }

  pause(): void {
    if (this.#state === "running") this.#state = "paused";
  }

  resume(): void {
    if (this.#state !== "paused") return;
    this.#state = "running";
    // One timer per callback lets microtasks run in between, as in Node.js.
    for (const callback of this.#backlog.splice(0)) this.after(0, callback);
  }

  stop(): void {
    this.#state = "stopped";
    this.#backlog.length = 0;
  }
}
