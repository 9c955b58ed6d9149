/**
 * Tests Raft elections: one vote per term, the up-to-date log check, pre-vote, and persistence
 * before responding.
 */
import { describe, expect, it } from "vitest";

import type { RaftMessage } from "../../../../apps/glomers/raft/messages.ts";
import {
  append,
  Cluster,
  ELECTION_MS,
  entries,
  ELECTION_MS_MAX,
  Member,
  preVote,
  vote,
} from "./raft_fixture.ts";

const FIVE = ["a", "b", "c", "d", "e"];

describe("Raft voting", () => {
  it("votes only for the first candidate in a term, even when requests are repeated", () => {
    const member = new Member("a");
    expect(member.receive("b", vote(1))).toMatchObject({ term: 1, granted: true });
    expect(member.receive("c", vote(1))).toMatchObject({ term: 1, granted: false });
    expect(member.receive("b", vote(1))).toMatchObject({ term: 1, granted: true });
    expect(member.receive("c", vote(2))).toMatchObject({ term: 2, granted: true });
    expect(member.receive("b", vote(1))).toMatchObject({ term: 2, granted: false });
  });

  it("remembers its vote and the current term after a restart", () => {
    const member = new Member("a");
    member.receive("b", vote(3));
    expect(member.restart().receive("c", vote(3))).toMatchObject({ granted: false });
    expect(member.restart().receive("b", vote(3))).toMatchObject({ granted: true });
    expect(member.restart().receive("c", vote(2))).toMatchObject({ term: 3, granted: false });
  });

  it.each([
    ["from a later term", [1, 3], true],
    ["equally long", [2, 2], true],
    ["longer", [3, 2], true],
    ["shorter", [1, 2], false],
    ["longer but from an earlier term", [9, 1], false],
  ] as const)(
    "votes only for a candidate whose log is up to date (candidate's log: %s)",
    (_, last, granted) => {
      for (const request of [vote, preVote]) {
        const member = new Member("a");
        member.receive("c", append(2, { entries: entries(1, 2) }));
        expect(member.receive("b", request(4, last), ELECTION_MS_MAX)).toMatchObject({ granted });
      }
    },
  );

  it("a member that voted for itself casts no second vote in that term, even after a restart", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    expect(cluster.leaders).toEqual(["a"]);
    expect(cluster.of("a").receive("b", vote(1))).toMatchObject({ granted: false });
    expect(cluster.of("a").restart().receive("b", vote(1))).toMatchObject({ granted: false });
  });

  it("ignores a vote from an earlier term", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.isolated.add("a");
    cluster.elect("a");
    const a = cluster.of("a");
    const yes = { type: "raft_pre_vote_answer", granted: true } as const;
    a.raft.receive("b", { ...yes, term: 1 }, cluster.nowMs);
    expect(a.raft.role).toBe("candidate");
    a.raft.receive("b", { type: "raft_vote_answer", term: 0, granted: true }, cluster.nowMs);
    a.raft.receive("b", { type: "raft_vote_answer", term: 1, granted: false }, cluster.nowMs);
    expect(a.raft.role).toBe("candidate");
    a.raft.receive("b", { type: "raft_vote_answer", term: 1, granted: true }, cluster.nowMs);
    expect(a.raft.role).toBe("leader");
  });

  it("counts a duplicated vote only once", () => {
    const member = new Member("a", { ids: FIVE });
    member.raft.tick(ELECTION_MS_MAX);
    for (const from of ["b", "b", "c"])
      member.raft.receive(
        from,
        { type: "raft_pre_vote_answer", term: 1, granted: true },
        ELECTION_MS_MAX,
      );
    for (const from of ["b", "b", "b"])
      member.raft.receive(
        from,
        { type: "raft_vote_answer", term: 1, granted: true },
        ELECTION_MS_MAX,
      );
    expect(member.raft.role).toBe("candidate");
  });
});

describe("Raft pre-vote", () => {
  it("granting a pre-vote does not change the term or write to storage", () => {
    const member = new Member("a");
    expect(member.receive("b", preVote(7))).toMatchObject({ term: 7, granted: true });
    expect(member.receive("c", preVote(7))).toMatchObject({ term: 7, granted: true });
    expect([member.raft.term, member.actions.includes("save")]).toEqual([0, false]);
  });

  it("members deny a pre-vote while the leader is active", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    const { nowMs } = cluster;
    for (const id of ["a", "b"]) {
      const response = cluster.of(id).receive("c", preVote(2, [9, 1]), nowMs + ELECTION_MS - 1);
      expect(response).toMatchObject({ term: 1, granted: false });
    }
    const late = nowMs + ELECTION_MS;
    expect(cluster.of("b").receive("c", preVote(2, [9, 1]), late)).toMatchObject({ granted: true });
  });

  it("a member that rejoins after a partition does not force a new election", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolated.add("c");
    cluster.advance(20 * ELECTION_MS_MAX, ["a", "c"]);
    expect(cluster.of("c").raft.role).toBe("pre-candidate");
    cluster.isolated.clear();
    cluster.advance(ELECTION_MS_MAX, ["a", "c"]);
    expect(cluster.ids.map((id) => cluster.of(id).raft.term)).toEqual([1, 1, 1]);
    expect(cluster.leaders).toEqual(["a"]);
  });
});

describe("Raft persistence", () => {
  it.each<readonly [string, RaftMessage]>([
    ["Raft voting", vote(1)],
    ["log entries", append(1, { entries: entries(1) })],
    [
      "a snapshot",
      { type: "raft_install", term: 1, round: 1, snapshot: { index: 3, term: 1, state: [] } },
    ],
  ])("persists %s before responding", (_, message) => {
    const member = new Member("a");
    member.receive("b", message);
    expect(member.actions.at(-1)).toMatch(/_answer$/);
    expect(member.actions.slice(0, -1).every((action) => action === "save")).toBe(true);
    expect(member.actions.length).toBeGreaterThan(1);
  });

  it("persists a candidate's vote and a leader's entries before sending them", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    const { actions } = cluster.of("a");
    expect(actions.filter((action, i) => action !== actions[i - 1])).toEqual([
      "raft_pre_vote",
      "save",
      "raft_vote",
      "save",
      "raft_append",
      "save",
      "raft_append",
    ]);
  });
});
