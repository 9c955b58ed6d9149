/** Tests request deduplication, forwarding to the leader, and quorum calculation. */
import { describe, expect, it } from "vitest";

import { RaftOutbox } from "../../../../apps/glomers/raft/outbox.ts";
import { reachedByMajority } from "../../../../apps/glomers/raft/progress.ts";
import { RaftSessions } from "../../../../apps/glomers/raft/sessions.ts";

describe("RaftSessions", () => {
  it("accepts each request only once, regardless of arrival order", () => {
    const sessions = new RaftSessions();
    const admitted = [2, 1, 2, 3, 1].map((number) => sessions.admit(["n1", 1, number, 1]));
    expect(admitted).toEqual([true, true, false, true, false]);
    expect(sessions.admit(["n2", 1, 1, 1])).toBe(true);
  });

  it("rejects a delayed request that the sender has abandoned", () => {
    const sessions = new RaftSessions();
    sessions.admit(["n1", 1, 3, 3]);
    expect(sessions.admit(["n1", 1, 2, 1])).toBe(false);
    expect(sessions.admit(["n1", 1, 4, 1])).toBe(true);
    expect(sessions.admit(["n1", 1, 2, 1])).toBe(false);
  });

  it("rejects requests from a node's previous generation", () => {
    const sessions = new RaftSessions();
    sessions.admit(["n1", 1, 7, 7]);
    expect(sessions.admit(["n1", 2, 1, 1])).toBe(true);
    expect(sessions.admit(["n1", 1, 8, 7])).toBe(false);
    expect(sessions.admit(["n1", 2, 1, 1])).toBe(false);
  });

  it("prunes finished requests and restores the remaining ones from a snapshot", () => {
    const sessions = new RaftSessions();
    for (let number = 1; number <= 1000; number++)
      sessions.admit(["n1", 1, number, Math.max(1, number - 2)]);
    const json = sessions.toJson();
    expect(json).toEqual([["n1", 1, 998, [998, 999, 1000]]]);
    const restored = new RaftSessions();
    restored.admit(["n9", 1, 1, 1]);
    restored.restore(json);
    expect(restored.toJson()).toEqual(json);
    expect(restored.admit(["n1", 1, 999, 998])).toBe(false);
    expect(restored.admit(["n1", 1, 1001, 998])).toBe(true);
    expect(sessions.toJson()).toEqual(json);
  });
});

describe("RaftOutbox", () => {
  const leader = { id: "a", term: 1 };

  it("retransmits a request only after the timeout expires", () => {
    const outbox = new RaftOutbox<string>();
    outbox.add("x");
    expect(outbox.due(leader, 100, 0)).toEqual([[1, "x"]]);
    outbox.add("y");
    expect(outbox.due(leader, 100, 50)).toEqual([[2, "y"]]);
    expect(outbox.due(leader, 100, 99)).toEqual([]);
    expect(outbox.due(leader, 100, 100)).toEqual([[1, "x"]]);
    expect(outbox.due(leader, Infinity, 9999)).toEqual([]);
  });

  it("resends all requests when the leader or term changes", () => {
    const outbox = new RaftOutbox<string>();
    outbox.add("x");
    outbox.due(leader, 100, 0);
    expect(outbox.due({ id: "b", term: 2 }, 100, 1)).toEqual([[1, "x"]]);
    expect(outbox.due({ id: "b", term: 3 }, 100, 2)).toEqual([[1, "x"]]);
  });

  it("tracks the oldest pending request and whether each request was sent", () => {
    const outbox = new RaftOutbox<string>();
    expect(outbox.firstOpen).toBe(1);
    outbox.add("x");
    outbox.due(leader, 100, 0);
    outbox.add("y");
    outbox.add("z");
    expect(outbox.take(2)).toEqual({ value: "y", wasSent: false });
    expect([outbox.firstOpen, outbox.size]).toEqual([1, 2]);
    expect(outbox.take(1)).toEqual({ value: "x", wasSent: true });
    expect(outbox.take(1)).toBeUndefined();
    expect(outbox.firstOpen).toBe(3);
    outbox.take(3);
    expect(outbox.firstOpen).toBe(4);
  });
});

describe("reachedByMajority", () => {
  it.each([
    [[7], 7],
    [[7, 3], 3],
    [[7, 3, 5], 5],
    [[1, 2, 3, 4], 2],
    [[9, 0, 0, 4, 4], 4],
  ])("given match indexes %j, the quorum index is %d", (values, reached) => {
    expect(reachedByMajority(values)).toBe(reached);
  });
});
