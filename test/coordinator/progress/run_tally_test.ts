/** Tests how RunTally aggregates events. */
import { describe, expect, test } from "vitest";
import { type RobotTally, RunTally } from "../../../coordinator/progress/run_tally.ts";
import type { EventFields, EventKind, EventOf, HearsayEvent } from "../../../lib/events.ts";
import { merged } from "../terminal/views.ts";

function tallyOf(...events: HearsayEvent[]): RunTally {
  const tally = new RunTally(["r1", "r2"]);
  for (const event of events) tally.apply(event);
  return tally;
}

function startedComplete(robot: string, generation = 1): HearsayEvent {
  return { kind: "started", robot, generation, host: robot, known: 4, total: 4 };
}

describe("RunTally", () => {
  test("counts messages by outcome", () => {
    const kinds = [
      "sent",
      "received",
      "lost",
      "duplicated",
      "delayed",
      "reordered",
      "corrupted",
      "truncated",
      "rejected",
    ] as const;
    const tally = tallyOf(
      ...kinds.map((kind, i) => ({ kind, robot: "r1", count: 10 ** i }) as HearsayEvent),
    );
    expect(tally.messages).toEqual({
      sent: 1,
      delivered: 10,
      lost: 100,
      unreachable: 0,
      duplicated: 1000,
      delayed: 110_000,
      corrupted: 11_000_000,
      rejected: 100_000_000,
    });
  });

  test("counts a robot that has crashed as down, but not one that was removed", () => {
    const tally = tallyOf(
      ...["r1", "r2", "r3", "r4"].map((robot) => startedComplete(robot)),
      { kind: "removed", robot: "r3", generation: 1 },
      ...["r3", "r4"].map(
        (robot) => ({ kind: "died", cause: "injected", robot, generation: 1 }) as const,
      ),
    );
    expect(tally).toMatchObject({
      started: 4,
      removed: 1,
      expected: 3,
      complete: 2,
      knownWords: 8,
    });
    expect([tally.down, [...tally.robots.keys()]]).toEqual([["r4"], ["r1", "r2", "r4"]]);
    expect(tally.hosts).toContainEqual({ name: "r3", robots: 1 });

    tally.apply({ kind: "restarted", robot: "r3", generation: 2 });
    tally.apply(startedComplete("r3", 2));
    expect(tally).toMatchObject({ started: 4, removed: 0, expected: 4, complete: 3, restarts: 0 });
  });

  test("counts how often each fault rule fired", () => {
    const tally = tallyOf(
      { kind: "lost", cause: "injected", robot: "r1", count: 2, reason: "lose" },
      { kind: "lost", cause: "injected", robot: "r2", count: 3, reason: "lose" },
      { kind: "delayed", robot: "r2", count: 1, reason: "delay" },
      { kind: "faulted", robot: "r1", count: 4, reason: "stop" },
      { kind: "lost", cause: "injected", robot: "r2", count: 9 },
    );
    expect([...tally.fired]).toEqual([
      ["lose", 5],
      ["delay", 1],
      ["stop", 4],
    ]);
  });

  test("resets a restarted robot's progress and ignores its stale events", () => {
    const tally = tallyOf(
      merged("r1", 20, 20),
      { kind: "restarted", robot: "r1", generation: 2, host: "other" },
      merged("r1", 20, 20, { generation: 1 }),
    );
    expect(tally.robots.get("r1")).toMatchObject({
      generation: 2,
      known: 0,
      restarts: 1,
      host: "other",
    });
    expect(tally.complete).toBe(0);
  });

  test("counts a restart once, even if Redis repeats or loses its event", () => {
    const restarted = { kind: "restarted", robot: "r1", generation: 2 } as const;
    expect(tallyOf(restarted, restarted, merged("r1", 1, 20, { generation: 3 })).restarts).toBe(2);
  });

  test("clears a hindrance only when the robot makes progress or restarts", () => {
    const hindered = { kind: "hindered", robot: "r1", reason: "cannot claim" } as const;
    const blockedReason = (...events: HearsayEvent[]): string | undefined =>
      tallyOf({ ...hindered, generation: 1 }, ...events).robots.get("r1")?.hindrance?.reason ?? "";
    const first = merged("r1", 20, 20, { generation: 1 });
    expect(tallyOf(first, { ...hindered, generation: 1 }).robots.get("r1")?.hindrance?.reason).toBe(
      "cannot claim",
    );
    expect(blockedReason({ kind: "ticked", robot: "r1", generation: 1 })).toBe("cannot claim");
    expect(blockedReason({ kind: "winner", robot: "r1", generation: 1 })).toBe("");
    expect(blockedReason({ kind: "written", robot: "r1", generation: 1, file: {} })).toBe("");
    expect(blockedReason({ kind: "restarted", robot: "r1", generation: 2 })).toBe("");
    const late = { ...hindered, generation: 1 };
    expect(blockedReason({ kind: "restarted", robot: "r1", generation: 2 }, late)).toBe("");
  });

  test("records the winner and its result file", () => {
    const file = { path: "/f", bytes: 3, sha256: "abc" };
    const tally = tallyOf(
      { kind: "winner", robot: "r1", count: 1 },
      { kind: "written", robot: "r1", file },
    );
    expect(tally).toMatchObject({ winner: "r1", claims: 1, written: { robot: "r1", ...file } });
  });

  test("keeps only the 20 most recent violation reasons", () => {
    const events = Array.from({ length: 30 }, (_, i): HearsayEvent => {
      return { kind: "invariant-violated", robot: "r1", reason: `reason ${i}` };
    });
    const tally = tallyOf(...events);
    expect(tally.violations).toBe(30);
    expect(tally.violationReasons).toHaveLength(20);
    expect(tally.violationReasons.at(-1)).toBe("reason 29");
  });
});

