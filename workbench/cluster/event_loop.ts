/**
 * The event loop of a simulated process. All timers and I/O callbacks pass through it, so pausing
 * or stopping it suspends the whole process.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";

/** Time added to every delay, so that a loop of zero-delay timers cannot stop the clock. */
const TURN_MS = 0.01;

export class EventLoop {
  readonly #clock: Pick<Environment, "nowMs" | "after">;
  /** Callbacks that became due during a pause. */
  readonly #backlog: (() => void)[] = [];
  #state: "running" | "paused" | "stopped" = "running";
  /** The value at which the monotonic clock stands still while the machine is suspended. */
  #frozenMs: number | undefined;
  /** Total time that the monotonic clock has not counted. */
  #sleptMs = 0;

  constructor(clock: Pick<Environment, "nowMs" | "after">) {
    this.#clock = clock;
  }

  get isSuspended(): boolean {
    return this.#frozenMs !== undefined;
  }

  /** Returns the monotonic time, which does not advance while the machine is suspended. */
  nowMs(): number {
    return this.#frozenMs ?? this.#clock.nowMs() - this.#sleptMs;
  }

  get state(): "running" | "paused" | "stopped" {
    return this.#state;
  }

  /** Runs `callback` now, defers it if the loop is paused, or discards it if the loop is stopped. */
  dispatch(callback: () => void): void {
    if (this.#state === "running") callback();
    else if (this.#state === "paused") this.#backlog.push(callback);
  }

  /** Dispatches `callback` after a delay on the monotonic clock. */
  after(delayMs: number, callback: () => void): Cancel {
    const dueMs = this.nowMs() + delayMs;
    const sleptMs = this.#sleptMs;
    let isCanceled = false;
    const fire = (): void => {
      if (isCanceled) return;
      if (this.#sleptMs === sleptMs) callback();
      else cancel = this.after(dueMs - this.nowMs(), callback);
    };
    let cancel = this.#clock.after(Math.max(0, delayMs) + TURN_MS, () => this.dispatch(fire));
    return () => {
      isCanceled = true;
      cancel();
    };
  }

  /** Resolves after a delay, or never if the loop stops first. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.after(delayMs, resolve));
  }

  pause(): void {
    if (this.#state === "running") this.#state = "paused";
  }

  /** Pauses the loop and stops its monotonic clock. */
  suspend(): void {
    if (this.#state === "running") this.#frozenMs = this.nowMs();
    this.pause();
  }

  resume(): void {
    if (this.#state !== "paused") return;
    if (this.#frozenMs !== undefined) this.#sleptMs = this.#clock.nowMs() - this.#frozenMs;
    this.#frozenMs = undefined;
    this.#state = "running";
    // One timer per callback lets microtasks run in between, as in Node.js.
    for (const callback of this.#backlog.splice(0)) this.after(0, callback);
  }

  stop(): void {
    this.#state = "stopped";
    this.#backlog.length = 0;
  }
}
