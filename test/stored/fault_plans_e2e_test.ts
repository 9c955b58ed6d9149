/** Tests that stored fault plans open with every rule and field. */
import { globSync } from "node:fs";
import { expect, test } from "vitest";

import { parsePlan } from "../../lib/faults/parse_plan.ts";
import { type FaultPlan, PROGRAM_RULE_KINDS } from "../../lib/faults/plan.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { copySamples, readText } from "./support.ts";

function readPlan(path: string): FaultPlan {
  return JSON.parse(readText(import.meta.dirname, path)) as FaultPlan;
}

function kindsOf(...plans: readonly FaultPlan[]): Set<string> {
  return new Set(plans.flatMap(({ rules }) => rules.map(({ kind }) => kind)));
}

test("every kind of rule has a sample, which keeps all of its fields", () => {
  const plans = globSync("*/fault_plans/*.json", { cwd: import.meta.dirname }).map(readPlan);
  expect(kindsOf(...plans)).toEqual(new Set(PROGRAM_RULE_KINDS));
  expect(plans.map((plan) => parsePlan(plan, "plan", PROGRAM_RULE_KINDS))).toMatchObject(plans);
});

test("sim --faults applies every rule of a plan for robots", async () => {
  const args = "sim --robots 5 --faults robots.json --timeout 1s --seed 1 --json".split(" ");
  const { stdout } = await hearsayInProcess(args, { cwd: copySamples("0.1.0/fault_plans") });
  const { faultsFired } = JSON.parse(stdout) as { faultsFired: object };
  expect(new Set(Object.keys(faultsFired))).toEqual(
    kindsOf(readPlan("0.1.0/fault_plans/robots.json")),
  );
});
