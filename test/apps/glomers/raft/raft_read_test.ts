/** Tests that ReadIndex reads observe all earlier commits without appending a log entry. */
import { describe, expect, it } from "vitest";

import { appendResponse, Cluster, HEARTBEAT_MS, ELECTION_MS_MAX } from "./raft_fixture.ts";

describe("a Raft read", () => {
  it("serves a read only after a majority acknowledges a fresh heartbeat", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    const a = cluster.of("a");
    cluster.act("a", ({ raft }) => raft.read("r1", cluster.nowMs));
    // This response is for a heartbeat sent before the read began, so it does not count toward the
    // majority.
    a.raft.receive("b", appendResponse(1, { round: 2, index: 1 }), cluster.nowMs);
    expect(a.readable).toEqual([]);
    cluster.deliver();
    expect(a.readable).toEqual([["r1", 1]]);
  });

  it("a deposed leader does not serve reads", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolated.add("a");
    cluster.elect("b");
    cluster.propose("b", "new");
    cluster.deliver();
    expect(cluster.leaders).toEqual(["a", "b"]);
    cluster.isolated.clear();
    cluster.act("a", ({ raft }) => raft.read("stale", cluster.nowMs));
    cluster.deliver();
    expect(cluster.of("a").readable).toEqual([]);
    expect(cluster.of("a").raft.read("refused", cluster.nowMs)).toBe(false);
  });

  it("delays a read until the leader has committed an entry from its current term", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.deliver();
    expect([cluster.of("a").raft.state.commit, cluster.of("b").raft.state.commit]).toEqual([2, 1]);
    // Elect b, whose commit index is still 1, and drop its no-op entry.
    cluster.nowMs += ELECTION_MS_MAX;
    cluster.act("b", ({ raft }) => raft.tick(cluster.nowMs));
    for (;;) {
      const sent = cluster.network.shift();
      if (sent === undefined) break;
      if (sent.message.type !== "raft_append")
        cluster.act(sent.to, ({ raft }) => raft.receive(sent.from, sent.message, cluster.nowMs));
    }
    const b = cluster.of("b");
    expect([b.raft.role, b.raft.state.commit]).toEqual(["leader", 1]);
    b.raft.read("r", cluster.nowMs);
    for (const from of ["a", "c"])
      b.raft.receive(from, appendResponse(2, { round: 99, agreed: false }), cluster.nowMs);
    expect(b.readable).toEqual([]);
    cluster.advance(4 * HEARTBEAT_MS, ["b"]);
    expect(b.readable).toEqual([["r", 3]]);
  });

  it("queued reads share one round of heartbeats", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.network = [];
    for (const ticket of ["r1", "r2", "r3"])
      cluster.act("a", ({ raft }) => raft.read(ticket, cluster.nowMs));
    expect(cluster.network.length).toBe(2);
    cluster.deliver();
    expect(cluster.of("a").readable.map(([ticket]) => ticket)).toEqual(["r1", "r2", "r3"]);
  });
});
