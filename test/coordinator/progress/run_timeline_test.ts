/** Tests how the samples of several processes become the measurements of a run. */
import { expect, test } from "vitest";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import type { EventOf, HearsayEvent } from "../../../lib/events.ts";
import { GossipTimeline } from "../../../lib/gossip/measurements.ts";
import { measured, merged } from "../terminal/views.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { toWordSet } from "../../../lib/knowledge.ts";

/** Measures a run of two groups of two robots, whose time zero is at 1,000 ms. */
function measure(...events: HearsayEvent[]) {
  const tally = new RunTally(["r1-r2", "r3-r4"], { robots: 4, robotsPerProcess: 2 });
  for (const event of events) tally.apply(event);
  return tally.measure(1000, 100);
}

const early = measured(
  "r1-r2",
  { 1010: { ticks: 2, messages: 3 }, 1020: { complete: 2 } },
  { completed: [1, 2], seq: 1 },
);
const late = measured(
  "r3-r4",
  { 1015: { ticks: 1 }, 1200: { ticks: 4, complete: 2 }, 1300: { messages: 5 } },
  { completed: [3, 4] },
);
const died = {
  kind: "died",
  cause: "injected",
  robot: "r1-r2",
  generation: 1,
  atMs: 1100,
} as const;

test("orders batches by their times, and ignores repeated batches and robots that joined", () => {
  const joined = measured("r5-r6", { 1001: { ticks: 9, complete: 2 } }, { completed: [5, 6] });
  expect(measure(late, joined, early, early)).toMatchObject({
    p50: { timeMs: 20, rounds: 0.75 },
    p90: { timeMs: 200 },
    all: { timeMs: 200, rounds: 1.75, messagesPerRobot: 0.75 },
    end: { timeMs: 300, messagesPerRobot: 2 },
    residue: 0,
  });
});

test.each<[string, HearsayEvent[]]>([
  ["is reported", [early, died]],
  ["is reported before its last batch", [died, early]],
  ["shows only in the next generation", [early, merged("r1-r2", 1, 9, { generation: 2 })]],
])("subtracts the robots of a process whose death %s", (_, events) => {
  expect(measure(...events, late)).toMatchObject({ all: null, residue: 0 });
});

test.each<[string, HearsayEvent[]]>([
  ["dies later", [{ ...died, atMs: 1201 }]],
  ["was only presumed dead", [{ ...died, cause: "host-gone" }, merged("r1-r2", 9, 9)]],
])("counts the robots of a process that %s", (_, events) => {
  expect(measure(early, ...events, late)?.all?.timeMs).toBe(200);
});

test("counts a robot once in the residue if it completes the secret twice", () => {
  expect(measure(early, { ...early, generation: 2 })?.residue).toBe(0.5);
});

test("finds the busiest robot at each moment, across its restarts, but not within a group", () => {
  const tally = new RunTally(["r1", "r2"], { robots: 2, robotsPerProcess: 1 });
  for (const event of [
    measured("r1", { 1010: { messages: 3, bytes: 30, complete: 1 } }),
    measured("r1", { 1090: { messages: 4, bytes: 40 } }, { generation: 2 }),
    measured("r2", { 1005: { messages: 2, bytes: 500 }, 1095: { messages: 3, bytes: 3 } }),
  ])
    tally.apply(event);
  expect(tally.measure(1000, 100)!.end).toMatchObject({
    busiestRobotMessages: 7,
    busiestRobotBytes: 503,
  });
  const until = new RunTally(["r1", "r2"], { robots: 2, robotsPerProcess: 1 });
  until.apply(measured("r1", { 1010: { messages: 3, complete: 1 }, 1090: { messages: 4 } }));
  until.apply(measured("r2", { 1005: { messages: 2 } }));
  expect(until.measure(1000, 100)!.p50!.busiestRobotMessages).toBe(3);
  expect(measure(early, late)!.end).not.toHaveProperty("busiestRobotMessages");
});

test("gives no measurements if a batch is missing", () => {
  expect(measure(early, late, { ...late, batch: 3 })).toBeNull();
});

test("keeps a day in fewer than 50,000 samples, each within 0.1% of its time", () => {
  const timeline = new GossipTimeline();
  timeline.originMs = 0;
  let errorMax = 0;
  for (let atMs = 1; atMs < 86_400_000; atMs = Math.ceil(atMs * 1.00003))
    errorMax = Math.max(errorMax, Math.abs(timeline.at(atMs).atMs / atMs - 1));
  expect(errorMax).toBeLessThan(0.001);
  expect(timeline.samples.length).toBeLessThan(50_000);
});

test.each<[string, number, Partial<EventOf<"measured">>, number | null]>([
  ["is the larger count if only one of them received messages", 0, {}, 0.5],
  ["is unknown if their words may overlap", 1, {}, null],
  ["is 1 if every robot has been complete", 1, { completed: [1, 2] }, 1],
])(
  "with two generations of a group, the delivered fraction %s",
  (_, received, fields, expected) => {
    const tally = new RunTally(["r1-r2"], { ...RUN_CONFIG, robotsPerProcess: 2 });
    tally.apply(measured("r1-r2", { 1: { received: 1 } }, { firstDeliveries: 3 }));
    tally.apply(
      measured("r1-r2", { 2: { received } }, { firstDeliveries: 2, generation: 2, ...fields }),
    );
    expect(tally.measure(0, 100)?.delivered).toBe(expected);
  },
);

test("counts each word of a single robot once, in whichever generation it had it", () => {
  const tally = new RunTally(["r1"], { ...RUN_CONFIG, robots: 1 });
  for (const [i, word] of [0, 2, 2].entries()) {
    const generation = i + 1;
    tally.apply(merged("r1", 1, 3, { generation, learned: toWordSet([word]) }));
    tally.apply(measured("r1", { 1: { received: 1 } }, { generation, firstDeliveries: 1 }));
  }
  expect(tally.measure(0, 100)?.delivered).toBe(2 / 3);
});
