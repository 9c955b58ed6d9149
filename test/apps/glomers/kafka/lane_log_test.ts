/**
 * Tests that per-node logs (lanes) merge into the same append-only order on every node despite
 * network faults, and that idle links send nothing.
 */
import { describe, expect, it } from "vitest";

import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import {
  BATCH_ENTRIES_MAX,
  LaneLink,
  RETRY_MS_MAX,
  SILENCE_MS,
} from "../../../../apps/glomers/kafka/lane_link.ts";
import { RESTART_SLOT_GAP, LaneLog } from "../../../../apps/glomers/kafka/lane_log.ts";
import { LaneCluster } from "../kafka_cluster.ts";
import { runs } from "../../../support/runs.ts";

const KEYS = ["a", "b", "c"];

interface Sent {
  readonly key: string;
  readonly message: number;
  readonly offset: number;
  readonly node: number;
}

/** Runs a random interleaving of sends, commits, drops, duplicates, reordering and clock ticks. */
function runRandomSchedule(seed: string, size: number, replicatedOnly: boolean) {
  const random = seededRandom(seed);
  const cluster = new LaneCluster({
    size,
    replicatedOnly,
    periodMs: [0, 10, 50][randomBelow(random, 3)]!,
  });
  const sent: Sent[] = [];
  const committed = new Map<string, number>();
  const before = KEYS.map((key) => cluster.lanes.map((_, node) => cluster.visible(node, key)));
  for (let step = 0; step < 400; step++) {
    const node = randomBelow(random, size);
    const key = KEYS[randomBelow(random, KEYS.length)]!;
    const choice = random();
    if (choice < 0.25) {
      const offset = cluster.lanes[node]!.send(key, step);
      sent.push({ key, message: step, offset, node });
    } else if (choice < 0.3) {
      const last = cluster.visible(node, key).at(-1)?.[0];
      if (last !== undefined) {
        cluster.lanes[node]!.commit(key, last);
        committed.set(key, Math.max(last, committed.get(key) ?? -1));
      }
    } else if (choice < 0.5) cluster.nowMs += randomBelow(random, 60);
    else if (choice < 0.7) cluster.sendDue();
    else cluster.deliverAny(random, 0.2, 0.2);
    for (const [index, each] of KEYS.entries()) {
      const visible = cluster.visible(node, each);
      const known = before[index]![node]!;
      // Previously visible records must remain a prefix of the log.
      expect(visible.slice(0, known.length)).toEqual(known);
      before[index]![node] = visible;
    }
  }
  return { cluster, sent, committed };
}

