/**
 * From a row of the matrix to the plan of a test. The reference's command is parsed as `hearsay test`
 * parses it.
 *
 * @module
 */
import {
  harder,
  type FaultScenario,
} from "../../coordinator/workbench/challenges/fault_scenario.ts";
import type { Challenge } from "../../coordinator/workbench/challenges/challenge.ts";
import type { Delivery, TestPlan } from "../../coordinator/workbench/plan.ts";
import { testCommand } from "../workbench/command.ts";
import { planOf, type TestFlags } from "../workbench/request.ts";

export interface RowRequest extends Omit<FaultScenario, "nemesisIntervalMs"> {
  readonly strict?: boolean;
  readonly delivery: Delivery;
  /** Seconds. */
  readonly nemesisInterval?: number;
}

/** The plan of a row's test with the first of its seeds. */
export function planOfRow(row: Challenge, seed: string, request: RowRequest): TestPlan {
  const { strict = false, delivery, nemesisInterval } = request;
  const { args: usual = [], exactArgs = usual } = row;
  const args = delivery === "exact" ? exactArgs : usual;
  const plan = planOf({ ...flagsOf(row), strict, delivery }, args, seed);
  const nemesisIntervalMs = nemesisInterval && nemesisInterval * 1000;
  return harder(plan, row, { ...request, nemesisIntervalMs });
}

function flagsOf({ flags, target }: Challenge): TestFlags {
  const expected = target === undefined ? [] : ["--expect", target];
  const command = testCommand().action(() => {});
  command.exitOverride((error) => {
    throw new Error(`cannot read the flags of a row: ${error.message}`);
  });
  command.parse([...flags.split(" "), ...expected], { from: "user" });
  return command.opts<TestFlags>();
}
