/** Tests that changing one network-wide fault preserves everything else in a plan. */
import { expect, test } from "vitest";

import { networkRules, withNetworkFault } from "../../../lib/faults/network_rules.ts";
import type { FaultPlan, Rule } from "../../../lib/faults/plan.ts";

const OTHERS: Rule[] = [
  { kind: "partition", groups: [["r1"], ["r2"]] },
  { kind: "loss", rate: 1, from: ["r1"] },
  { kind: "delay", delayMs: 5, jitterMs: 0, untilMs: 1000 },
];
const LOSS: Rule = { kind: "loss", rate: 0.02 };
const DUPLICATE: Rule = { kind: "duplicate", rate: 0.1, copies: 3 };
const DELAY: Rule = { kind: "delay", delayMs: 300, jitterMs: 300 };

test.each([
  ["loss", 0.5, [{ ...LOSS, rate: 0.5 }, DUPLICATE, DELAY]],
  ["loss", 0, [DUPLICATE, DELAY]],
  ["duplicate", 0.2, [LOSS, { ...DUPLICATE, rate: 0.2 }, DELAY]],
  ["delayMs", 7, [LOSS, DUPLICATE, { ...DELAY, delayMs: 7, jitterMs: 7 }]],
] as const)("setting %s to %d changes only that rule", (name, value, rules) => {
  const plan = { rules: [LOSS, DUPLICATE, DELAY, ...OTHERS], seed: "7" };
  expect(withNetworkFault(plan, name, value)).toEqual({ rules: [...rules, ...OTHERS], seed: "7" });
});

test("keeps a jitter that differs from the delay, and the first of two rules for loss", () => {
  const plan = { rules: [LOSS, { ...DELAY, jitterMs: 1 }, LOSS] };
  expect(withNetworkFault(withNetworkFault(plan, "delayMs", 7), "loss", 0.5).rules).toEqual([
    LOSS,
    { ...DELAY, delayMs: 7, jitterMs: 1 },
    { ...LOSS, rate: 0.5 },
  ]);
});

test("adds rules in the order of the options, whichever is set first", () => {
  let plan: FaultPlan = { rules: OTHERS };
  const faults = { delayMs: 30, loss: 0.1, duplicate: 0.2 };
  for (const name of ["delayMs", "loss", "duplicate"] as const)
    plan = withNetworkFault(plan, name, faults[name]);
  expect(plan.rules).toEqual([...networkRules(faults), ...OTHERS]);
});
