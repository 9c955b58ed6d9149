/** Tests that changing network-wide faults preserves partitions and per-link rules. */
import { expect, test } from "vitest";

import { networkOf, networkRules, withNetwork } from "../../../lib/faults/network_rules.ts";
import type { FaultPlan, Rule } from "../../../lib/faults/plan.ts";

const FAULTS = { loss: 0.1, duplicate: 0.2, delayMs: 30 };

test("withNetwork replaces network-wide rules and keeps all others", () => {
  const others: Rule[] = [
    { kind: "partition", groups: [["r1"], ["r2"]] },
    { kind: "loss", rate: 1, from: ["r1"] },
    { kind: "delay", delayMs: 5, jitterMs: 0, untilMs: 1000 },
  ];
  const before: FaultPlan = { rules: [{ kind: "loss", rate: 0.9 }, ...others], seed: "7" };
  const after = withNetwork(before, FAULTS);
  expect(after).toEqual({ rules: [...networkRules(FAULTS), ...others], seed: "7" });
  expect([networkOf(before).loss, networkOf(after)]).toEqual([0.9, FAULTS]);
});
