import { expect, test } from "vitest";

import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import type { EventOf, HearsayEvent } from "../../../lib/events.ts";

/** Applies events to a run of three robots that last ticked at 1,000 ms. */
function tallyOf(events: readonly HearsayEvent[]): RunTally {
  const names = ["r1", "r2", "r3"];
  const tally = new RunTally(names);
  for (const robot of names) tally.apply({ kind: "ticked", robot, generation: 1, atMs: 1000 });
  for (const event of events) tally.apply(event);
  return tally;
}

function died(robot: string, cause: EventOf<"died">["cause"], atMs = 2000): HearsayEvent {
  return { kind: "died", robot, generation: 1, cause, reason: "SIGKILL", atMs };
}

function silence(atMs: number, durationMs: number): HearsayEvent {
  return { kind: "disturbed", robot: "", cause: "redis-silent", atMs, durationMs };
}

const WRITTEN = { kind: "written", robot: "r1", generation: 1, atMs: 5000 } as const;
const RESTARTED = { kind: "restarted", robot: "r2", generation: 2, atMs: 3000 } as const;

test.each<[string, HearsayEvent[], string[]]>([
  ["like deaths", [died("r3", "signal"), died("r1", "signal")], ["r1, r3 were killed by SIGKILL"]],
  [
    "a planned and an unplanned death",
    [died("r2", "injected"), RESTARTED, died("r1", "out-of-memory")],
    ["r1 ran out of memory"],
  ],
  ["a death that an older release has stored", [died("r2", "unknown")], []],
  [
    "deaths before and after time zero",
    [died("r1", "signal", 900), died("r2", "signal")],
    ["r2 was killed by SIGKILL"],
  ],
  [
    "a refusal that ended just before time zero, and delays the first ticks",
    [{ kind: "disturbed", robot: "", cause: "redis-refused", reason: "out of memory", atMs: 900 }],
    ["Redis refused commands: out of memory"],
  ],
  ["a death after the end", [WRITTEN, died("r2", "signal", 5001)], []],
  ["a restart without a death", [RESTARTED], ["r2 was replaced by a new process"]],
  [
    "a lost host that is noticed after the end",
    [WRITTEN, died("r2", "host-gone", 6000)],
    ["the host of r2 was lost"],
  ],
  [
    "a robot that was only presumed dead",
    [died("r2", "host-gone"), { kind: "returned", robot: "r2" }],
    [],
  ],
  [
    "an outage that outlasts the run",
    [WRITTEN, silence(6000, 2000), silence(10_000, 6000)],
    ["Redis did not answer for 6 s"],
  ],
  ["an outage before time zero", [silence(900, 2000)], []],
])("describes the damage of %s", (_, events, expected) => {
  expect(tallyOf(events).damage.map(({ what }) => what)).toEqual(expected);
});

test("names an outage, but no failed start, if the run ends before time zero is seen", () => {
  const tally = new RunTally(["r1"]);
  for (const event of [died("r1", "signal", 500), silence(4900, 4000)]) tally.apply(event);
  expect(tally.damage).toEqual([]);
  tally.disturbances.mark("ended", 5000);
  expect(tally.damage).toEqual([{ kind: "outage", what: "Redis did not answer for 4 s" }]);
});

test("counts the messages of an outage neither as lost nor as a fault", () => {
  const lost = {
    kind: "lost",
    robot: "r1",
    cause: "unreachable",
    reason: "any",
    atMs: 2000,
  } as const;
  const tally = tallyOf([{ ...lost, count: 180 }]);
  expect(tally.messages).toMatchObject({ lost: 0, unreachable: 180 });
  expect(tally.fired.size).toBe(0);
  expect(tally.damage).toEqual([{ kind: "outage", what: "Redis did not confirm 180 messages" }]);
});

test("keeps a limited number of distinct errors", () => {
  const crashes = Array.from(
    { length: 1000 },
    (_, i) => ({ ...died("r1", "error"), reason: `${i}` }) as HearsayEvent,
  );
  expect(tallyOf(crashes).damage).toHaveLength(50);
});
