/**
 * Reads the progress that an event reports, in the same form for a single robot and for a group.
 *
 * @module
 */
import { groupSize } from "../../robots/redis/robot_groups.ts";
import type { HearsayEvent } from "../../lib/events.ts";

export interface RecordedProgress {
  /** Number of words known. For a group, the mean over its robots, rounded down. */
  readonly known: number;
  /** Sum of the words that the robots know. */
  readonly knownSum: number;
  readonly total: number;
  /** Number of robots that have started. */
  readonly started: number;
  /** Number of robots that know every word. */
  readonly complete: number;
}

/** Returns the progress of the event's robot or group, or `undefined` if the event has none. */
export function progressOf(event: HearsayEvent): RecordedProgress | undefined {
  const { robot, total, robotsStarted, robotsComplete } = event;
  if (!total) return undefined;
  const known = event.known ?? 0;
  if (groupSize(robot) === 1)
    return { known, knownSum: known, total, started: 1, complete: Number(known === total) };
  const started = robotsStarted ?? 0;
  const knownSum = event.knownSum || known * groupSize(robot);
  return { known, knownSum, total, started, complete: robotsComplete ?? 0 };
}

/** Checks whether a group reports restarts of its robots, as opposed to a host that restarts it. */
export function countsMemberRestarts({ kind, robot, seq }: HearsayEvent): boolean {
  return kind === "restarted" && Boolean(seq) && groupSize(robot) > 1;
}