describe("LaneLog", () => {
  it.each([
    [2, false],
    [2, true],
    [3, false],
    [4, true],
  ])(
    "orders records identically on %i nodes under random faults (replicatedOnly: %s)",
    (size, replicatedOnly) => {
      for (let seed = 0; seed < runs(10, 40); seed++) {
        const { cluster, sent, committed } = runRandomSchedule(`${seed}`, size, replicatedOnly);
        cluster.settle();
        for (const key of KEYS) {
          const expected = sent
            .filter((each) => each.key === key)
            .toSorted((a, b) => a.offset - b.offset)
            .map(({ offset, message }) => [offset, message]);
          for (let node = 0; node < size; node++) {
            expect(cluster.visible(node, key)).toEqual(expected);
            expect(cluster.lanes[node]!.logs.committed(key)).toBe(committed.get(key) ?? -1);
          }
        }
      }
    },
  );

  it("assigns offsets that are unique across nodes and increasing on each node", () => {
    const { sent } = runRandomSchedule("offsets", 3, false);
    expect(new Set(sent.map(({ offset }) => offset)).size).toBe(sent.length);
    for (let node = 0; node < 3; node++) {
      const offsets = sent.filter((each) => each.node === node).map(({ offset }) => offset);
      expect(offsets).toEqual(offsets.toSorted((a, b) => a - b));
    }
  });

  it("hides an entry until every node's watermark has reached it", () => {
    const cluster = new LaneCluster({ size: 3 });
    cluster.lanes[0]!.send("a", 1);
    const batch = cluster.lanes[0]!.batch(0, 0, 10);
    cluster.lanes[1]!.merge(0, batch);
    expect([0, 1, 2].map((node) => cluster.visible(node, "a").length)).toEqual([0, 0, 0]);
    // Node 1 has received the entry and advanced its watermark, but node 2 has not.
    cluster.lanes[0]!.merge(1, cluster.lanes[1]!.batch(1, 0, 10));
    expect(cluster.visible(0, "a")).toEqual([]);
    cluster.lanes[2]!.merge(0, batch);
    cluster.lanes[0]!.merge(2, cluster.lanes[2]!.batch(2, 0, 10));
    expect(cluster.visible(0, "a")).toEqual([[3, 1]]);
  });

  it("with replicatedOnly, hides local records and commits until all nodes have them", () => {
    const lanes = new LaneLog(2, 0, true);
    lanes.complete(false);
    const offset = lanes.send("a", 1);
    lanes.merge(1, { base: 0, entries: [], promise: 10, isWhole: true });
    expect(lanes.logs.end("a")).toBe(0);
    expect(lanes.reaches("a", offset)).toBe(true);
    lanes.commit("a", offset);
    expect(lanes.logs.committed("a")).toBe(-1);
    lanes.markReplicated(1);
    expect(lanes.logs.end("a")).toBe(offset + 1);
    expect(lanes.isCommitted("a", offset)).toBe(false);
    lanes.markReplicated(2);
    expect(lanes.logs.committed("a")).toBe(offset);
    expect(lanes.isCommitted("a", offset)).toBe(true);
  });

  it("ignores duplicate entries and rejects a batch that would leave a gap in the log", () => {
    const from = new LaneLog(2, 0, false);
    const to = new LaneLog(2, 1, false);
    from.complete(false);
    for (let n = 0; n < 5; n++) from.send("a", n);
    expect(to.merge(0, from.batch(0, 2, 2))).toBe(false);
    expect(to.lengthOf(0)).toBe(0);
    expect(to.merge(0, from.batch(0, 0, 3))).toBe(true);
    expect(to.merge(0, from.batch(0, 1, 4))).toBe(true);
    expect(to.merge(0, from.batch(0, 0, 3))).toBe(true);
    expect(to.batch(0, 0, 10)).toEqual(from.batch(0, 0, 10));
  });

  it("does not advance the watermark past entries that were left out of a batch", () => {
    const from = new LaneLog(2, 0, false);
    const to = new LaneLog(2, 1, false);
    from.complete(false);
    to.complete(false);
    for (let n = 0; n < 5; n++) from.send("a", n);
    to.merge(0, from.batch(0, 0, 2));
    expect(to.promiseOf(0)).toBe(2);
    to.merge(0, from.batch(0, 2, 3));
    expect(to.promiseOf(0)).toBe(5);
  });

  it("after a restart, skips offsets that may have been assigned to lost records", () => {
    const [old, other, restarted] = [0, 1, 0].map((lane) => new LaneLog(2, lane, false));
    old!.complete(false);
    other!.complete(false);
    old!.send("a", "known");
    other!.merge(0, old!.batch(0, 0, 10));
    const forgotten = old!.send("a", "forgotten");
    other!.send("a", "from the peer");
    for (const lane of [1, 0]) restarted!.merge(lane, other!.batch(lane, 0, 10));
    // Until recovery completes, the node does not advance its watermark.
    expect(restarted!.batch(0, 0, 10)).toEqual(other!.batch(0, 0, 10));
    restarted!.complete(true);
    const next = restarted!.send("a", "new");
    expect(next).toBeGreaterThan(forgotten);
    expect(next).toBeGreaterThan(RESTART_SLOT_GAP);
    other!.merge(0, restarted!.batch(0, 0, 10));
    expect(other!.logs.poll(new Map([["a", 0]]))["a"]!.map(([, message]) => message)).toEqual([
      "known",
      "from the peer",
      "new",
    ]);
  });
});

