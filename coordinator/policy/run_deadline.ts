/**
 * Decides when a run times out. The coordinator enforces the deadline, and hosts do in its absence.
 *
 * @module
 */
import { MESSAGES_PER_EXCHANGE } from "../../lib/gossip/measurements.ts";
import type { ActiveFaults } from "../../robots/redis/fault_store.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";

/** The times, all on one clock, on which the deadline depends. */
export interface RunTimes {
  /** When the current attempt was opened. The wait for its robots counts toward the timeout. */
  readonly openedAtMs: number;
  /** Time from the opening of the first attempt to that of the current one. @default 0 */
  readonly earlierAttemptsMs?: number | undefined;
  /** Whether the run is waiting for the user to start it. @default false */
  readonly isPaused?: boolean | undefined;
  /** When a part of the secret last reached a robot or Redis. @default Infinity, for unknown */
  readonly activityAtMs?: number;
  /** When a robot last got further than ever before. @default `openedAtMs` */
  readonly progressAtMs?: number;
  /** Time zero, from which the faults count. @default none, as gossip has not started */
  readonly startedAtMs?: number | undefined;
  /** The faults that the default timeout waits for. @default none */
  readonly faults?: ActiveFaults | undefined;
  /** The longest upload of a declared size, which the default timeout could not foresee. @default 0 */
  readonly declaredUploadMsMax?: number;
}

/** Returns the time at which the run ends unless it makes more progress. All attempts share it. */
export function runDeadlineMs(
  { timeoutMs, idleTimeoutMs }: Pick<RunConfig, "timeoutMs" | "idleTimeoutMs">,
  times: RunTimes,
): number {
  const { openedAtMs, earlierAttemptsMs = 0, isPaused } = times;
  const { activityAtMs = Infinity, progressAtMs = openedAtMs, startedAtMs, faults } = times;
  if (isPaused) return Infinity;
  const limitMs = openedAtMs - earlierAttemptsMs + timeoutMs;
  if (idleTimeoutMs === undefined) return limitMs;
  const idleMs = idleTimeoutMs + MESSAGES_PER_EXCHANGE * (times.declaredUploadMsMax ?? 0);
  const idleAfter = (atMs: number): number => Math.max(atMs, openedAtMs) + idleMs;
  // Robots that keep crashing could repeat their work forever, so activity alone has a limit.
  const deadlineMs = Math.max(Math.min(limitMs, idleAfter(activityAtMs)), idleAfter(progressAtMs));
  if (startedAtMs === undefined || faults === undefined) return deadlineMs;
  // A new plan can end a fault early, and the robots then need time to recover too.
  const healedAtMs = Math.max(faults.sinceMs, startedAtMs + faults.untilMs);
  return Math.max(deadlineMs, idleAfter(healedAtMs)) + faults.stallMs;
}
