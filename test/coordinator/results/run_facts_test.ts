/**
 * Tests how a run's result and problems are computed.
 *
 * @module
 */
import { expect, test } from "vitest";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import {
  explainTimeout,
  factsOf,
  type FinishedRun,
} from "../../../coordinator/results/run_facts.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { measured } from "../terminal/views.ts";
import { DEFAULT_PROTOCOL } from "../../../robots/protocols/choice.ts";
import { summaryRows } from "../../../results/rows.ts";
import { causesOf, verdictOf } from "../../../results/verdict.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { robotId } from "../../../lib/ids.ts";

const SHA = "a".repeat(64);
const OTHER_SHA = "b".repeat(64);
const FILE = { path: "/runs/x/secret.txt", bytes: 99, sha256: SHA };

const claim: HearsayEvent = { kind: "winner", robot: "r2", count: 1, atMs: 1500 };
const unwritable: HearsayEvent = {
  kind: "hindered",
  robot: "r2",
  reason: "cannot write /x: ENOENT",
};
const unclaimable: HearsayEvent = {
  kind: "hindered",
  robot: "r1",
  reason: 'cannot claim: got "junk"',
};
const written: HearsayEvent = { kind: "written", robot: "r2", count: 1, atMs: 1600, file: FILE };

function finished(events: readonly HearsayEvent[], rest: Partial<FinishedRun> = {}): FinishedRun {
  const tally = new RunTally(["r1", "r2"]);
  for (const event of events) tally.apply(event);
  const secret = { wordCount: 9, bytes: 99, sha256: SHA };
  const times = {
    startedAtMs: 1000,
    protocol: DEFAULT_PROTOCOL,
    startup: { durationMs: 2500, absent: [] },
    endedAtMs: 3000.4,
  };
  return {
    ...RUN_CONFIG,
    plan: { rules: [] },
    run: "x",
    secret,
    tally,
    end: { cause: "won" },
    ...times,
    ...rest,
  };
}

const resultOf = (run: FinishedRun) => factsOf(run).real.result;
const problemsOf = (run: FinishedRun) => causesOf(verdictOf(factsOf(run))).map(({ fact }) => fact);

test("reports no problems when there is one winner and its file is correct", () => {
  expect(problemsOf(finished([claim, written]))).toEqual([]);
});

test("reports the winner, the output file and the timings", () => {
  const robots = ["r1", "r2"].map((robot, i) => measured(robot, { [1200 + i]: { complete: 1 } }));
  expect(resultOf(finished([...robots, claim, written]))).toMatchObject({
    run: "x",
    seed: "7",
    robots: 2,
    ending: { kind: "won", winner: "r2" },
    file: FILE.path,
    bytes: 99,
    sha256: SHA,
    elapsedMs: 2000,
    convergedMs: 201,
    claims: 1,
    attempts: 1,
    lostAttempts: [],
  });
});

test("allows one extra winner each time a fault deletes the winner key", () => {
  const other: HearsayEvent = { ...claim, robot: "r1" };
  const events = [other, claim, written];
  expect(problemsOf(finished(events))).toEqual(["2 robots claimed to be the winner"]);
  expect(problemsOf(finished(events, { deletedClaims: 1 }))).toEqual([]);
  // The winner is the robot that wrote the file.
  expect(resultOf(finished(events)).ending).toEqual({ kind: "won", winner: "r2" });
});

test("sets the winner fields to null when no robot won", () => {
  expect(resultOf(finished([]))).toMatchObject({
    ending: { kind: "failed", reason: "no robot wrote the file" },
    file: null,
    bytes: null,
    sha256: null,
    convergedMs: null,
    claims: 0,
  });
});

test("blames no host for a robot that the user has killed before the start", () => {
  const kill = { kind: "faulted", cause: "command", robot: "r1", reason: "kill r1" } as const;
  const startup = { durationMs: 1, absent: [robotId("r1"), robotId("r2")] };
  const { real } = factsOf(finished([kill], { startup }));
  expect([real.absent, real.result.robotsAbsentAtStart]).toEqual([["r2"], 2]);
});

