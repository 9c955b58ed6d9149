/**
 * The clock and timers of the runtime: pure rooms get them as arguments.
 *
 * @module
 */
import type { Cancel, Environment } from "../engine/surroundings.ts";

/** Milliseconds that never go back, on the scale of the Unix epoch. */
export function monotonicNowMs(): number {
  return performance.timeOrigin + performance.now();
}

/** Calls `action` in `delayMs`, 24 days at most, and never at once. */
export function after(delayMs: number, action: () => void): Cancel {
  if (delayMs <= 0) {
    const immediate = setImmediate(action);
    return () => clearImmediate(immediate);
  }
  const timer = setTimeout(action, delayMs);
  return () => clearTimeout(timer);
}

/** Time, chance and timers of this machine. */
export const REAL_TIME: Environment = { nowMs: monotonicNowMs, random: Math.random, after };
