/** Tests Raft log replication and commit rules. */
import { describe, expect, it } from "vitest";

import { UNCOMMITTED_MAX } from "../../../../apps/glomers/raft/raft.ts";
import {
  appendResponse,
  append,
  Cluster,
  entries,
  HEARTBEAT_MS,
  makeLeader,
  ELECTION_MS_MAX,
  Member,
  vote,
} from "./raft_fixture.ts";

const FIVE = ["a", "b", "c", "d", "e"];

describe("a leader", () => {
  it("commits an entry once a majority has it, then propagates the commit index to followers", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x", "y");
    expect(cluster.of("a").applied).toEqual([]);
    cluster.deliver();
    expect(cluster.of("a").applied).toEqual(["x", "y"]);
    expect(cluster.of("b").applied).toEqual([]);
    cluster.act("a", ({ raft }) => raft.notifyCommit("b", cluster.nowMs));
    cluster.deliver();
    expect(cluster.of("b").applied).toEqual(["x", "y"]);
    cluster.advance(2 * HEARTBEAT_MS, ["a"]);
    expect(cluster.of("c").applied).toEqual(["x", "y"]);
  });

  it("steps down without a quorum, and the next leader overwrites the uncommitted entries", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolated.add("a");
    cluster.propose("a", "lost");
    cluster.advance(ELECTION_MS_MAX, ["a"]);
    expect(cluster.of("a").applied).toEqual([]);
    expect(cluster.leaders).toEqual([]);
    expect(cluster.of("a").raft.propose(["refused"], cluster.nowMs)).toBe(false);
    cluster.elect("b");
    cluster.propose("b", "kept");
    cluster.deliver();
    cluster.isolated.clear();
    cluster.advance(4 * HEARTBEAT_MS, ["b"]);
    for (const id of cluster.ids) expect(cluster.of(id).applied).toEqual(["kept"]);
  });

  it("commits immediately in a single-node cluster", () => {
    const member = new Member("a", { ids: ["a"] });
    member.raft.tick(ELECTION_MS_MAX);
    expect(member.raft.propose(["x"], ELECTION_MS_MAX)).toBe(true);
    expect(member.applied).toEqual(["x"]);
    member.raft.read("r", ELECTION_MS_MAX);
    expect(member.readable).toEqual([["r", 2]]);
  });

  it("keeps one batch in flight per follower and retransmits lost batches", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.network = [];
    for (const command of [1, 2, 3]) cluster.propose("a", command);
    const batches = cluster.network.flatMap(({ message }) =>
      message.type === "raft_append" ? [message.entries.length] : [],
    );
    expect(batches).toEqual([1, 1]);
    cluster.network = [];
    cluster.advance(4 * HEARTBEAT_MS, ["a"]);
    expect(cluster.of("b").terms).toEqual([1, 1, 1, 1]);
    expect(cluster.of("a").applied).toEqual([1, 2, 3]);
  });

  it("stops sending entries to an unresponsive follower until it answers a heartbeat", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolated.add("c");
    cluster.advance(ELECTION_MS_MAX, ["a"]);
    cluster.propose("a", "x");
    const toC = cluster.network.filter(({ to }) => to === "c").map(({ message }) => message);
    expect(toC).toMatchObject([{ type: "raft_append", entries: [] }]);
    cluster.isolated.clear();
    cluster.advance(2 * HEARTBEAT_MS, ["a"]);
    expect(cluster.of("c").terms).toEqual([1, 1]);
  });

  it("does not commit an entry from an earlier term by counting replicas (Raft paper, figure 8)", () => {
    // Member "a" has the uncommitted entry "2.1" from term 2. It missed term 3 and becomes the
    // leader in term 4.
    const member = new Member("a", { ids: FIVE });
    member.receive("e", append(2, { entries: entries(1, 2) }));
    makeLeader(member, 4);
    const agreeUpTo = (from: string, index: number): void =>
      member.raft.receive(from, appendResponse(4, { index }), ELECTION_MS_MAX);
    // A majority stores entry "2.1", but it cannot be committed until a majority also stores an
    // entry from term 4. Until then, a member with entries from term 3 could win an election and
    // overwrite it.
    agreeUpTo("b", 2);
    agreeUpTo("c", 2);
    agreeUpTo("d", 2);
    expect([member.raft.state.commit, member.applied]).toEqual([0, []]);
    agreeUpTo("b", 3);
    expect(member.raft.state.commit).toBe(0);
    agreeUpTo("c", 3);
    expect([member.raft.state.commit, member.applied]).toEqual([3, ["1.0", "2.1"]]);
  });

  it("ignores responses from other terms and from non-members", () => {
    const member = new Member("a");
    makeLeader(member, 2);
    member.raft.receive("b", appendResponse(1, { index: 1 }), ELECTION_MS_MAX);
    member.raft.receive("x", appendResponse(2, { index: 1 }), ELECTION_MS_MAX);
    expect(member.raft.state.commit).toBe(0);
    member.raft.receive("b", appendResponse(2, { index: 1 }), ELECTION_MS_MAX);
    expect(member.raft.state.commit).toBe(1);
  });

  it("rejects proposals when too many entries are uncommitted", () => {
    const member = new Member("a");
    makeLeader(member, 1);
    const many = Array.from({ length: UNCOMMITTED_MAX - 1 }, (_, i) => i);
    expect(member.raft.propose(many, ELECTION_MS_MAX)).toBe(true);
    expect(member.raft.propose([1], ELECTION_MS_MAX)).toBe(false);
    expect(member.raft.state.log.size).toBe(UNCOMMITTED_MAX);
  });
});

