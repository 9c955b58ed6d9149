/**
 * Converts a challenge to a test plan by parsing its flags with the `hearsay test` parser.
 *
 * @module
 */
import {
  addFaults,
  type FaultScenario,
} from "../../workbench/maelstrom/challenges/fault_scenario.ts";
import type { Challenge } from "../../workbench/maelstrom/challenges/challenge.ts";
import type { DeliveryMode, TestPlan } from "../../workbench/maelstrom/plan.ts";
import { testCommand } from "../maelstrom/command.ts";
import { planOf, type TestFlags } from "../maelstrom/request.ts";

export interface RowRequest extends FaultScenario {
  readonly compat?: boolean;
  readonly delivery: DeliveryMode;
}

/** Returns the test plan for a challenge and seed, including any additional faults. */
export function planForChallenge(row: Challenge, seed: string, request: RowRequest): TestPlan {
  const { compat = false, delivery } = request;
  const { args: defaultArgs = [], exactArgs = defaultArgs } = row;
  const args = delivery === "exact" ? exactArgs : defaultArgs;
  const plan = planOf({ ...parseChallengeFlags(row), compat, delivery }, args, seed);
  const expectations = plan.expectations.map((each) => ({
    ...each,
    label: TARGET_LABELS[each.metric] ?? each.metric,
  }));
  return addFaults({ ...plan, expectations }, row, request);
}

/** The names that the challenges' texts use for the metrics. */
const TARGET_LABELS: Readonly<Record<string, string>> = {
  "servers.msgs-per-op": "messages-per-operation",
  p50: "median latency",
  max: "maximum latency",
};

function parseChallengeFlags({ flags, target }: Challenge): TestFlags {
  const expected = target === undefined ? [] : ["--expect", target];
  const command = testCommand().action(() => {});
  command.exitOverride((error) => {
    throw new Error(`cannot parse the challenge's flags: ${error.message}`);
  });
  command.parse([...flags.split(" "), ...expected], { from: "user" });
  return command.opts<TestFlags>();
}
