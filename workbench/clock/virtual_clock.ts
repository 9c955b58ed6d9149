/**
 * Virtual clock. Time is frozen while code runs and then jumps to the next timer, so runs are
 * deterministic and never wait. The clock advances only when no promise can make progress.
 *
 * @module
 */
import { TimerQueue } from "../../lib/timer_queue.ts";
import { unguarded } from "./unguarded.ts";
import type { Cancel, Clock } from "./clock.ts";

/** Number of timers between progress reports, which gives several reports per second. */
const STEPS_PER_REPORT = 10_000;

/**
 * Number of timers per event loop iteration. Node.js drains the microtask queue between immediates,
 * so a batch of them is as precise as one iteration per timer, and much faster.
 */
const STEPS_PER_BATCH = 128;

/** The real `setImmediate`. The global one throws while a module is under test. */
const realSetImmediate = unguarded(setImmediate);

/** Clock that advances only inside {@linkcode run}. */
export class VirtualClock implements Clock {
  readonly #timers = new TimerQueue();
  readonly #onProgress: (nowNs: number) => void;
  #nowNs = 0;
  #steps = 0;
  #isStepSkipped = false;

  /** @param onProgress Called periodically while the clock is running. */
  constructor(onProgress: (nowNs: number) => void = () => {}) {
    this.#onProgress = onProgress;
  }

  /** Number of timers that have fired. */
  get steps(): number {
    return this.#steps;
  }

  nowNs(): number {
    return this.#nowNs;
  }

  at(dueNs: number, action: () => void): Cancel {
    return this.#timers.add(Math.max(dueNs, this.#nowNs), action);
  }

  /**
   * Advances time until `work` settles. Pending microtasks run before each timer.
   *
   * @throws Error if `work` is still pending when no timers remain. Errors from `work` and from
   *   timers are rethrown.
   */
  async run<T>(work: () => Promise<T>): Promise<T> {
    const timerFailure = Promise.withResolvers<never>();
    const result = Promise.race([timerFailure.promise, work()]);
    const progress = { isDone: false };
    const markDone = (): void => {
      progress.isDone = true;
    };
    result.then(markDone, markDone);
    const step = (): void => {
      try {
        if (!progress.isDone) this.#step();
      } catch (error) {
        timerFailure.reject(error);
      }
    };
    while (!progress.isDone) {
      for (let i = 0; i < STEPS_PER_BATCH; i++) realSetImmediate(step);
      await new Promise((resolve) => void realSetImmediate(resolve));
    }
    return result;
  }

  /**
   * Makes the next step fire no timer. When a `nextTick` callback throws, Node.js runs one more
   * immediate before the remaining ticks and microtasks, and time must not advance ahead of them.
   */
  skipStep(): void {
    this.#isStepSkipped = true;
  }

  /** Fires the next timer. */
  #step(): void {
    if (this.#isStepSkipped) {
      this.#isStepSkipped = false;
      return;
    }
    const dueNs = this.#timers.nextDue;
    const action = this.#timers.take(dueNs);
    if (action === undefined)
      throw new Error("deadlock: the run is still waiting but no timers are pending");
    this.#nowNs = dueNs;
    this.#steps += 1;
    if (this.#steps % STEPS_PER_REPORT === 0) this.#onProgress(dueNs);
    action();
  }
}
