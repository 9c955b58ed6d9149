/**
 * Virtual clock. Time is frozen while code runs and then jumps to the next timer, so runs are
 * deterministic and never wait.
 *
 * @module
 */
import { promiseHooks } from "node:v8";
import { TimerQueue } from "./timer_queue.ts";
import type { Cancel, Clock } from "./clock.ts";

/**
 * Number of timers to fire before yielding to the event loop, so that Ctrl-C and progress output
 * keep working.
 */
const STEPS_PER_TURN = 10_000;

/** Clock that advances only inside {@linkcode run}. */
export class VirtualClock implements Clock {
  readonly #timers = new TimerQueue();
  readonly #onTurn: (nowNs: number) => void;
  #nowNs = 0;

  /** @param onTurn Called every `STEPS_PER_TURN` steps, typically several times per second. */
  constructor(onTurn: (nowNs: number) => void = () => {}) {
    this.#onTurn = onTurn;
  }

  nowNs(): number {
    return this.#nowNs;
  }

  at(dueNs: number, action: () => void): Cancel {
    return this.#timers.add(Math.max(dueNs, this.#nowNs), action);
  }

  /**
   * Advances time until `work` settles. Pending microtasks run before each timer. Waiting for
   * microtasks is slow, so the clock waits only if the previous timer created or settled a promise.
   *
   * @throws Error if `work` is still pending when no timers remain. Errors from `work` are
   *   rethrown.
   */
  async run<T>(work: () => Promise<T>): Promise<T> {
    let touched = true;
    const touch = (): void => {
      touched = true;
    };
    const unhook = promiseHooks.createHook({ init: touch, settled: touch }) as () => void;
    try {
      const progress = { isDone: false };
      const markDone = (): void => {
        progress.isDone = true;
      };
      const result = work();
      result.then(markDone, markDone);
      for (let step = 1; !progress.isDone; step++) {
        if (touched || step % STEPS_PER_TURN === 0) {
          await drainMicrotasks();
          touched = false;
          if (progress.isDone) break;
        }
        if (step % STEPS_PER_TURN === 0) this.#onTurn(this.#nowNs);
        if (!this.#step())
          throw new Error("deadlock: the run is still waiting but no timers are pending");
      }
      return await result;
    } finally {
      unhook();
    }
  }

  /** Fires the next timer. Returns false if there is none. */
  #step(): boolean {
    const dueNs = this.#timers.nextNs;
    const action = this.#timers.take(dueNs);
    if (action === undefined) return false;
    this.#nowNs = dueNs;
    action();
    return true;
  }
}

/** The real `setImmediate`, saved before the global is replaced for the module under test. */
const { setImmediate: realSetImmediate } = globalThis;

/** Yields to the event loop, which drains the microtask queue. */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => void realSetImmediate(resolve));
}
