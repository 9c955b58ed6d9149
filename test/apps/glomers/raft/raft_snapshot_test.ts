/** Tests Raft log compaction and snapshot installation. */
import { describe, expect, it } from "vitest";

import { append, Cluster, entries, ELECTION_MS_MAX, Member, vote } from "./raft_fixture.ts";

describe("a Raft snapshot", () => {
  const logMax = 10;

  it("a member compacts its log and journal into a snapshot and loads the snapshot on restart", () => {
    const cluster = new Cluster(["a", "b", "c"], { logMax });
    cluster.elect("a");
    const commands = Array.from({ length: 200 }, (_, i) => i);
    for (const command of commands) {
      cluster.propose("a", command);
      cluster.deliver();
      cluster.act("a", ({ raft }) => raft.notifyCommit("b", cluster.nowMs));
      cluster.deliver();
      for (const id of ["a", "b"]) {
        expect(cluster.of(id).raft.state.log.size).toBeLessThanOrEqual(logMax + 1);
        expect([...cluster.of(id).disk.texts("raft")].length).toBeLessThanOrEqual(logMax + 3);
      }
    }
    expect(cluster.of("a").applied).toEqual(commands);
    const next = cluster.of("a").restart({ logMax });
    const { length } = next.applied;
    expect(length).toBeGreaterThan(190);
    expect(next.applied).toEqual(commands.slice(0, length));
    expect(next.raft.state.log.lastIndex).toBe(201);
    expect(next.raft.term).toBe(1);
    expect(next.receive("c", vote(1, [201, 1]))).toMatchObject({ granted: false });
  });

  it("brings a lagging follower up to date after log compaction", () => {
    const cluster = new Cluster(["a", "b", "c"], { logMax });
    cluster.elect("a");
    cluster.isolated.add("c");
    const commands = Array.from({ length: 50 }, (_, i) => i);
    for (const command of commands) {
      cluster.propose("a", command);
      cluster.deliver();
    }
    expect(cluster.of("a").raft.state.log.base.index).toBeGreaterThan(30);
    cluster.isolated.clear();
    cluster.advance(ELECTION_MS_MAX, ["a"]);
    const c = cluster.of("c");
    expect(c.actions.filter((action) => action === "save").length).toBeGreaterThan(0);
    expect(c.applied).toEqual(commands);
    expect(c.restart({ logMax }).applied.length).toBeGreaterThan(40);
  });

  it("a follower ignores a snapshot that ends before its commit index", () => {
    const member = new Member("a");
    member.receive("b", append(1, { entries: entries(1, 1, 1), commit: 2 }));
    const snapshot = { index: 1, term: 1, state: ["1.0"] };
    const response = member.receive("b", { type: "raft_install", term: 1, round: 1, snapshot });
    expect(response).toMatchObject({ agreed: true, index: 2 });
    expect(member.applied).toEqual(["1.0", "1.1"]);
    expect(member.terms).toEqual([1, 1, 1]);
  });

  it("keeps entries beyond an installed snapshot only if the log matches the snapshot's last term", () => {
    for (const [term, left] of [
      [1, [1]],
      [2, []],
    ] as const) {
      const member = new Member("a");
      member.receive("b", append(1, { entries: entries(1, 1, 1), commit: 1 }));
      const snapshot = { index: 2, term, state: ["s"] };
      member.receive("b", { type: "raft_install", term: 2, round: 1, snapshot });
      expect([member.applied, member.terms, member.restart().terms]).toEqual([["s"], left, left]);
    }
  });

  it("a follower accepts delayed appends that overlap compacted entries", () => {
    const member = new Member("a");
    const snapshot = { index: 3, term: 1, state: ["s"] };
    member.receive("b", { type: "raft_install", term: 1, round: 1, snapshot });
    const late = append(1, { prevIndex: 1, prevTerm: 1, entries: entries(1, 1, 1), commit: 4 });
    expect(member.receive("b", late)).toMatchObject({ agreed: true, index: 4 });
    expect([member.applied, member.terms]).toEqual([["s", "1.2"], [1]]);
    const older = append(1, { prevIndex: 0, prevTerm: 0, entries: entries(1) });
    expect(member.receive("b", older)).toMatchObject({ agreed: true, index: 1 });
    expect(member.terms).toEqual([1]);
  });
});
