/**
 * A fault plan with one rule of each kind, for robots r1 to r5.
 *
 * @module
 */
import { type FaultPlan, type Rule, RULE_DEFINITIONS, RULE_KINDS } from "../../lib/faults/plan.ts";

/** The robots of the plan, in order. */
export const EXAMPLE_ROBOTS: readonly string[] = ["r1", "r2", "r3", "r4", "r5"];

/** Builds a new plan from the example in each rule definition. */
export function examplePlan(): FaultPlan {
  const rules = RULE_KINDS.map((kind) => ({ kind, ...RULE_DEFINITIONS[kind].example }) as Rule);
  return { seed: "example", rules };
}
