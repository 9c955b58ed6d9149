/**
 * Tests that entries acknowledged with `--ack all` survive a restart of one node or the whole
 * cluster.
 */
import { describe, expect, it } from "vitest";

import { DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import { testInVirtualTime } from "../../../../workbench/maelstrom/run/run_test.ts";
import { LaneJournal } from "../../../../apps/glomers/kafka/lane_journal.ts";
import { LaneLog } from "../../../../apps/glomers/kafka/lane_log.ts";
import kafkaLanes from "../../../../apps/glomers/kafka/lanes.ts";
import { MemoryDisk } from "../../../../lib/storage/disk.ts";
import { nodes } from "../../../workbench/maelstrom/parts/trial.ts";
import { NodeHarness, nextTurn } from "../../../workbench/node/fixture.ts";
import { seeds } from "../../../support/runs.ts";

/** Starts the first of two nodes from the contents of `disk`. */
function openLanes(disk: MemoryDisk): { lanes: LaneLog; journal: LaneJournal } {
  const lanes = new LaneLog(2, 0, true);
  return { lanes, journal: new LaneJournal(disk, lanes) };
}

/** Returns all entries in the logs of both nodes. */
function entriesOf(lanes: LaneLog): unknown[] {
  return [0, 1].map((lane) => lanes.batch(lane, 0, Infinity).entries);
}

/** Saves two local entries and one remote entry, then adds one unsaved entry to each node's log. */
function createPartlySavedJournal(): { disk: MemoryDisk; saved: unknown } {
  const disk = new MemoryDisk();
  const { lanes, journal } = openLanes(disk);
  lanes.complete(false);
  const other = new LaneLog(2, 1, true);
  other.complete(false);
  const offset = lanes.send("a", 1);
  lanes.commit("a", offset);
  other.send("b", 2);
  lanes.merge(1, other.batch(1, 0, 10));
  journal.save();
  const saved = entriesOf(lanes);
  lanes.send("a", 3);
  other.send("b", 4);
  lanes.merge(1, other.batch(1, 0, 10));
  return { disk, saved };
}

describe("LaneJournal", () => {
  it("restores saved entries after a restart and does not reuse their offsets", () => {
    const { disk, saved } = createPartlySavedJournal();
    const { lanes } = openLanes(disk);
    expect(entriesOf(lanes)).toEqual(saved);
    lanes.markReplicated(2);
    expect(lanes.logs.committed("a")).toBe(2);
    lanes.complete(false);
    expect(lanes.send("a", 5)).toBeGreaterThan(lanes.logs.committed("a"));
  });

  it("does not rewrite persisted entries after a restart", () => {
    const { disk } = createPartlySavedJournal();
    for (let n = 0; n < 3; n++) {
      const { lanes, journal } = openLanes(disk);
      journal.save();
      lanes.complete(false);
      lanes.send("a", n);
      journal.save();
      journal.save();
    }
    const records = Array.from(disk.texts("lanes"), (text) => JSON.parse(text) as unknown[][]);
    expect(records.map(([, entries]) => entries!.length)).toEqual([2, 1, 1, 1, 1]);
  });
});

describe("kafka-lanes with --ack all", () => {
  it("persists new entries in one write before reporting them to peers", async () => {
    const driven = new NodeHarness(kafkaLanes, { args: ["--ack", "all"] });
    driven.init(["n1", "n2"]);
    const { disk } = driven.node;
    const append = disk.append.bind(disk);
    disk.append = (...args) => {
      driven.sent.push({ src: "n1", dest: "disk", body: { type: "saved" } });
      append(...args);
    };
    const types = (): string[] => driven.bodies().map(({ type }) => type);
    const none = { base: 0, entries: [], promise: 0, isWhole: true };
    const pulled = (requestId: number, batch: object): void => {
      const parts = [
        [0, none],
        [1, batch],
      ];
      const page = { session: 7, parts, held: 0, isKnown: false };
      driven.receive({ type: "lanes_pulled", in_reply_to: requestId, ...page }, "n2");
    };
    const pullOf = (): number =>
      driven.sent.find(({ body }) => body.type === "lanes_pull")!.body.msg_id as number;

    const first = pullOf();
    driven.bodies();
    pulled(first, { base: 0, entries: [record(1)], promise: 1, isWhole: false });
    await nextTurn();
    const second = pullOf();
    expect(types()).toEqual(["saved", "lanes_pull"]);
    pulled(second, { base: 1, entries: [record(2)], promise: 2, isWhole: true });
    await nextTurn();
    driven.bodies();
    driven.receive({ type: "lanes_pull", msg_id: 3, session: 8, has: [0, 2] }, "n2");
    await nextTurn();
    expect(types()).toEqual(["saved", "lanes_pulled"]);
    for (const key of ["k", "l", "m"]) driven.receive({ type: "send", msg_id: 4, key, msg: key });
    await driven.advance(20);
    expect(types()).toEqual(["saved", "lanes"]);
  });

  it("a single node recovers its acknowledged records and committed offsets after a restart", async () => {
    const driven = new NodeHarness(kafkaLanes, { args: ["--ack", "all"] });
    driven.init(["n1"]);
    driven.receive({ type: "send", msg_id: 4, key: "k", msg: "m" });
    await nextTurn();
    expect(driven.bodies()).toMatchObject([{ type: "init_ok" }, { type: "send_ok" }]);
    driven.receive({ type: "commit_offsets", msg_id: 5, offsets: { k: 1 } });
    await nextTurn();
    const next = new NodeHarness(kafkaLanes, { args: ["--ack", "all"] });
    next.node.disk.write("lanes", driven.node.disk.records("lanes"));
    next.init(["n1"]);
    next.receive({ type: "list_committed_offsets", msg_id: 6, keys: ["k"] });
    next.receive({ type: "poll", msg_id: 7, offsets: { k: 0 } });
    await nextTurn();
    expect(next.bodies().slice(1)).toMatchObject([
      { type: "list_committed_offsets_ok", offsets: { k: 1 } },
      { type: "poll_ok", msgs: { k: [[1, "m"]] } },
    ]);
  });

  // With every node killed, the journals are the only source for recovery.
  it.each([1, 2, 3])(
    "passes the kafka workload when all %i nodes are repeatedly killed together",
    async (size) => {
      const rules = [
        { kind: "power-cut", everyMs: 900, downMs: 200, afterMs: 300, untilMs: 3000 },
      ] as const;
      for (const seed of seeds(1, 4)) {
        const plan: TestPlan = {
          ...DEFAULT_PLAN,
          workload: "kafka",
          nodes: nodes(size),
          timeLimitMs: 9000,
          concurrency: 24,
          rate: 200,
          checkMode: "strict",
          args: ["--ack", "all"],
          faults: { rules },
          seed,
        };
        const { outcome } = await testInVirtualTime({ plan, program: kafkaLanes });
        expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
        expect(outcome.valid).toBe(true);
      }
    },
  );
});

function record(slot: number): unknown {
  return ["r", slot, "k", slot];
}
