/**
 * Describes the robots' progress in words shared by the views and the timeout message.
 *
 * @module
 */
import { formatList, formatThousands } from "../../lib/format.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import type { RunTally } from "./run_tally.ts";

/** Formats a count relative to all robots of the run: `8 of 10 robots`. */
export function formatRobotCount(count: number, tally: RunTally): string {
  return `${formatThousands(count)} of ${formatThousands(tally.expected)} robots`;
}

/** Starts the reason of an obstacle that may pass without help, such as a long delay. */
export const NO_PROGRESS = "no progress: ";

/** Turns an obstacle's reason into a sentence. `subject`, such as `the run `, is optional. */
export function describeObstacle(reason: string, subject = ""): string {
  return reason.startsWith(NO_PROGRESS) ? reason : `${subject}cannot finish: ${reason}`;
}

/** Says why the run cannot finish or is waiting, or returns `undefined` if all is well. */
export function describeMissing(tally: RunTally): string | undefined {
  return tally.obstacle === undefined ? describeWaiting(tally) : describeObstacle(tally.obstacle);
}

/** Describes the robots that have not started, or returns `undefined` if there are none. */
export function describeWaiting(tally: RunTally): string | undefined {
  if (tally.missing === 0) return undefined;
  return `waiting for ${formatRobotCount(tally.missing, tally)} to start`;
}

/** Names the robots that are down, or returns `undefined` if there are none. */
export function describeDown({ down }: RunTally): string | undefined {
  if (down.length === 0) return undefined;
  return `${formatList(down)} ${down.length > 1 || groupSize(down[0]!) > 1 ? "are" : "is"} down`;
}
