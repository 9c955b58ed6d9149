/**
 * Common interface for the real and virtual clocks. A test schedules all of its timers through this
 * interface.
 *
 * @module
 */

import type { Cancel } from "../../lib/environment.ts";

export type { Cancel };

export interface Clock {
  /** Nanoseconds since the run began. */
  nowNs(): number;
  /**
   * Schedules `action` to run at `dueNs`, or as soon as possible if that time has passed. The
   * action never runs synchronously. Timers that are due at the same time fire in the order in
   * which they were set.
   */
  at(dueNs: number, action: () => void): Cancel;
}

export const NS_PER_MS = 1_000_000;
export const NS_PER_S = 1_000_000_000;

/** Resolves after `ns` nanoseconds. */
export function sleep(clock: Clock, ns: number): Promise<void> {
  return new Promise((resolve) => void clock.at(clock.nowNs() + ns, resolve));
}

/** Formats nanoseconds as seconds, such as `3.210 s`. */
export function formatTimestamp(ns: number): string {
  return `${(ns / NS_PER_S).toFixed(3)} s`;
}