test("returns exactly the documented fields", () => {
  const names =
    "run seed faults faultHistory robots robotsAbsentAtStart startupMs robotsStarted robotsComplete down hosts ending violationCount host file copy bytes sha256 elapsedMs convergedMs measurements overload messages protocol topology network diedOut hasStopped payloadMessages ticks restarts violations quarantined claims attempts lostAttempts";
  expect(Object.keys(resultOf(finished([]))).sort()).toEqual(names.split(" ").sort());
  expect(Object.keys(resultOf(finished([])).messages).sort()).toEqual(
    [
      "sent",
      "delivered",
      "lost",
      "unreachable",
      "duplicated",
      "delayed",
      "corrupted",
      "rejected",
    ].sort(),
  );
});

test.each<[string, FinishedRun, RegExp]>([
  ["a missing file", finished([]), /^no robot wrote the file$/],
  [
    "having two winners",
    finished([claim, { ...claim, robot: "r1" }, written]),
    /^2 robots claimed to be the winner$/,
  ],
  [
    "a result file with the wrong digest",
    finished([claim, { ...written, file: { ...FILE, sha256: OTHER_SHA } }]),
    /has sha256 b+, expected a+$/,
  ],
  [
    "an invariant violation",
    finished([
      claim,
      written,
      { kind: "invariant-violated", robot: "r1", count: 1, reason: "a word must never change" },
    ]),
    /^1 invariant violation, most recently: a word must never change$/,
  ],
])("reports %s as a problem", (_name, run, problem) => {
  expect(problemsOf(run)).toEqual([expect.stringMatching(problem)]);
});

const crashing: HearsayEvent = {
  kind: "warning",
  robot: "r2",
  host: "mars",
  cause: "keeps-crashing",
  reason: "keeps crashing on host mars: frozen",
};

test.each<[string, readonly HearsayEvent[], RegExp]>([
  [
    "no robot started",
    [],
    /^no winner within 4 s: 0 of 2 robots knew every word; 2 of 2 robots never started/,
  ],
  ["the winner could not write", [claim, unwritable], /: r2 won but cannot write \/x: ENOENT$/],
  [
    "the winner's first attempt to claim the winner key failed",
    [{ ...unwritable, reason: "cannot claim: no Redis" }, claim],
    /: r2 won but did not finish$/,
  ],
  [
    "the winner kept crashing",
    [claim, crashing, { kind: "restarted", robot: "r2", host: "mars" }],
    /: r2 won but did not finish; r2 keeps crashing on host mars: frozen$/,
  ],
  [
    "the winner had left the host on which it crashed",
    [claim, crashing, { kind: "restarted", robot: "r2", host: "venus" }],
    /: r2 won but did not finish$/,
  ],
  ["a robot kept crashing", [crashing], /; r2 keeps crashing on host mars: frozen$/],
  ["no robot could claim", [unclaimable], /: r1 cannot claim: got "junk"$/],
  [
    "the winner and another robot were both blocked",
    [unclaimable, claim, unwritable],
    /: r2 won but cannot write/,
  ],
])("reports the cause of a timeout when %s", (_name, events, reason) => {
  const { tally } = finished(events);
  const late = explainTimeout(tally, 4000);
  expect(late).toMatch(reason);
  expect(late).toContain("4 s");
});

test("an interrupted run lists the interruption first and does not report the missing output file", () => {
  const interruption = "no winner within 60000 ms: 1 of 2 robots knew every word";
  expect(problemsOf(finished([], { end: { cause: "timeout", reason: interruption } }))).toEqual([
    interruption,
  ]);
  const violated: HearsayEvent = { kind: "invariant-violated", robot: "r1", count: 1, reason: "x" };
  expect(
    problemsOf(finished([violated], { end: { cause: "timeout", reason: interruption } })),
  ).toEqual([interruption, "1 invariant violation, most recently: x"]);
});

