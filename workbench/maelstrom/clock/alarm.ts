/**
 * Timer with a precision of about 0.1 ms, implemented by a worker thread that sleeps until the
 * deadline. Node.js timers can fire up to 2 ms late, and busy waiting would take a CPU core away
 * from the nodes under test.
 *
 * @module
 */
import { Worker } from "node:worker_threads";

/** Special deadline value meaning that no deadline is set. */
export const NEVER_NS = 2n ** 62n;

/** Special deadline value that tells the worker thread to exit. */
export const STOP_NS = -1n;

/** Data passed to the worker thread. */
export interface AlarmThread {
  /** One-element shared array that holds the deadline, in nanoseconds since `startedNs`. */
  readonly cell: BigInt64Array<SharedArrayBuffer>;
  /** Start time according to `process.hrtime`, which all threads share. */
  readonly startedNs: bigint;
}

export class Alarm {
  readonly #cell = new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT));
  #deadlineNs = Infinity;

  constructor(startedNs: bigint, onFire: () => void) {
    this.#cell[0] = NEVER_NS;
    const workerData: AlarmThread = { cell: this.#cell, startedNs };
    const thread = new Worker(new URL("./alarm_thread.ts", import.meta.url), { workerData });
    thread.on("message", () => {
      this.#deadlineNs = Infinity;
      onFire();
    });
  }

  /**
   * Schedules the alarm for `dueNs`, unless it is already set for an earlier time. Callers must
   * tolerate early wakeups.
   */
  set(dueNs: number): void {
    if (dueNs >= this.#deadlineNs) return;
    this.#deadlineNs = dueNs;
    this.#notifyWorker(BigInt(Math.floor(dueNs)));
  }

  /** Stops the alarm permanently. */
  stop(): void {
    this.#deadlineNs = -Infinity;
    this.#notifyWorker(STOP_NS);
  }

  #notifyWorker(ns: bigint): void {
    Atomics.store(this.#cell, 0, ns);
    Atomics.notify(this.#cell, 0);
  }
}
