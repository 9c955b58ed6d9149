/** Tests that `FaultHistory` knows which faults were in effect, and when. */
import { expect, it } from "vitest";

import { FaultHistory } from "../../../ui/recording/fault_history.ts";
import { describeRule, describeTimedFault } from "../../../lib/faults/describe.ts";
import type { Rule } from "../../../lib/faults/plan.ts";

const STARTED_MS = 1000;
const LOSS: Rule = { kind: "loss", rate: 0.1 };
const HALF: Rule = { kind: "partition", groups: [["r1"]] };
const SHORT: Rule = { kind: "cut", from: ["r1"], to: ["r2"], afterMs: 500, untilMs: 700 };
/** A rule that never takes effect, because the plan is replaced before the rule's start time. */
const LATE: Rule = { kind: "partition", groups: [["r2"]], afterMs: 1500 };

function historyOf(
  plans: readonly (readonly [atMs: number, rules: readonly Rule[]])[],
): FaultHistory {
  const history = new FaultHistory(STARTED_MS);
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

it("gives each rule the times at which it was set and removed", () => {
  const history = historyOf([
    [800, [SHORT]],
    [900, [LOSS, LATE]],
    [2000, [LOSS, HALF, LOSS]],
    [3500, [HALF, LOSS]],
    [4000, [HALF]],
    [5000, [LOSS, HALF]],
  ]);
  const half = describeRule(HALF);
  expect(history.all.map(describeTimedFault)).toEqual([
    "drop 10% of messages (until 3 s)",
    "drop 10% of messages (from 1 s until 2.5 s)",
    `${half} (from 1 s)`,
    "drop 10% of messages (from 4 s)",
  ]);
  expect(history.active.map(({ what }) => what)).toEqual([half, "drop 10% of messages"]);
});

it("lists --kill-every and users' commands, but not each time that a rule fires", () => {
  const history = new FaultHistory(STARTED_MS, 5000);
  const command = { kind: "faulted", cause: "command" } as const;
  history.apply({ ...command, robot: "r1", reason: "kill r1", atMs: 2000 });
  history.apply({ ...command, robot: "r10", reason: "kill r10", atMs: 2100 });
  history.apply({ ...command, robot: "r2", reason: "pause r2", atMs: 2200, durationMs: 300 });
  history.apply({ kind: "faulted", robot: "r3", reason: "kill a robot every 5 s", atMs: 6000 });
  history.apply({ kind: "planned", robot: "", reason: '{"rules":[]}', atMs: 6500 });
  history.apply({ kind: "restarted", robot: "r1", atMs: 7000 });
  expect(history.all.map(describeTimedFault)).toEqual([
    "kill a robot every 5 s",
    "kill r1 (from 1 s until 6 s)",
    "kill r10 (from 1.1 s)",
    "pause r2 (from 1.2 s until 1.5 s)",
  ]);
  expect(history.active.map(({ what }) => what)).toEqual(["kill a robot every 5 s", "kill r10"]);
});
