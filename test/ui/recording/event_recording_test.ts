/**
 * Tests that `EventRecording` reconstructs a run regardless of the order in which events arrive.
 */
import { emptyHistogram } from "../../../lib/knowledge.ts";
import { describe, expect, it } from "vitest";

import { EventRecording } from "../../../ui/recording/event_recording.ts";
import { RunData } from "../../../ui/web/client/run.ts";
import { robotId } from "../../../lib/ids.ts";
import { describeRule } from "../../../lib/faults/describe.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { EventBuffer, type HearsayEvent } from "../../../lib/events.ts";
import { observedEvent } from "../../../lib/gossip/observed_event.ts";
import { buildRealRunMetadata } from "../../../ui/recording/run_metadata.ts";
import { groupNames } from "../../../robots/redis/robot_groups.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

const METADATA = { endS: 10, nodes: ["r1", "r2"], services: [], faults: [] };
const [R1, R2] = METADATA.nodes.map(robotId) as [
  ReturnType<typeof robotId>,
  ReturnType<typeof robotId>,
];

const PARTITION: Rule = { kind: "partition", groups: [["r1"]] };
const PLANNED: HearsayEvent = {
  kind: "planned",
  robot: "",
  atMs: 900,
  reason: JSON.stringify({ rules: [PARTITION] }),
};

function runOf(events: readonly HearsayEvent[]): RunData {
  const recording = new EventRecording({
    startedAtMs: 1000,
    names: METADATA.nodes,
    layout: { robots: 2 },
  });
  for (const event of events) recording.apply(event);
  const run = new RunData({ ...METADATA, gossip: { words: 4, payload: "words" } });
  run.add(recording.take());
  run.messages.end(10, recording.nodeMetadata.isReported);
  return run;
}

describe("EventRecording: messages", () => {
  const sender = new EventBuffer(R1, 1, "host");
  sender.add("sent", 1100, { messageId: "r1-1-1", peer: R2, payload: true });
  sender.add("sent", 1200, { messageId: "r1-1-2", peer: R2 });
  sender.add("lost", 1200, { messageId: "r1-1-2", peer: R2, reason: describeRule(PARTITION) });
  const receiver = new EventBuffer(R2, 1, "host");
  receiver.add("received", 1150, { messageId: "r1-1-1", peer: R1, payload: true });
  const sent = sender.drain();
  const received = receiver.drain();

  it("records the same result whether the sender or receiver reports first", () => {
    for (const events of [
      [...sent, ...received],
      [...received, ...sent],
    ]) {
      const { messages } = runOf([PLANNED, ...events]);
      expect(messages.deliveries.list()).toMatchObject([
        { message: 0, fromS: 0.1, toS: 0.15, outcome: "received", isCopy: false },
        { message: 1, fromS: 0.2, toS: 0.2, outcome: "cut" },
      ]);
      expect([messages.typeOf(0), messages.typeOf(1)]).toEqual(["words", "summary"]);
    }
  });

  it("gives each copy one outcome, even if a batch is sent twice", () => {
    const from = new EventBuffer(R1, 1, "host");
    const to = new EventBuffer(R2, 1, "host");
    const message = { messageId: "r1-1-1", peer: R2 };
    from.add("sent", 1100, message);
    from.add("duplicated", 1100, { ...message, count: 3 });
    from.add("corrupted", 1100, message);
    for (const atMs of [1200, 1300]) to.add("received", atMs, { ...message, peer: R1 });
    const events = [...from.drain(), ...to.drain()];
    expect(runOf([...events, ...events]).messages.deliveries.list()).toMatchObject([
      { outcome: "received", toS: 0.2 },
      { outcome: "received", toS: 0.3 },
      { outcome: "corrupted" },
      { outcome: "unreported", toS: 0.1 },
    ]);
  });

  it("clamps the arrival time to the send time when clocks are skewed", () => {
    const early = received.map((event) => ({ ...event, atMs: 1099 }));
    const { messages } = runOf([...sent, ...early]);
    expect(messages.deliveries.at(0)).toMatchObject({ fromS: 0.1, toS: 0.1, outcome: "received" });
  });
});

function at(atMs: number, kind: HearsayEvent["kind"], known?: number): HearsayEvent {
  return {
    kind,
    robot: "r2",
    atMs,
    ...(known !== undefined && { known, total: 4 }),
  } as HearsayEvent;
}

