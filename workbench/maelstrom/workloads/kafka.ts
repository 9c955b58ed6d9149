/**
 * The `kafka` workload: clients append to per-key logs, poll from their current offsets and commit
 * offsets.
 *
 * @module
 */
import type { TestPlan } from "../plan.ts";
import type { Workload } from "../workload.ts";
import { LogClient } from "./kafka_client.ts";
import { FinalPolls } from "./kafka_final_source.ts";
import { LogSource } from "./kafka_source.ts";
import { checkLog } from "./kafka_verdict.ts";
import { runChecker } from "./verdicts.ts";

/**
 * Creates the `kafka` workload for one run. All clients share a record of the highest offset seen
 * for each key, so that the final polls know how far to read.
 */
export function kafka(plan: TestPlan): Workload {
  const { checkMode } = plan;
  const known = new Map<string, number>();
  return {
    name: "kafka",
    newClient: () => new LogClient(checkMode, known),
    source: () => new LogSource(plan, known),
    finalSource: () => new FinalPolls(new Map(known), checkMode),
    idempotent: checkMode === "strict" ? ["assign", "list_committed_offsets"] : ["assign"],
    unchecked: ["crash"],
    check: (history) => runChecker(() => checkLog(history, checkMode)),
  };
}