test("reports a double write if two robots wrote the file", () => {
  const tally = new RunTally(["r1", "r2"]);
  const secret = { sha256: "abc", bytes: 3, wordCount: 1 };
  for (const robot of ["r2", "r1", "r2"]) {
    tally.apply({ kind: "winner", robot });
    tally.apply({ kind: "written", robot, file: { path: "secret.txt", bytes: 3, sha256: "abc" } });
  }
  expect(problemsOf(finished([], { secret, tally }))).toEqual([
    expect.stringContaining("double write: r1 and r2"),
  ]);
});

function reasonFor(...events: HearsayEvent[]): string {
  const facts = factsOf(finished(events));
  const rows = summaryRows(facts, verdictOf(facts));
  return rows.find(([label]) => label === "converged")![1].join();
}

test("says why not all robots had the secret", () => {
  const first = measured("r1", { 1100: { complete: 1 } }, { completed: [1] });
  const second = measured("r2", { 1300: { complete: 1 } }, { completed: [2] });
  const died = { kind: "died", cause: "injected", robot: "r1", generation: 1, atMs: 1200 } as const;
  expect(reasonFor(first)).toBe("not before the run ended");
  expect(reasonFor(second, written)).toMatch(/first win ended the run early.*--wait-for-all/);
  expect(reasonFor(first, died, second, written)).toMatch(/^not all at once/);
  expect(reasonFor({ ...first, batch: 2 })).toMatch(/^unknown/);
});

test.each([
  [{ ticks: 18, lagMs: 10 }, /^null$/],
  [{ ticks: 17 }, /could not keep up with the interval of 100 ms: robots ran 8.50 of 10.00 rounds/],
  [{ ticks: 20, lagMs: 34 }, /100 ms: messages were 34 ms late/],
])("judges whether two robots kept up for a second with %j", (work, text) => {
  const event = measured("r1", { 0: { running: 2 }, 2000: { received: 1, ...work }, 2900: {} });
  expect(String(resultOf(finished([event])).overload)).toMatch(text);
});

test.each([
  [
    false,
    /the interval of 100 ms: robots ran .* late on average; for comparable rounds, raise --gossip-interval$/,
  ],
  [
    true,
    /the protocol: messages were 90 ms late on average; the times include this, so use fewer robots or more machines$/,
  ],
])("fits the advice on overload to a protocol that ignores ticks: %s", (ignoresTicks, text) => {
  const work = { ticks: 10, received: 1, lagMs: 90 };
  const event = measured("r1", { 0: { running: 2 }, 2000: work, 2900: {} }, { ignoresTicks });
  const { caveats } = verdictOf(factsOf(finished([event])));
  const { fact, advice } = caveats.find(({ code }) => code === "overload")!;
  expect(`${fact}; ${advice}`).toMatch(text);
});

test.each([
  [2, 33],
  [5, 20],
  [40, 10],
])("over %i rounds of 100 ms, messages may be at most %i ms late", (rounds, lagMsMax) => {
  const overloadWith = (lagMs: number): string | null => {
    const work = { ticks: 2 * rounds, received: 1, lagMs };
    const event = measured("r1", { 0: { running: 2 }, [1000 + 100 * rounds]: work });
    return resultOf(finished([event])).overload;
  };
  expect(overloadWith(lagMsMax)).toBeNull();
  expect(overloadWith(lagMsMax + 1)).toContain("late on average");
});

test("counts each robot on the host where it last ran, but not where it failed to start", () => {
  const started = { kind: "started", known: 1, total: 9 } as const;
  const events: HearsayEvent[] = [
    { ...started, robot: "r1", host: "venus", generation: 1 },
    { ...started, robot: "r1", host: "mars", generation: 2 },
    { ...started, robot: "r2", host: "mars", generation: 1 },
    { kind: "restarted", robot: "r2", host: "pluto", generation: 2 },
  ];
  expect(resultOf(finished(events)).hosts).toEqual([
    { name: "mars", robots: 2 },
    { name: "venus", robots: 0 },
  ]);
});
