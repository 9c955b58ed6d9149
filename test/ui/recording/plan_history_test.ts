/** Tests that `PlanHistory` tracks partition intervals across fault plan changes. */
import { expect, it } from "vitest";

import { PlanHistory } from "../../../ui/recording/plan_history.ts";
import { describeRule } from "../../../lib/faults/describe.ts";
import type { Rule } from "../../../lib/faults/plan.ts";

const STARTED_MS = 1000;
const LOSS: Rule = { kind: "loss", rate: 0.1 };
const HALF: Rule = { kind: "partition", groups: [["r1"]] };
const SHORT: Rule = { kind: "cut", from: ["r1"], to: ["r2"], afterMs: 500, untilMs: 700 };
/** A rule that never takes effect, because the plan is replaced before the rule's start time. */
const LATE: Rule = { kind: "partition", groups: [["r2"]], afterMs: 1500 };

function historyOf(
  plans: readonly (readonly [atMs: number, rules: readonly Rule[]])[],
): PlanHistory {
  const history = new PlanHistory(STARTED_MS);
  for (const [atMs, rules] of plans) {
    const reason = JSON.stringify({ rules });
    history.apply({ kind: "planned", robot: "", atMs, reason });
  }
  return history;
}

it("records partition start and end times across fault plan changes", () => {
  const history = historyOf([
    [900, [LOSS, SHORT, LATE]],
    [2000, [HALF]],
    [3000, [LOSS, HALF]],
    [5000, [SHORT]],
    [6000, [HALF]],
  ]);
  expect(history.partitions).toEqual([
    { rule: SHORT, fromMs: 500, toMs: 700 },
    { rule: HALF, fromMs: 1000, toMs: 4000 },
    { rule: HALF, fromMs: 5000, toMs: Infinity },
  ]);
  expect(history.first?.rules).toEqual([LOSS, SHORT, LATE]);
  expect(history.last.rules).toEqual([HALF]);
  expect([HALF, LOSS].map((rule) => history.isPartitionReason(describeRule(rule)))).toEqual([
    true,
    false,
  ]);
});

it("ignores malformed plans", () => {
  const history = historyOf([[900, [HALF]]]);
  for (const reason of ["", "{", "null", '{"rules":[{"kind":"nonsense"}]}'])
    history.apply({ kind: "planned", robot: "", atMs: 2000, reason });
  expect(history.last.rules).toEqual([HALF]);
});
