/**
 * Decides when a run times out. The coordinator enforces the deadline, and hosts do in its absence.
 *
 * @module
 */
import type { RunConfig } from "../../robots/redis/run_config.ts";

/** The times, all on one clock, on which the deadline depends. */
export interface RunTimes {
  /** When the current attempt started. */
  readonly startedAtMs: number;
  /** Time from the start of the first attempt to that of the current one. @default 0 */
  readonly earlierAttemptsMs?: number | undefined;
  /** Whether the run is waiting for the user to start it. @default false */
  readonly isPaused?: boolean | undefined;
  /** When a part of the secret last reached a robot or Redis. @default Infinity, for unknown */
  readonly activityAtMs?: number;
  /** When a robot last got further than ever before. @default the start */
  readonly progressAtMs?: number;
}

/** Returns the time at which the run ends unless it makes more progress. All attempts share it. */
export function runDeadlineMs(
  { timeoutMs, idleTimeoutMs }: Pick<RunConfig, "timeoutMs" | "idleTimeoutMs">,
  times: RunTimes,
): number {
  const { startedAtMs, earlierAttemptsMs = 0, isPaused } = times;
  const { activityAtMs = Infinity, progressAtMs = startedAtMs } = times;
  if (isPaused) return Infinity;
  const limitMs = startedAtMs - earlierAttemptsMs + timeoutMs;
  if (idleTimeoutMs === undefined) return limitMs;
  const idleAfter = (atMs: number): number => Math.max(atMs, startedAtMs) + idleTimeoutMs;
  // Robots that keep crashing could repeat their work forever, so activity alone has a limit.
  return Math.max(Math.min(limitMs, idleAfter(activityAtMs)), idleAfter(progressAtMs));
}