describe("RunTally with groups", () => {
  const gauges = { robotsStarted: 5000, robotsComplete: 1200 };

  function groupTallyOf(...events: HearsayEvent[]): RunTally {
    const tally = new RunTally(["r1-r5000", "r5001"], { robots: 5001, robotsPerProcess: 5000 });
    for (const event of [merged("r1-r5000", 15, 20, gauges), ...events]) tally.apply(event);
    return tally;
  }

  test("counts a group that joined later without reducing the missing robots", () => {
    const tally = groupTallyOf(merged("r5002-r10001", 15, 20, gauges));
    expect(tally).toMatchObject({ started: 10_000, complete: 2400, missing: 1, expected: 10_001 });
  });

  test.each([
    ["r7", 1200],
    ["r1-r5000", 0],
  ])("a restart of %s leaves %i robots complete", (robot, complete) => {
    const tally = groupTallyOf({ kind: "restarted", robot, generation: 2 });
    expect(tally).toMatchObject({ started: 5000, complete, restarts: 1 });
    expect([...tally.robots.keys()]).toEqual(["r1-r5000"]);
  });
});

describe("RunTally with a dead process", () => {
  const group = { robot: "r1-r5", generation: 1 };
  const progress = { known: 8, total: 8, robotsStarted: 5, robotsComplete: 5 };
  const converged: HearsayEvent = { kind: "converged", ...group, ...progress };
  const died: EventOf<"died"> = { kind: "died", cause: "injected", ...group };

  test.each<[string, number, HearsayEvent[]]>([
    ["a death", 0, [died]],
    ["a late event of the dead process", 0, [died, converged]],
    [
      "the loss of its host",
      0,
      [
        { kind: "written", robot: "r1" },
        { ...died, cause: "host-gone" },
      ],
    ],
    ["a report from a process presumed dead", 5, [{ ...died, cause: "host-gone" }, converged]],
    ["a restart", 5, [died, { ...converged, generation: 2 }]],
    ["a late report of the death", 5, [{ ...converged, generation: 2 }, died]],
    ["an exit at the end of the run", 5, [{ kind: "written", robot: "r1" }, died]],
  ])("after %s, counts %i complete robots", (_, complete, events) => {
    const tally = new RunTally(["r1-r5"], { robots: 5, robotsPerProcess: 5 });
    for (const event of [converged, ...events]) tally.apply(event);
    expect(tally).toMatchObject({ started: 5, complete, knownWords: 8 * complete });
  });
});

test("lists the robots that are down inside a live group", () => {
  const tally = new RunTally(["r1-r3"], { robots: 3, robotsPerProcess: 3 });
  for (const robot of ["r1", "r2"])
    tally.apply({ kind: "died", cause: "injected", robot, generation: 1 });
  tally.apply({ kind: "restarted", robot: "r1", generation: 2 });
  expect(tally.down).toEqual(["r2"]);
  tally.apply({ kind: "died", cause: "injected", robot: "r1-r3", generation: 1 });
  expect(tally.down).toEqual(["r1-r3"]);
  tally.apply({ kind: "restarted", robot: "r1-r3", generation: 2 });
  tally.apply({ kind: "started", robot: "r1-r3", generation: 2, known: 0, total: 3 });
  expect(tally.down).toEqual([]);
});