describe("LaneLink", () => {
  it("sends at most one message per batching interval and none when idle", () => {
    const cluster = new LaneCluster({ size: 2, periodMs: 50 });
    for (; cluster.nowMs < 1000; cluster.nowMs += 1) {
      for (const lanes of cluster.lanes) lanes.send("a", cluster.nowMs);
      cluster.sendDue();
      cluster.deliverAny(() => 0.5, 0, 0);
      cluster.deliverAny(() => 0.5, 0, 0);
    }
    expect(cluster.sentCount).toBeGreaterThan(36);
    expect(cluster.sentCount).toBeLessThanOrEqual(42);
    cluster.settle();
    const { sentCount } = cluster;
    cluster.nowMs += 60_000;
    cluster.settle();
    expect(cluster.sentCount).toBe(sentCount);
  });

  it("needs only two messages to replicate a record", () => {
    const cluster = new LaneCluster({ size: 2 });
    cluster.lanes[0]!.send("a", 1);
    cluster.settle();
    expect(cluster.sentCount).toBe(2);
    expect([0, 1].map((node) => cluster.visible(node, "a").length)).toEqual([1, 1]);
  });

  it("backs off while a peer is unreachable and sends the backlog quickly on recovery", () => {
    const cluster = new LaneCluster({ size: 2 });
    const times: number[] = [];
    const count = 3 * BATCH_ENTRIES_MAX;
    for (; cluster.nowMs < 20_000; cluster.nowMs += 1) {
      if (cluster.nowMs < count) cluster.lanes[0]!.send("a", cluster.nowMs);
      const before = cluster.sentCount;
      cluster.sendDue();
      if (cluster.sentCount > before) times.push(cluster.nowMs);
      cluster.deliverAny(() => 0.5, 1, 0);
    }
    const late = times.filter((ms) => ms > 5000);
    expect(late.length).toBeLessThanOrEqual(15_000 / RETRY_MS_MAX);
    expect(late.length).toBeGreaterThan(10);
    expect(cluster.links[0]![1]!.isUnresponsive(cluster.nowMs)).toBe(true);
    const { sentCount, nowMs } = cluster;
    cluster.settle();
    expect(cluster.visible(1, "a").length).toBe(count);
    expect(cluster.sentCount - sentCount).toBeLessThan(20);
    expect(cluster.nowMs - nowMs).toBeLessThan(2 * RETRY_MS_MAX);
  });

  it("a sync request flushes all pending entries immediately", () => {
    const cluster = new LaneCluster({ size: 2, periodMs: 1000 });
    cluster.lanes[1]!.send("a", 1);
    cluster.lanes[1]!.commit("a", 3);
    cluster.sendDue();
    expect(cluster.sentCount).toBe(0);
    const link = cluster.links[0]![1]!;
    const request = link.requestSync();
    for (let round = 0; round < 2; round++) {
      cluster.sendDue();
      expect(link.syncCompleted).toBeLessThan(request);
      cluster.deliverAny(() => 0.5, 0, 0);
    }
    expect(link.syncCompleted).toBe(request);
    expect(cluster.lanes[0]!.logs.committed("a")).toBe(3);
    expect(cluster.nowMs).toBe(0);
  });

  it("completes a sync request only when the last batch of entries arrives", () => {
    const cluster = new LaneCluster({ size: 2 });
    for (let n = 0; n < 1.5 * BATCH_ENTRIES_MAX; n++) cluster.lanes[1]!.send("a", n);
    const link = cluster.links[0]![1]!;
    const request = link.requestSync();
    while (link.syncCompleted < request) {
      expect(cluster.lanes[0]!.lengthOf(1)).toBeLessThan(1.5 * BATCH_ENTRIES_MAX);
      cluster.sendDue();
      cluster.deliverAny(() => 0, 0, 0);
      cluster.nowMs += 1;
    }
    expect(cluster.lanes[0]!.lengthOf(1)).toBe(1.5 * BATCH_ENTRIES_MAX);
  });

  it("does not resend an unchanged watermark during recovery", () => {
    const lanes = new LaneLog(3, 0, false);
    const link = new LaneLink({ lanes, local: 0, remote: 1, periodMs: 0 });
    lanes.merge(1, { base: 0, entries: [["r", 5, "a", 1]], promise: 5, isWhole: true });
    expect(link.dueMs(0)).toBe(Infinity);
    lanes.complete(false);
    expect(link.dueMs(0)).toBe(0);
    expect(link.compose(0).batch.promise).toBe(5);
    expect(link.dueMs(0)).toBe(Infinity);
  });

  it("never considers a peer unresponsive unless a response is pending", () => {
    const lanes = new LaneLog(2, 0, false);
    lanes.complete(false);
    const link = new LaneLink({ lanes, local: 0, remote: 1, periodMs: 0 });
    expect(link.isUnresponsive(1e6)).toBe(false);
    lanes.send("a", 1);
    link.compose(1e6);
    expect(link.isUnresponsive(1e6 + SILENCE_MS - 1)).toBe(false);
    expect(link.isUnresponsive(1e6 + SILENCE_MS)).toBe(true);
  });
});
