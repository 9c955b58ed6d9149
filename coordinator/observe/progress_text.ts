/**
 * Describes the robots' progress in words shared by the views and the timeout message.
 *
 * @module
 */
import { formatThousands } from "../../lib/format.ts";
import type { RunTally } from "./run_tally.ts";

/** Formats a count relative to all robots of the run: `8 of 10 robots`. */
export function formatRobotCount(count: number, tally: RunTally): string {
  return `${formatThousands(count)} of ${formatThousands(tally.expected)} robots`;
}

/** Describes the robots that have not started, or returns `undefined` if there are none. */
export function describeMissing(tally: RunTally): string | undefined {
  if (tally.missing === 0) return undefined;
  return `waiting for ${formatRobotCount(tally.missing, tally)} to start`;
}
