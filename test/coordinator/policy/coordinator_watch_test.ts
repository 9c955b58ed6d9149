import { expect, test } from "vitest";

import {
  type CoordinatorPoll,
  type CoordinatorWatch,
  watchCoordinator,
  type WatchFacts,
} from "../../../coordinator/policy/coordinator_watch.ts";

const POLLS: Readonly<Record<string, CoordinatorPoll>> = {
  "+": { kind: "present" },
  "-": { kind: "absent" },
  x: { kind: "failed", error: "no reply" },
};

/** With the grace period, this run is overdue after 70 s. */
const RUN = { config: { timeoutMs: 60_000 }, times: { openedAtMs: 0 } };

/** Applies one poll per character, all at `nowMs`, to a host that saw the coordinator at `seenAtMs`. */
function play(polls: string, facts: Partial<WatchFacts> = {}, seenAtMs = 0) {
  let watch: CoordinatorWatch = { seenAtMs, absentPolls: 0, failedPolls: 0 };
  return polls.split("").map((symbol) => {
    const decision = watchCoordinator(watch, {
      ...RUN,
      nowMs: 1000,
      poll: POLLS[symbol]!,
      ...facts,
    });
    watch = decision.watch;
    return decision;
  });
}

const ABSENT = { event: "coordinator-absent", runFailsInMs: 69_000 };
const PRESENT = { event: "coordinator-present" };
const WAITING = { event: "waiting-for-redis", error: "no reply" };
const RECOVERED = { event: "redis-recovered" };

test.for<[string, string, object[]]>([
  ["a lease that is renewed late", "-------+-------+", []],
  ["a reconnect", "xxx+xxx-xxx", []],
  ["an absent coordinator", "--------", [ABSENT]],
  ["a long absence and a return", "----------++", [ABSENT, PRESENT]],
  ["an outage", "xxxx", [WAITING]],
  ["a long outage and a recovery", "xxxxxx++", [WAITING, RECOVERED]],
  ["an absence that spans an outage", "-------xxxx-", [WAITING, ABSENT, RECOVERED]],
  ["the return of both", "--------xxxx+", [ABSENT, WAITING, PRESENT, RECOVERED]],
])("warns as expected after %s", ([, polls, expected]) => {
  expect(play(polls).flatMap(({ warnings }) => warnings)).toEqual(expected);
});

const LATE = { nowMs: 70_001 };
const IDLE_TIMEOUT = { timeoutMs: 60_000, idleTimeoutMs: 30_000 };

test.for<[string, boolean, string, Partial<WatchFacts>, number?]>([
  ["without a coordinator", true, "--------", LATE],
  ["without Redis", true, "xxxxxxxx", LATE],
  ["without either", true, "----xxxx", LATE],
  ["at the end of the grace period", false, "--------", { nowMs: 70_000 }],
  ["whose host has just been thawed", false, "-------", { nowMs: 1e9 }],
  ["whose Redis is back", false, "xxxxxxx-", LATE],
  ["whose coordinator is back", false, "--------+", LATE],
  ["that is paused", false, "--------", { ...LATE, times: { openedAtMs: 0, isPaused: true } }],
  ["whose coordinator left 10 s ago", false, "--------", { nowMs: 110_000 }, 100_000],
  ["whose coordinator left earlier", true, "--------", { nowMs: 110_001 }, 100_000],
  ["within its idle timeout", false, "--------", { nowMs: 140_000, config: IDLE_TIMEOUT }, 100_000],
  ["past its idle timeout", true, "--------", { nowMs: 140_001, config: IDLE_TIMEOUT }, 100_000],
])("a late run %s is overdue: %s", ([, expected, polls, facts, seenAtMs]) => {
  expect(play(polls, facts, seenAtMs).at(-1)!.isOverdue).toBe(expected);
});

test("the grace period starts again when the coordinator is seen", () => {
  expect(play("+--------", LATE).at(-1)).toMatchObject({
    isOverdue: false,
    warnings: [{ runFailsInMs: 10_000 }],
  });
});