describe("a follower", () => {
  it("rejects an append on a log mismatch and suggests a retry index", () => {
    const member = new Member("a");
    const far = append(1, { prevIndex: 3, prevTerm: 1, entries: entries(1) });
    expect(member.receive("b", far)).toMatchObject({ agreed: false, index: 0 });
    member.receive("b", append(1, { entries: entries(1, 1, 1), commit: 1 }));
    expect(member.receive("b", far)).toMatchObject({ agreed: true, index: 4 });
    const other = append(2, { prevIndex: 2, prevTerm: 2, entries: entries(2) });
    expect(member.receive("c", other)).toMatchObject({ agreed: false, index: 1 });
    expect(member.terms).toEqual([1, 1, 1, 1]);
  });

  it("truncates the log at the first conflicting entry", () => {
    const member = new Member("a");
    member.receive("b", append(1, { entries: entries(1, 1, 1) }));
    // A delayed, shorter append must not truncate the log.
    member.receive("b", append(1, { entries: entries(1) }));
    expect(member.terms).toEqual([1, 1, 1]);
    member.receive("c", append(2, { prevIndex: 1, prevTerm: 1, entries: entries(2) }));
    expect(member.terms).toEqual([1, 2]);
    expect(member.restart().terms).toEqual([1, 2]);
  });

  it("commits only entries known to match the current leader's log", () => {
    const member = new Member("a");
    member.receive("b", append(1, { entries: entries(1, 1, 1) }));
    // The new leader, c, may have different entries at indexes 2 and 3, so only entry 1 can be
    // committed.
    member.receive("c", append(2, { prevIndex: 1, prevTerm: 1, commit: 3 }));
    expect(member.applied).toEqual(["1.0"]);
    expect(() => member.receive("d", append(3, { entries: entries(3), commit: 1 }))).toThrow(
      "cannot replace entry 1: already committed",
    );
  });

  it("rejects messages from a leader of an earlier term", () => {
    const member = new Member("a");
    member.receive("b", vote(3));
    const late = append(2, { entries: entries(2) });
    expect(member.receive("c", late)).toMatchObject({ term: 3, agreed: false });
    expect(member.terms).toEqual([]);
    const snapshot = { index: 3, term: 1, state: [] };
    const install = { type: "raft_install", term: 2, round: 1, snapshot } as const;
    expect(member.receive("c", install)).toMatchObject({ term: 3, agreed: false });
    expect(member.raft.state.snapshot).toBeUndefined();
  });

  it("restores its log after a restart", () => {
    const member = new Member("a");
    member.receive("b", append(1, { entries: entries(1, 1) }));
    member.receive("b", append(1, { prevIndex: 2, prevTerm: 1, entries: entries(1), commit: 3 }));
    const next = member.restart();
    expect([next.terms, next.raft.term, next.applied]).toEqual([[1, 1, 1], 1, []]);
    next.receive("b", append(1, { prevIndex: 3, prevTerm: 1, commit: 3 }));
    expect(next.applied).toEqual(["1.0", "1.1", "1.0"]);
  });
});
