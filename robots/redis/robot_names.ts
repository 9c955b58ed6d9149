/**
 * Names of a run's initial robots (those that are assigned a share of the secret), in the same
 * order in every process.
 *
 * @module
 */
import { type RobotId, robotName } from "../engine/ids.ts";

export function slotNames(robots: number): RobotId[] {
  return Array.from({ length: robots }, (_, i) => robotName(i));
}

/**
 * Orders robots deterministically: the initial robots first, then those that joined later, sorted
 * by name.
 */
export function robotsInOrder(
  slots: readonly RobotId[],
  robots: readonly RobotId[],
): readonly RobotId[] {
  const assigned = new Set(slots);
  const joined = robots.filter((robot) => !assigned.has(robot));
  return joined.length === 0 ? slots : [...slots, ...joined.sort()];
}
