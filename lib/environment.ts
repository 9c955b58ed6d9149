/**
 * Abstraction over clocks, randomness and timers, so that code can run in real or virtual time.
 *
 * @module
 */

/** Cancels a timer; has no effect after it has fired. */
export type Cancel = () => void;

/** The clock, random number generator and timers available to a node. */
export interface Environment {
  /** Returns milliseconds since an arbitrary fixed epoch. Clocks may differ between nodes. */
  readonly nowMs: () => number;
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number;
  /**
   * Schedules `action` to run after `delayMs` milliseconds. The action is never called
   * synchronously. The delay must be non-negative and may be `Infinity`.
   */
  readonly after: (delayMs: number, action: () => void) => Cancel;
}
