/** Tests when a node has joined, and which reason it gives for waiting. */
import { describe, expect, test } from "vitest";

import { JOINED_WITH_DATA, type Member } from "../../../mesh/membership/member.ts";
import type { Mesh } from "../../../mesh/mod.ts";
import {
  type JoinFacts,
  joinStateOf,
  type PeerProgress,
  peersToPull,
} from "../../../mesh/replication/join_state.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";

type Peer = Partial<Member & PeerProgress & { isSeed: boolean; isUnreachable: boolean }>;
type Changes = Partial<JoinFacts & JoinFacts["seeds"]>;

const JOINED_SEED: Peer = { isSeed: true, syncedPhase: "joined", hasReportedClock: true };
const NEWCOMER: Peer = { syncedPhase: "syncing", hasReportedClock: true };
const SILENT: Peer = { isUnreachable: true };
const FAILED_HOLDER: Peer = { status: "dead", dataTag: JOINED_WITH_DATA };
const INTERRUPTED: Peer = { ...SILENT, interruptedGeneration: 1 };
const LARGE_MESH: Peer[] = Array.from({ length: 16 }, (_, i) => (i < 3 ? NEWCOMER : {}));

const SOURCE = { hasSource: true };
const EARLY = { isInGracePeriod: true };
const PENDING = { pending: ["10.0.0.2:7946"] };
const LONE_SEED = { hasTimedOut: true };
const SILENT_SEED = { hasTimedOut: true, unanswered: ["10.0.0.2:7946"] };

/** Returns the facts of an empty node after its grace period. Peers are named p0, p1 and so on. */
function factsOf(peers: readonly Peer[], changes: Changes = {}): JoinFacts {
  const members = peers.map((peer, i) => ({
    id: `p${i}`,
    generation: 1,
    status: "alive" as const,
    pulls: 0,
    address: "",
    listsThisNode: true,
    ...peer,
  }));
  const live = members.filter(({ status }) => status === "alive");
  return {
    refusal: undefined,
    bootstrapExpect: undefined,
    hasSource: false,
    isReceiving: false,
    lacksData: true,
    dataTag: 0,
    members,
    livePeers: live.map(({ id }) => id),
    reachablePeers: live.filter(({ isUnreachable }) => !isUnreachable).map(({ id }) => id),
    progress: new Map(members.map((member) => [member.id, member])),
    seeds: {
      pending: [],
      liveIds: live.filter(({ isSeed }) => isSeed).map(({ id }) => id),
      isInGracePeriod: false,
      hasTimedOut: false,
      unanswered: [],
      isEmpty: false,
      isNewlyListed: false,
      ...changes,
    },
    ...changes,
  };
}