describe("RunTally, event by event", () => {
  const GROUP = "r1-r3";
  const PROGRESS = { known: 4, total: 8, robotsStarted: 3 };
  const event = <Kind extends EventKind>(kind: Kind, fields: EventFields = {}) =>
    ({
      kind,
      robot: GROUP,
      generation: 1,
      ...fields,
    }) as EventOf<Kind>;
  const warning = (text: string, fields = {}) => event("warning", { reason: text, ...fields });
  const member = { robot: "r2" };
  const second = { generation: 2 };
  const progress = event("merged", PROGRESS);
  const blocked = event("hindered", { reason: "full" });
  const gone = event("died", { cause: "host-gone" });
  const stuck = event("stuck", { robot: "", reason: "split" });

  function groupTallyOf(events: HearsayEvent[]): RunTally {
    const tally = new RunTally([GROUP], { robots: 3, robotsPerProcess: 3 });
    for (const each of events) tally.apply(each);
    return tally;
  }

  test.for<[string, HearsayEvent[], Partial<RunTally>]>([
    ["payloads", [event("sent", { payloads: 2 })], { payloadMessages: 2 }],
    ["quarantined messages", [event("quarantined", { count: 2 })], { quarantined: 2 }],
    ["repeated events once", [1, 2, 2, 1].map((seq) => event("ticked", { seq })), { ticks: 2 }],
    ["an obstacle", [stuck], { obstacle: { reason: "split" }, robots: new Map() }],
    ["the end of an obstacle", [stuck, { ...stuck, reason: "" }], { obstacle: undefined }],
    ["the restart of a member", [event("restarted", { ...member, ...second })], { restarts: 1 }],
    [
      "restarts inside a restarted process",
      [event("restarted", { ...second, seq: 1, count: 2 })],
      { restarts: 3 },
    ],
    ["a restart in the first generation", [event("restarted")], { restarts: 1 }],
    [
      "the first claimant",
      [event("winner", member), event("winner", { robot: "r3" })],
      { winner: "r2", claims: 2 },
    ],
    [
      "the time of the first file",
      [5, 6].map((atMs) => event("written", { ...member, atMs })),
      { winner: "r2", writtenAtMs: 5, writers: new Set(["r2"]) },
    ],
    [
      "violations without a reason",
      [event("invariant-violated", { violation: { what: "word" } }), event("invariant-violated")],
      { violationReasons: ["word", "unknown"] },
    ],
    [
      "a start error",
      [warning("cannot start: no", { cause: "cannot-start" }), warning("other")],
      { startErrors: new Map([[GROUP, "r1-r3 cannot start: no"]]) },
    ],
    [
      "the end of a start error",
      [warning("cannot start: no", { cause: "cannot-start" }), progress],
      { startErrors: new Map() },
    ],
    [
      "a member as down while its group reports",
      [event("died", member), progress],
      { down: ["r2"] },
    ],
    [
      "no member of a complete group as down",
      [event("died", member), { ...progress, robotsComplete: 3 }],
      { down: [] },
    ],
    ["a death that is presumed, then reported", [gone, event("died"), progress], { down: [GROUP] }],
    ["a death that is reported, then presumed", [event("died"), gone, progress], { down: [GROUP] }],
    ["a presumed death until there is progress", [gone, event("ticked")], { down: [GROUP] }],
    [
      "the most robots that have started",
      [progress, { ...progress, robotsStarted: 1 }],
      { started: 3, missing: 0, knownWords: 12 },
    ],
  ])("records %s", ([, events, expected]) => {
    expect(groupTallyOf(events)).toMatchObject(expected);
  });

  test.for<[string, HearsayEvent[], Partial<RobotTally>]>([
    [
      "a report",
      [event("merged", { atMs: 5, knownWords: {} }), event("died", { atMs: 6 })],
      { reportedAtMs: 5, knownWords: {} },
    ],
    ["a stop", [event("stopped")], { stopped: true }],
    ["the stop of a member", [event("stopped", { ...member, generation: 0 })], { stopped: false }],
    [
      "the stop of its predecessor",
      [event("started", second), event("stopped")],
      { stopped: false },
    ],
    [
      "a member is blocked",
      [{ ...blocked, ...member, ...second }],
      { hindrance: { reason: "full" } },
    ],
    ["a delayed start", [blocked, event("started")], { hindrance: undefined }],
    [
      "the start of a member",
      [blocked, event("started", member)],
      { hindrance: { reason: "full" } },
    ],
  ])("describes a process after %s", ([, events, expected]) => {
    expect(groupTallyOf(events).processOf("r1")).toMatchObject(expected);
  });

  test.for(["", "b"])(
    "takes the host %j of a file from its event, because the robot may have moved",
    (host) => {
      const tally = groupTallyOf([
        event("started", { host: "a" }),
        event("written", { ...member, host }),
      ]);
      expect(tally.written?.host).toBe(host);
    },
  );

  test("keeps the 20 most recently reported warnings, with their sources", () => {
    const { warnings } = groupTallyOf([
      ...Array.from({ length: 20 }, (_, i) => warning(String(i))),
      warning("0", { atMs: 5 }),
      warning("slow", { robot: "", host: "a" }),
      warning("late", { robot: "" }),
    ]);
    expect([...warnings].slice(17)).toEqual([
      ["r1-r3: 0", 5],
      ["host a: slow", 0],
      ["late", 0],
    ]);
  });
});

test("tells the faults of processes from those of messages", () => {
  const tally = new RunTally(["r1"]);
  tally.apply({ kind: "lost", cause: "injected", robot: "r1", reason: "drop" });
  tally.apply({ kind: "faulted", robot: "r1", reason: "crash" });
  expect([...tally.processFaults]).toEqual(["crash"]);
});
