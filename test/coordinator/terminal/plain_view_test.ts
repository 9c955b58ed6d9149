/** Tests the line-based view used for pipes and `--no-live`. */
import { Writable } from "node:stream";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { PlainView } from "../../../coordinator/terminal/plain_view.ts";
import type { EventOf, HearsayEvent } from "../../../lib/events.ts";
import { planned, STARTED_AT_MS, viewOf, type ViewOptions } from "./views.ts";

beforeEach(() => {
  vi.useFakeTimers({ now: STARTED_AT_MS });
});
afterEach(() => {
  vi.useRealTimers();
});

function setUp(printsSecret?: boolean) {
  let written = "";
  const out = new Writable({
    write(chunk, _, done) {
      written += String(chunk);
      done();
    },
  });
  const lines = (): string[] => written.split("\n").slice(0, -1);
  return { view: new PlainView(out, printsSecret), lines };
}

test("prints progress at most once per second, and only if it has changed", () => {
  const { view, lines } = setUp();
  for (let i = 0; i < 35; i += 1) {
    view.update(viewOf({ known: [Math.min(i, 10)] }), []);
    if (i > 10) view.note("waiting for Redis");
    vi.advanceTimersByTime(100);
  }
  expect(lines()).toEqual([
    "   0.0 s  0 of 1 robots know every word; 0% of words known",
    "   1.0 s  0 of 1 robots know every word; 50% of words known",
    "waiting for Redis",
  ]);
});

test("prints the progress of a new attempt even if it equals that of the lost one", () => {
  const { view, lines } = setUp();
  const converged = viewOf({ known: [20] });
  view.update(converged, []);
  view.update({ ...converged, state: "lost" }, []);
  view.note("starting attempt 2");
  vi.advanceTimersByTime(1000);
  view.update(converged, []);
  expect(lines().at(-1)).toContain("1 of 1 robots know every word");
});

test("prints the time at which each event happened, however late it arrives", () => {
  const { view, lines } = setUp();
  vi.advanceTimersByTime(900);
  view.update(viewOf({ known: [20, 20] }), [
    { kind: "converged", robot: "r1", atMs: STARTED_AT_MS + 400 },
    { kind: "converged", robot: "r2", atMs: STARTED_AT_MS + 300 },
  ]);
  expect(lines().slice(0, 2)).toEqual([
    "   0.3 s  r2 knows every word",
    "   0.4 s  r1 knows every word",
  ]);
});

test("keeps the times in order if an event arrives after a later line", () => {
  const { view, lines } = setUp();
  const run = viewOf({ known: [20, 0] });
  vi.advanceTimersByTime(1400);
  view.update(run, []);
  view.update(run, [{ kind: "converged", robot: "r2", atMs: STARTED_AT_MS + 1200 }]);
  // This robot's clock is ahead.
  view.update(run, [{ kind: "converged", robot: "r3", atMs: STARTED_AT_MS + 9000 }]);
  vi.advanceTimersByTime(100);
  view.update(run, [{ kind: "winner", robot: "r1", atMs: STARTED_AT_MS + 1500 }]);
  expect(lines()[1]).toBe("   1.4 s  r2 knows every word (at 1.2 s)");
  expect(lines()[3]).toBe("   1.5 s  r1 is the winner");
});

test("shows the first words that a large group learns", () => {
  const { view, lines } = setUp();
  const group = { robot: "r1-r1000000", robotsStarted: 1e6, total: 20 };
  const events: HearsayEvent[] = [{ kind: "merged", ...group, known: 0, knownSum: 42 }];
  view.update(viewOf({ known: [], events }), []);
  expect(lines()[0]).toMatch(/; 0.00021% of words known$/);
});

test.each<[HearsayEvent, string]>([
  [{ kind: "converged", robot: "r1" }, "r1 knows every word"],
  [{ kind: "winner", robot: "r1" }, "r1 is the winner"],
  [{ kind: "warning", robot: "r1", reason: "slow" }, "warning: r1: slow"],
  [{ kind: "stuck", robot: "", reason: "split" }, "cannot finish: split"],
  [
    { kind: "stuck", robot: "", cause: "no-progress", reason: "a", remedy: "b" },
    "no progress: a; b",
  ],
  [{ kind: "hindered", robot: "r1", reason: "warning: only words" }, "r1 warning: only words"],
  [{ kind: "stuck", robot: "" }, "the run can continue"],
  [{ kind: "hindered", robot: "r1", reason: "cannot write /a: full" }, "r1 cannot write /a: full"],
  [{ kind: "written", robot: "r1", file: { path: "/a/b" } }, "r1 wrote /a/b"],
  [{ kind: "died", robot: "r1", cause: "moved" }, "r1 is moving to another host"],
  [{ kind: "restarted", robot: "r1", generation: 2 }, "r1 was restarted (generation 2)"],
  [{ kind: "restarted", robot: "r1-r9", seq: 1, count: 2 }, "r1-r9 restarted 2 more robots"],
  [{ kind: "invariant-violated", robot: "r1", reason: "other\u001b[2J word" }, "r1: other word"],
])("prints a line for the event %j", (event, line) => {
  const { view, lines } = setUp();
  view.update(viewOf({ known: [1], events: [event] }), [event]);
  expect(lines()).toContain(`   0.0 s  ${line}`);
});

