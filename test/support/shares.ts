/**
 * Tells a test which words each robot of a run starts with.
 *
 * @module
 */
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { NO_FAULTS } from "../../lib/faults/plan.ts";
import { assignWords, type DealSettings } from "../../robots/secret/distribute.ts";

/** Returns the indexes of the words of each robot, in the order of the robots. */
export function dealShares(words: number, settings: DealSettings, plan = NO_FAULTS): number[][] {
  const shares = assignWords(words, settings, new PermanentCrashes(plan, settings));
  return Array.from({ length: settings.robots }, (_, robot) => shares.get(robot) ?? []);
}