test.each<[string, string, Peer[], Changes]>([
  ["a source", "joined", [JOINED_SEED, {}], { ...SOURCE, ...EARLY }],
  ["an empty seed that has joined", "joined", [JOINED_SEED, {}], EARLY],
  ["a refusal", "refused", [], { ...LONE_SEED, refusal: "the keys differ" }],
  ["a transfer", "receiving", [], { ...LONE_SEED, isReceiving: true }],
  ["a source and a transfer", "joined", [JOINED_SEED], { ...SOURCE, isReceiving: true }],
  ["a silent seed", "seed-pending", [JOINED_SEED], PENDING],
  ["a source and a silent seed", "joined", [JOINED_SEED], { ...SOURCE, ...PENDING }],
  [
    "the same in the grace period",
    "seed-pending",
    [JOINED_SEED],
    { ...SOURCE, ...PENDING, ...EARLY },
  ],
  ["a source and a second seed", "syncing", [JOINED_SEED, { isSeed: true }], SOURCE],
  ["a source without its time", "syncing", [{ ...JOINED_SEED, hasReportedClock: false }], SOURCE],
  ["a newcomer and a slow peer", "syncing", [NEWCOMER, {}], {}],
  ["a newcomer and a silent peer", "joined", [NEWCOMER, SILENT], {}],
  ["only a silent peer", "syncing", [SILENT], LONE_SEED],
  ["an interrupted download", "data-unreachable", [NEWCOMER, INTERRUPTED], {}],
  ["a sender that restarted", "joined", [NEWCOMER, { ...INTERRUPTED, generation: 2 }], {}],
  ["a sender that left", "joined", [{ ...INTERRUPTED, status: "left" }], LONE_SEED],
  [
    "a sender that left and a failed peer",
    "data-unreachable",
    [{ ...INTERRUPTED, status: "left" }, { status: "dead" }],
    LONE_SEED,
  ],
  ["only a failed peer with data", "data-unreachable", [FAILED_HOLDER], LONE_SEED],
  ["the same, but data on disk", "joined", [FAILED_HOLDER], { ...LONE_SEED, lacksData: false }],
  ["only a failed peer without data", "joined", [{ status: "dead" }], LONE_SEED],
  ["a newcomer and a failed peer with data", "joined", [NEWCOMER, FAILED_HOLDER], {}],
  ["an unreachable peer with data", "data-unreachable", [NEWCOMER, { ...SILENT, dataTag: 7 }], {}],
  ["no seeds", "joined", [], { isEmpty: true, ...EARLY }],
  ["no seeds, but two expected nodes", "too-few-nodes", [], { isEmpty: true, bootstrapExpect: 2 }],
  ["a seed that has timed out", "seed-silent", [], SILENT_SEED],
  ["the same, and early writes", "seed-silent", [], { ...SILENT_SEED, lacksData: false }],
  ["the same, and a newcomer", "seed-silent", [NEWCOMER], SILENT_SEED],
  ["the same, and a peer that has joined", "joined", [JOINED_SEED], SILENT_SEED],
  [
    "the same, but it is a live member",
    "joined",
    [NEWCOMER, { ...SILENT, address: "10.0.0.2:7946" }],
    SILENT_SEED,
  ],
  [
    "the same, but it replied and left",
    "joined",
    [{ ...NEWCOMER, status: "left", address: "10.0.0.2:7946" }],
    SILENT_SEED,
  ],
  [
    "the same, but it handed off its data",
    "joined",
    [{ status: "left", address: "10.0.0.2:7946" }],
    { ...SILENT_SEED, lacksData: false },
  ],
  [
    "the same, but it left with its data",
    "seed-silent",
    [{ status: "left", address: "10.0.0.2:7946" }],
    SILENT_SEED,
  ],
  ["the same, and one expected node", "joined", [], { ...SILENT_SEED, bootstrapExpect: 1 }],
  ["two of two expected nodes", "joined", [NEWCOMER], { ...SILENT_SEED, bootstrapExpect: 2 }],
  [
    "the same, but one is leaving",
    "too-few-nodes",
    [{ ...NEWCOMER, isLeaving: true }],
    { bootstrapExpect: 2 },
  ],
  ["two of three expected nodes", "too-few-nodes", [NEWCOMER], { bootstrapExpect: 3 }],
  ["a running mesh with too few nodes", "joined", [JOINED_SEED], { bootstrapExpect: 3 }],
  ["a peer with a silent seed", "peer-blocked", [NEWCOMER, { ...SILENT, isBlocked: true }], {}],
  [
    "the same, and two expected nodes",
    "joined",
    [{ ...NEWCOMER, isBlocked: true }],
    { bootstrapExpect: 2 },
  ],
  [
    "an empty seed and a member with data",
    "syncing",
    [JOINED_SEED, { dataTag: JOINED_WITH_DATA }],
    {},
  ],
  [
    "a member that does not know the node",
    "announcing",
    [JOINED_SEED, { listsThisNode: false }],
    SOURCE,
  ],
  [
    "the same, but unreachable",
    "joined",
    [JOINED_SEED, { ...SILENT, listsThisNode: false }],
    SOURCE,
  ],
  ["a lone seed before the timeout", "cold-start", [], { isNewlyListed: true }],
  ["a lone seed after the timeout", "joined", [], LONE_SEED],
  ["a newcomer in the grace period", "cold-start", [NEWCOMER], EARLY],
  ["a newcomer after the grace period", "joined", [NEWCOMER], {}],
  ["16 newcomers before the timeout", "cold-start", LARGE_MESH, {}],
  ["16 newcomers after the timeout", "joined", LARGE_MESH, { hasTimedOut: true }],
])("%s: %s", (_, expected, peers, changes) => {
  const join = joinStateOf(factsOf(peers, changes));
  expect(join.state === "joined" ? join.state : join.reason).toBe(expected);
});

test.each<[string, string[], Peer[], Changes]>([
  ["the least often tried peer first", ["p1", "p0"], [{ pulls: 2 }, { pulls: 1 }], {}],
  ["only seeds once there is a source", ["p1"], [{}, { isSeed: true }], SOURCE],
  ["a synced peer again after a refusal", ["p0"], [NEWCOMER], { refusal: "the keys differ" }],
  [
    "only peers with new data in a large mesh",
    ["p18", "p17"],
    [...LARGE_MESH, { dataTag: 7 }, { dataTag: 8 }, { dataTag: JOINED_WITH_DATA }],
    { dataTag: 7 },
  ],
])("pulls from %s", (_, expected, peers, changes) => {
  expect(peersToPull(factsOf(peers, changes))).toEqual(expected);
});

test("a message names at most three peers", () => {
  expect(joinStateOf(factsOf([{}, {}, {}, {}, {}]))).toMatchObject({
    message: "syncing with p0, p1, p2 and 2 more",
  });
});

/** Returns the distinct join states of the next six seconds, and compares them with `joined()`. */
async function sampleStates(sim: MeshSimulation, mesh: Mesh): Promise<string[]> {
  let hasJoined = false;
  mesh.joined().then(
    () => (hasJoined = true),
    () => {},
  );
  const states = new Set<string>();
  for (let elapsedMs = 0; elapsedMs < 6000; elapsedMs += 10) {
    const { join } = mesh.status();
    expect(join.state === "joined").toBe(hasJoined);
    states.add(join.state === "joined" ? join.state : join.reason);
    await sim.sleep(10);
  }
  return [...states];
}

describe("status().join", () => {
  test("follows the first node of a mesh", () =>
    simulateMesh(async (sim) => {
      expect(await sampleStates(sim, await sim.open("a", { seeds: ["a"] }))).toEqual([
        "cold-start",
        "joined",
      ]);
    }));

  test("follows a node whose seed is unreachable at first", () =>
    simulateMesh(
      async (sim) => {
        (await sim.open("a")).set("x", 1);
        const heal = sim.drop(() => true);
        const b = await sim.open("b", { seeds: ["a"] });
        expect(b.status().join).toMatchObject({
          message: `waiting for a response from ${sim.address("a")}`,
        });
        expect(await sampleStates(sim, b)).toEqual(["seed-pending", "seed-silent"]);
        heal();
        expect(await sampleStates(sim, b)).toEqual(["seed-silent", "syncing", "joined"]);
      },
      { latencyMs: 50 },
    ));
});