test("reports no restart if a new robot has the name of a removed one", () => {
  const { view, lines } = setUp();
  const events: HearsayEvent[] = [
    { kind: "started", robot: "r9", generation: 1 },
    { kind: "removed", robot: "r9", generation: 1 },
    { kind: "restarted", robot: "r9", generation: 2 },
  ];
  view.update(viewOf({ known: [1], events }), events);
  expect(lines()).toContain("   0.0 s  r9 has left the run");
  expect(lines().join("\n")).not.toContain("restarted");
});

test("prints no line for routine events such as sent messages", () => {
  const { view, lines } = setUp();
  view.update(viewOf({ known: [1] }), [
    { kind: "sent", robot: "r1", count: 5 },
    { kind: "converged", robot: "r1-r5" },
    { kind: "written", robot: "r1" },
    { kind: "died", cause: "injected", robot: "r1" },
  ]);
  expect(lines()).toHaveLength(1);
});

test.for<[ViewOptions, string]>([
  [{ known: [undefined, 2] }, "waiting for 1 of 2 robots to start; 5% of words known"],
  [{ known: [0, 2] }, "0 of 2 robots know every word; 5% of words known"],
  [
    { known: [0], events: [{ kind: "written", robot: "r1" }] },
    "waiting for r1 to deliver the result",
  ],
])("prints a count of zero only while all robots gossip (%#)", ([options, line]) => {
  const { view, lines } = setUp();
  view.update(viewOf(options), []);
  expect(lines()).toEqual([`   0.0 s  ${line}`]);
});

function hindered(cause: NonNullable<EventOf<"hindered">["cause"]>): ViewOptions {
  return {
    known: [20],
    events: [{ kind: "hindered", robot: "r1", generation: 1, cause, reason: "any text" }],
  };
}

test.for<[ViewOptions, string]>([
  [{ known: [19, 2] }, "52% of words known"],
  [{ known: [20], state: undefined }, "waiting for Redis"],
  [{ known: [20], state: "stopped" }, "waiting for the robots to exit"],
  [{ known: [20], events: [{ kind: "winner", robot: "r1" }] }, "waiting for r1 to write the file"],
  [
    { known: [20], events: [{ kind: "written", robot: "r1" }] },
    "waiting for r1 to deliver the result",
  ],
  [hindered("cannot-claim"), "waiting for a claim to succeed"],
  [hindered("cannot-write"), "waiting for a writable directory"],
  [hindered("loading"), "waiting for 1 s of quiet"],
])("ends the progress line with what the run waits for (%#)", ([options, ending]) => {
  const { view, lines } = setUp();
  view.update(viewOf(options), []);
  expect(lines()[0]!.split("; ").at(-1)).toBe(ending);
});

test.for([
  [["r1"], "r1 is down"],
  [["r1", "r2"], "r1, r2 are down"],
] as const)("reports the deaths of %j", ([robots, summary]) => {
  const { view, lines } = setUp();
  const events = robots.map((robot): HearsayEvent => ({
    kind: "died",
    cause: "injected",
    robot,
    generation: 1,
  }));
  view.update(viewOf({ known: [1, 1], events }), events);
  expect(lines()[0]).toBe("   0.0 s  r1 is down");
  expect(lines().at(-1)).toContain(`; ${summary};`);
});

test("says once that the run is paused", () => {
  const { view, lines } = setUp();
  for (let i = 0; i < 2; i++)
    view.update({ ...viewOf({ known: [1] }), isPaused: true, startedAtMs: undefined }, []);
  expect(lines()).toEqual([expect.stringContaining("0.0 s  paused: ")]);
});

test.for([
  [undefined, {}, ["", " secret     r1 knows 2 of 2 words", " one two"]],
  [false, {}, []],
  [true, { state: "failed" }, []],
  [true, { preview: undefined }, []],
] as const)(
  "prints only the visible secret of a won run (%s, %j)",
  ([printsSecret, fields, expected]) => {
    const { view, lines } = setUp(printsSecret);
    const run = viewOf({
      known: [2],
      total: 2,
      state: "won",
      events: [{ kind: "winner", robot: "r1" }],
    });
    view.update({ ...run, preview: ["one ", "two"], ...fields }, []);
    view.close();
    view.close();
    expect(lines().slice(1)).toEqual(expected);
  },
);

test("prints the faults whenever they change during the run", () => {
  const { view, lines } = setUp();
  const events = [planned(-5, []), planned(200, [{ kind: "loss", rate: 0.5 }]), planned(400, [])];
  view.update(viewOf({ known: [1] }), events);
  expect(lines().filter((line) => line.includes("faults"))).toEqual([
    "   0.2 s  faults: drop 50% of messages",
    "   0.4 s  faults: none",
  ]);
});
