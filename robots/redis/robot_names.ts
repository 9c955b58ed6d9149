/**
 * Names of a run's initial robots, which hold the shares of the secret. Every process lists them in
 * the same order.
 *
 * @module
 */
import { type RobotId, robotName } from "../../lib/ids.ts";

export function slotNames(robots: number): RobotId[] {
  return Array.from({ length: robots }, (_, i) => robotName(i));
}

/**
 * Orders robots deterministically. The initial robots come first. Late joiners follow in name
 * order.
 */
export function robotsInOrder(
  slots: readonly RobotId[],
  robots: readonly RobotId[],
): readonly RobotId[] {
  const assigned = new Set(slots);
  const joined = robots.filter((robot) => !assigned.has(robot));
  return joined.length === 0 ? slots : [...slots, ...joined.sort()];
}
