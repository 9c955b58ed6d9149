/**
 * Time, randomness and timers, by the wall clock or in virtual time.
 *
 * @module
 */

/** Cancels a timer; has no effect after it has fired. */
export type Cancel = () => void;

export interface Environment {
  /** Milliseconds since any fixed moment. Nodes may disagree. */
  readonly nowMs: () => number;
  /** A number uniform in [0, 1). */
  readonly random: () => number;
  /** Calls `action` later, never at once. `delayMs` is 0 or more, and may be infinite. */
  readonly after: (delayMs: number, action: () => void) => Cancel;
}
