/**
 * Describes the robots' progress in words shared by the views and the timeout message.
 *
 * @module
 */
import { formatList, formatThousands } from "../../lib/format.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import type { ReportedObstacle, RunTally } from "./run_tally.ts";

/** Formats a count relative to the robots that are measured: `8 of 10 robots`, or `5 of 7 survivors`. */
export function formatRobotCount(count: number, tally: RunTally): string {
  return `${formatThousands(count)} of ${formatThousands(tally.expected)} ${tally.noun}s`;
}

/** Counts the robots that have yet to start, whether or not they will survive. */
export function formatMissing({ missing, started }: RunTally): string {
  return `${formatThousands(missing)} of ${formatThousands(started + missing)} robots`;
}

/** Turns an obstacle into a sentence. `subject`, such as `the run `, is optional. */
export function describeObstacle(
  { cause, reason, remedy }: ReportedObstacle,
  subject = "",
): string {
  const verdict = cause === "no-progress" ? "no progress" : `${subject}cannot finish`;
  return `${verdict}: ${reason}${remedy ? `; ${remedy}` : ""}`;
}

/** Says why the run cannot finish or is waiting, or returns `undefined` if all is well. */
export function describeMissing(tally: RunTally): string | undefined {
  return tally.obstacle === undefined ? describeWaiting(tally) : describeObstacle(tally.obstacle);
}

/** Describes the robots that have not started, or returns `undefined` if there are none. */
export function describeWaiting(tally: RunTally): string | undefined {
  if (tally.missing === 0) return undefined;
  return `waiting for ${formatMissing(tally)} to start`;
}

/** Names the robots that are down, or returns `undefined` if there are none. */
export function describeDown(tally: RunTally): string | undefined {
  const down = tally.down.filter((slot) => !tally.isLoading(slot));
  if (down.length === 0) return undefined;
  return `${formatList(down)} ${isPlural(down) ? "are" : "is"} down`;
}

/** Names the robots that are downloading their shares, or returns `undefined` if there are none. */
export function describeLoading(tally: RunTally): string | undefined {
  const slots = [...tally.robots.keys()].filter((slot) => tally.isLoading(slot));
  if (slots.length === 0) return undefined;
  return `${formatList(slots)} ${isPlural(slots) ? "are loading their shares" : "is loading its share"}`;
}

/** Checks whether a nonempty list of robots or groups stands for more than one robot. */
export function isPlural(slots: readonly string[]): boolean {
  return slots.length > 1 || groupSize(slots[0]!) > 1;
}
