/**
 * The timers that the protocol has set on the robots of one process. They share one Node timer,
 * because Node's own can fire early and out of order.
 *
 * @module
 */
import type { Cancel } from "../../lib/environment.ts";
import { DELAY_MS_MAX } from "../../lib/faults/plan.ts";
import type { TimerCounts } from "../../lib/gossip/waits.ts";
import { after, monotonicNowMs } from "../../lib/platform/clock.ts";
import { TimerQueue } from "../../lib/timer_queue.ts";

/** Timers per turn of the event loop, so that an overloaded process still reads its messages. */
const TIMERS_PER_TURN = 1024;

export class GroupTimers {
  readonly #queue = new TimerQueue();
  readonly #counts: TimerCounts;
  readonly #beforeTimer: () => void;
  /** The timers of this turn that have yet to be counted. */
  readonly #fired: (readonly [dueAtMs: number, delayMs: number])[] = [];
  #wakesAtMs = Infinity;
  #cancelWake: Cancel | undefined;
  #resumedAtMs = 0;
  readonly #onResumed = (): void => void (this.#resumedAtMs = monotonicNowMs());

  constructor(counts: TimerCounts, beforeTimer: () => void) {
    this.#counts = counts;
    this.#beforeTimer = beforeTimer;
  }

  /** Calls `action` once `delayMs` have passed since `fromMs`, and never synchronously. */
  add(fromMs: number, delayMs: number, action: () => void): Cancel {
    if (this.#cancelWake === undefined) process.on("SIGCONT", this.#onResumed);
    const dueAtMs = fromMs + delayMs;
    const cancel = this.#queue.add(dueAtMs, () => {
      this.#fired.push([dueAtMs, delayMs]);
      this.#beforeTimer();
      action();
    });
    if (dueAtMs < this.#wakesAtMs) this.#wakeAt(dueAtMs);
    return cancel;
  }

  close(): void {
    this.#cancelWake?.();
    this.#queue.clear();
    process.off("SIGCONT", this.#onResumed);
  }

  #wakeAt(atMs: number): void {
    this.#cancelWake?.();
    this.#wakesAtMs = atMs;
    const waitMs = Math.min(Math.ceil(atMs - monotonicNowMs()), DELAY_MS_MAX);
    this.#cancelWake = after(waitMs, () => this.#fireDue());
  }

  #fireDue(): void {
    const nowMs = monotonicNowMs();
    for (let i = 0; i < TIMERS_PER_TURN && this.#queue.nextDue <= nowMs; i++)
      this.#queue.take(nowMs)!();
    const fired = this.#fired.splice(0);
    // A pause is not overload. Its SIGCONT is handled only after the timers that it has held up.
    setImmediate(() => {
      for (const [dueAtMs, delayMs] of fired)
        this.#counts.add(nowMs - Math.max(dueAtMs, this.#resumedAtMs), delayMs);
    });
    this.#wakesAtMs = Infinity;
    if (this.#queue.size > 0) this.#wakeAt(this.#queue.nextDue);
  }
}
