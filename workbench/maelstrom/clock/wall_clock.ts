/**
 * Real-time clock. On an idle machine, timers fire within about 0.1 ms of their deadline without
 * busy waiting.
 *
 * @module
 */
import { TimerQueue } from "../../../lib/timer_queue.ts";
import { Alarm } from "./alarm.ts";
import type { Cancel, Clock } from "../../clock/clock.ts";

/**
 * Maximum number of timers to fire per event loop turn. This is a few milliseconds of work, so a
 * burst of timers cannot starve the nodes' I/O.
 */
const ACTIONS_PER_TURN = 1024;

/**
 * Time that the alarm thread needs to wake the main thread. The alarm is set early by this amount
 * to compensate.
 */
const WAKEUP_LATENCY_NS = 80_000;

/**
 * Waits shorter than this are handled by polling with `setImmediate`, because the alarm thread
 * wakes up too slowly.
 */
const POLL_THRESHOLD_NS = 2 * WAKEUP_LATENCY_NS;

/**
 * Clock that starts on construction and keeps the process alive until {@linkcode stop} is called.
 */
export class WallClock implements Clock {
  readonly #startedNs = process.hrtime.bigint();
  readonly #timers = new TimerQueue();
  readonly #alarm = new Alarm(this.#startedNs, () => this.#scheduleWakeup(this.#timers.nextDue));
  readonly #turn = (): void => this.#fireDueTimers();
  #isTurnScheduled = false;
  #isStopped = false;

  /** Number of pending timers. */
  get waiting(): number {
    return this.#timers.size;
  }

  /** Time by which the earliest pending timer is overdue, or 0. */
  get lagNs(): number {
    return Math.max(0, this.nowNs() - this.#timers.nextDue);
  }

  nowNs(): number {
    return Number(process.hrtime.bigint() - this.#startedNs);
  }

  at(dueNs: number, action: () => void): Cancel {
    if (this.#isStopped) return () => {};
    const cancel = this.#timers.add(dueNs, action);
    this.#scheduleWakeup(dueNs);
    return cancel;
  }

  /** Cancels all pending timers and ignores new ones. */
  stop(): void {
    this.#isStopped = true;
    this.#timers.clear();
    this.#alarm.stop();
  }

  #scheduleWakeup(dueNs: number): void {
    if (this.#isTurnScheduled || dueNs === Infinity) return;
    if (dueNs - this.nowNs() > POLL_THRESHOLD_NS) {
      this.#alarm.set(dueNs - WAKEUP_LATENCY_NS);
      return;
    }
    this.#isTurnScheduled = true;
    setImmediate(this.#turn);
  }

  /**
   * Fires the timers that are due. Timers that expire in the meantime wait for the next event loop
   * iteration, so that I/O is not starved.
   */
  #fireDueTimers(): void {
    this.#isTurnScheduled = false;
    const nowNs = this.nowNs();
    try {
      for (let done = 0; done < ACTIONS_PER_TURN; done++) {
        const action = this.#timers.take(nowNs);
        if (action === undefined) break;
        action();
      }
    } finally {
      this.#scheduleWakeup(this.#timers.nextDue);
    }
  }
}
