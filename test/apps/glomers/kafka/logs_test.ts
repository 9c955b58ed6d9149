/** Tests per-key logs, request validation and single-node Kafka. */
import { describe, expect, it } from "vitest";

import { KeyLogs, POLLED_MAX, POLLED_PER_KEY_MAX } from "../../../../apps/glomers/kafka/logs.ts";
import kafkaSingle from "../../../../apps/glomers/kafka/single.ts";
import { nodes, trial } from "../../../workbench/maelstrom/parts/trial.ts";
import { startInitializedNode } from "../../../workbench/node/fixture.ts";
import { seeds } from "../../../support/runs.ts";

describe("KeyLogs", () => {
  it("polls from the first message at or after the requested offset", () => {
    const logs = new KeyLogs();
    for (const offset of [2, 5, 9]) logs.put("k", offset, `m${offset}`);
    const from = (offset: number) => logs.poll(new Map([["k", offset]]))["k"]?.[0];
    expect([0, 2, 3, 5, 6, 9, 10].map(from)).toEqual([
      [2, "m2"],
      [2, "m2"],
      [5, "m5"],
      [5, "m5"],
      [9, "m9"],
      [9, "m9"],
      undefined,
    ]);
  });

  it("rejects an insert at or below the last offset", () => {
    const logs = new KeyLogs();
    logs.put("k", 5, "a");
    expect(() => logs.put("k", 5, "b")).toThrow(RangeError);
    expect(() => logs.put("k", 3, "b")).toThrow(RangeError);
    expect(logs.append("k", "b")).toBe(6);
    expect(logs.append("other", "c")).toBe(0);
  });

  it("repeated polls return every message without exceeding the poll size limits", () => {
    const logs = new KeyLogs();
    const keys = Array.from({ length: 30 }, (_, n) => `k${n}`);
    for (const key of keys) for (let n = 0; n < 250; n++) logs.append(key, `${key} ${n}`);
    const next = new Map(keys.map((key) => [key, 0]));
    const seen: unknown[] = [];
    for (let polls = 0; seen.length < 30 * 250; polls++) {
      expect(polls).toBeLessThan(30);
      const polled = Object.entries(logs.poll(next));
      const count = polled.reduce((sum, [, records]) => sum + records.length, 0);
      expect(count).toBeLessThanOrEqual(POLLED_MAX);
      for (const [key, records] of polled) {
        expect(records.length).toBeLessThanOrEqual(POLLED_PER_KEY_MAX);
        expect(records[0]![0]).toBe(next.get(key));
        next.set(key, records.at(-1)![0] + 1);
        seen.push(...records.map(([, message]) => message));
      }
    }
    expect(new Set(seen).size).toBe(30 * 250);
    expect(logs.poll(next)).toEqual({});
  });

  it("keeps a snapshot independent of the original and the restored logs", () => {
    const logs = new KeyLogs();
    logs.append("k", "a");
    logs.commit("k", 0);
    const snapshot = logs.snapshot();
    for (const each of [logs, KeyLogs.fromSnapshot(snapshot)])
      each.commit("k", each.append("k", "b"));
    const restored = KeyLogs.fromSnapshot(snapshot);
    expect(restored.poll(new Map([["k", 0]]))).toEqual({ k: [[0, "a"]] });
    expect(restored.committed("k")).toBe(0);
  });

  it("never decreases a committed offset", () => {
    const logs = new KeyLogs();
    expect(logs.committedOf(["k"])).toEqual({});
    logs.commit("k", 7);
    logs.commit("k", 3);
    expect(logs.committedOf(["k", "other"])).toEqual({ k: 7 });
  });
});

describe("Kafka on one node", () => {
  it.each(["compat", "strict"] as const)(
    "passes the kafka workload in %s mode",
    async (checkMode) => {
      for (const seed of seeds(1, 3)) {
        const { outcome } = await trial("../../../apps/glomers/kafka/single", {
          workload: "kafka",
          nodes: nodes(1),
          concurrency: 2,
          rate: 1000,
          checkMode,
          seed,
        });
        expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
        expect(outcome.valid).toBe(true);
        expect(outcome.net.servers.msgCount).toBe(0);
      }
    },
  );

  it("rejects malformed requests without crashing", () => {
    const node = startInitializedNode(kafkaSingle);
    const code = (body: { readonly type: string; readonly [field: string]: unknown }) => {
      node.receive({ ...body, msg_id: 1 });
      return node.bodies()[0]?.["code"];
    };
    expect(code({ type: "send", key: 1, msg: 1 })).toBe(12);
    expect(code({ type: "send", key: "k" })).toBe(12);
    for (const offsets of [undefined, null, [], [0], { k: -1 }, { k: 0.5 }, { k: "1" }]) {
      expect(code({ type: "poll", offsets })).toBe(12);
      expect(code({ type: "commit_offsets", offsets })).toBe(12);
    }
    for (const keys of [undefined, "k", [1]])
      expect(code({ type: "list_committed_offsets", keys })).toBe(12);
    expect(node.errors).toEqual([]);
  });

  it("rejects the entire commit if any offset is past the end of its log", () => {
    const node = startInitializedNode(kafkaSingle);
    node.receive({ type: "send", msg_id: 1, key: "k", msg: "a" });
    node.receive({ type: "commit_offsets", msg_id: 2, offsets: { k: 0, other: 0 } });
    node.receive({ type: "list_committed_offsets", msg_id: 3, keys: ["k", "other"] });
    node.receive({ type: "commit_offsets", msg_id: 4, offsets: { k: 0 } });
    node.receive({ type: "list_committed_offsets", msg_id: 5, keys: ["k", "other"] });
    expect(node.bodies()).toMatchObject([
      { type: "send_ok", offset: 0 },
      { type: "error", code: 22 },
      { offsets: {} },
      { type: "commit_offsets_ok" },
      { offsets: { k: 0 } },
    ]);
  });
});