describe("EventRecording: robots", () => {
  it("ignores the death of an earlier generation, and an exit after the result", () => {
    const { robots } = runOf([
      { ...at(1100, "started", 4), generation: 2 },
      { ...at(1200, "died"), generation: 1 },
      at(1300, "written"),
      { ...at(1400, "died"), generation: 2 },
    ]);
    expect(robots.completeAt(10)).toBe(1);
  });

  it("tracks a robot's state and word count across a crash and restart", () => {
    const { robots } = runOf([
      at(1100, "started", 1),
      at(1300, "died"),
      at(1200, "merged", 4),
      at(1400, "restarted"),
      at(1500, "started", 1),
      at(1600, "converged", 4),
      at(1700, "quiescent", 4),
      at(1800, "written"),
    ]);
    const seen = [0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8].map((atS) => {
      const { condition, known } = robots.at(1, atS);
      return `${condition} ${known}`;
    });
    expect(seen).toEqual([
      "absent 0",
      "up 1",
      "up 4",
      "down 0",
      "down 0",
      "up 1",
      "up 4",
      "done 4",
      "winner 4",
    ]);
  });
});

describe("EventRecording: groups", () => {
  it("records one node per group and counts its robots exactly", () => {
    const layout = { robots: 100, robotsPerProcess: 80 };
    const recording = new EventRecording({ startedAtMs: 0, names: ["r1-r80", "r81-r100"], layout });
    recording.apply({
      kind: "started",
      robot: "r1-r80",
      known: 2,
      total: 4,
      histogram: emptyHistogram().with(3, 50).with(11, 30),
    });
    recording.apply({ kind: "written", robot: "r7" });
    recording.apply({ kind: "died", cause: "injected", robot: "r8" });
    const run = new RunData({
      ...METADATA,
      ...recording.nodeMetadata,
      gossip: { words: 4, payload: "words" },
    });
    run.add(recording.take());
    expect([run.robots.count, run.robots.populationAt(0)]).toEqual([2, 100]);
    expect(run.robots.at(0, 1)).toEqual({ condition: "winner", known: 2 });
    expect(run.robots.completeAt(1)).toBe(30);
    expect(run.robots.shareAt(1)).toBe(0.4);
  });
});

it("counts an added robot only while it is in the run, and never as down once removed", () => {
  const recording = new EventRecording({ startedAtMs: 0, names: ["r1"], layout: { robots: 1 } });
  const progress = { known: 4, total: 4 };
  recording.apply({ kind: "started", robot: "r1", atMs: 0, ...progress });
  recording.apply({ kind: "started", robot: "r2", generation: 1, atMs: 1000, ...progress });
  recording.apply({ kind: "removed", robot: "r2", generation: 1, atMs: 2000 });
  recording.apply({ kind: "restarted", robot: "r2", generation: 2, atMs: 3000 });
  recording.apply({ kind: "started", robot: "r2", generation: 2, atMs: 4000, ...progress });
  const block = recording.take();
  const run = new RunData({ ...METADATA, ...recording.nodeMetadata, gossip: { words: 4 } });
  run.add(block);
  const times = [0, 1, 2, 3, 4];
  expect(times.map((atS) => run.robots.populationAt(atS))).toEqual([1, 2, 1, 1, 2]);
  expect(times.map((atS) => run.robots.shareAt(atS))).toEqual([1, 1, 1, 1, 1]);
  expect(run.robots.outages).toEqual([]);
});

it("maps the sides of a partition to groups", () => {
  const layout = { ...RUN_CONFIG, robots: 30_000, robotsPerProcess: 10_000 };
  const names = groupNames(layout);
  const grouped = new EventRecording({ startedAtMs: 0, names, layout });
  const plan = { rules: [{ kind: "partition", groups: [["r1-r15000"]] }] };
  grouped.apply({ kind: "planned", robot: "", reason: JSON.stringify(plan) });
  const { nodes, faults } = buildRealRunMetadata(layout, grouped, 1000);
  expect([nodes, faults[0]!.groups]).toEqual([names, [names.slice(0, 2)]]);
});

it.each([
  ["measured", [0, 200], 20_000],
  ["timed-out", [0, 1, 2], 200],
  ["stopped", [0, 1, 2], 200],
  ["timed-out", [0], 30_000],
  ["stopped", [0, 200], 30_000],
  ["failed", [0, 1, 2], 30_000],
] as const)(
  "ends the replay of a run that is %s after rounds %j at %s ms",
  (kind, rounds, endMs) => {
    const recording = new EventRecording({ startedAtMs: 0, names: METADATA.nodes });
    for (const round of rounds) {
      const row = { round, timeMs: 100 * round, robotsUp: 2, missingReports: 0, values: {} };
      recording.apply(observedEvent({ row, names: [], notes: [] }, 0));
    }
    expect(recording.endMs({ kind, reason: "" }, 30_000)).toBe(endMs);
  },
);
