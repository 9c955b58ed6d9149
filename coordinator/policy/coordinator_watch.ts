/**
 * Decides after each of a host's polls whether the run still has a coordinator. A live coordinator
 * enforces the run's deadline, and the hosts do so only in its absence.
 *
 * Polls are counted instead of time, because the time that a host was frozen says nothing about the
 * coordinator.
 *
 * @module
 */
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { runDeadlineMs, type RunTimes } from "./run_deadline.ts";

/** How long a run without a coordinator may continue past its deadline. */
const GRACE_MS = 10_000;

/** Number of consecutive failed polls that are worth a warning. A reconnect causes fewer. */
const FAILURES_BEFORE_WARNING = 4;

/** Number of polls after which a coordinator is absent. A live one renews an expired lease sooner. */
const ABSENT_POLLS = 8;

/** The memory between two polls. */
export interface CoordinatorWatch {
  /** When the coordinator last held its lease, or else when the host was created. */
  readonly seenAtMs: number;
  /** Number of polls since then that found no lease. */
  readonly absentPolls: number;
  /** Number of consecutive polls that have failed. */
  readonly failedPolls: number;
}

/** Whether a poll found the coordinator's lease, or why it failed. */
export type CoordinatorPoll =
  | { readonly kind: "present" | "absent" }
  | { readonly kind: "failed"; readonly error: string };

export interface WatchFacts {
  readonly poll: CoordinatorPoll;
  readonly config: Pick<RunConfig, "timeoutMs" | "idleTimeoutMs">;
  readonly times: Omit<RunTimes, "progressAtMs">;
  readonly nowMs: number;
}

/** A log record that tells the user that the coordinator or Redis has gone or come back. */
export type WatchWarning =
  | { readonly event: "coordinator-present" | "redis-recovered" }
  | { readonly event: "coordinator-absent"; readonly runFailsInMs: number }
  | { readonly event: "waiting-for-redis"; readonly error: string };

export interface WatchDecision {
  /** The value for the next call. */
  readonly watch: CoordinatorWatch;
  readonly warnings: readonly WatchWarning[];
  /** Whether the host must end the run, because its deadline has passed and nobody else will. */
  readonly isOverdue: boolean;
}

/** Takes the result of one poll into account. */
export function watchCoordinator(previous: CoordinatorWatch, facts: WatchFacts): WatchDecision {
  const { poll, nowMs } = facts;
  const watch = countPoll(previous, facts);
  // A host reads no events, so it assumes that the run made progress while it had a coordinator.
  const deadlineMs = runDeadlineMs(facts.config, { ...facts.times, progressAtMs: watch.seenAtMs });
  const leftMs = Math.max(deadlineMs, watch.seenAtMs) + GRACE_MS - nowMs;

  const warnings: WatchWarning[] = [];
  if (poll.kind === "present" && previous.absentPolls >= ABSENT_POLLS)
    warnings.push({ event: "coordinator-present" });
  if (poll.kind === "absent" && watch.absentPolls === ABSENT_POLLS)
    warnings.push({ event: "coordinator-absent", runFailsInMs: Math.round(leftMs) });
  if (poll.kind === "failed" && watch.failedPolls === FAILURES_BEFORE_WARNING)
    warnings.push({ event: "waiting-for-redis", error: poll.error });
  if (poll.kind !== "failed" && previous.failedPolls >= FAILURES_BEFORE_WARNING)
    warnings.push({ event: "redis-recovered" });

  const isUnattended = watch.absentPolls + watch.failedPolls >= ABSENT_POLLS;
  return { watch, warnings, isOverdue: isUnattended && leftMs < 0 };
}

function countPoll(watch: CoordinatorWatch, { poll, nowMs }: WatchFacts): CoordinatorWatch {
  if (poll.kind === "present") return { seenAtMs: nowMs, absentPolls: 0, failedPolls: 0 };
  if (poll.kind === "absent")
    return { ...watch, absentPolls: watch.absentPolls + 1, failedPolls: 0 };
  return { ...watch, failedPolls: watch.failedPolls + 1 };
}
