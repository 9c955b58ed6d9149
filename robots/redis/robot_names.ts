/**
 * The robots of a run that are dealt a share, in an order that is the same in every process.
 *
 * @module
 */
import { type RobotId, robotName } from "../engine/ids.ts";

export function placeNames(robots: number): RobotId[] {
  return Array.from({ length: robots }, (_, i) => robotName(i));
}

/** All robots of a run in one order: its places, then those that joined, by name. */
export function robotsInOrder(
  places: readonly RobotId[],
  robots: readonly RobotId[],
): readonly RobotId[] {
  const dealt = new Set(places);
  const joined = robots.filter((robot) => !dealt.has(robot));
  return joined.length === 0 ? places : [...places, ...joined.sort()];
}
