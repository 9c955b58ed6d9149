/**
 * Names of a run's slots (the robots that are assigned a share), in the same order in every
 * process.
 *
 * @module
 */
import { type RobotId, robotName } from "../engine/ids.ts";

export function slotNames(robots: number): RobotId[] {
  return Array.from({ length: robots }, (_, i) => robotName(i));
}

/** Orders robots deterministically: slots first, then robots that joined later, sorted by name. */
export function robotsInOrder(
  slots: readonly RobotId[],
  robots: readonly RobotId[],
): readonly RobotId[] {
  const assigned = new Set(slots);
  const joined = robots.filter((robot) => !assigned.has(robot));
  return joined.length === 0 ? slots : [...slots, ...joined.sort()];
}
