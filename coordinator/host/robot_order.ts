/**
 * Natural sort order for robot names: r2 before r10.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";

const collator = new Intl.Collator("en", { numeric: true });

/** Returns a sorted copy of `robots`. */
export function sortRobots(robots: Iterable<RobotId>): RobotId[] {
  return [...robots].sort(collator.compare);
}
