/**
 * The real clock and timers, for injection into I/O-free modules.
 *
 * @module
 */
import type { Cancel, Environment } from "../environment.ts";

/** Returns monotonic time in milliseconds since the Unix epoch. */
export function monotonicNowMs(): number {
  return performance.timeOrigin + performance.now();
}

/** Schedules `action` after `delayMs` (at most 24 days). Never calls it synchronously. */
export function after(delayMs: number, action: () => void): Cancel {
  if (delayMs <= 0) {
    const immediate = setImmediate(action);
    return () => clearImmediate(immediate);
  }
  const timer = setTimeout(action, delayMs);
  return () => clearTimeout(timer);
}

/** An environment backed by the system clock, `Math.random` and real timers. */
export const REAL_TIME: Environment = { nowMs: monotonicNowMs, random: () => Math.random(), after };
