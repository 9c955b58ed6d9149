/**
 * Tests the condition under which the oracle accepts `joined()`.
 */
import { expect, test } from "vitest";

import { checkJoin, type Join, type JoinPeer } from "./join_rule.ts";
import { vector, violated } from "./fixtures.ts";

const SEED: JoinPeer = {
  id: "seed",
  initial: vector({ a: 2 }),
  hasJoined: true,
  hasData: true,
  isRunningSeed: true,
};
const RESTARTED: JoinPeer = { ...SEED, hasJoined: false };
const NEWCOMER: JoinPeer = { ...RESTARTED, id: "new", initial: vector(), hasData: false };

function check(overrides: Partial<Join>): string[] {
  const join = {
    seen: vector(),
    peers: [],
    absentSeeds: [],
    hasTimedOut: false,
    mayJoinFromDisk: false,
  };
  return violated((fail) => checkJoin({ ...join, bootstrapExpect: undefined, ...overrides }, fail));
}

test.each<[string, Partial<Join>]>([
  [
    "the node has data on disk",
    { absentSeeds: ["gone"], bootstrapExpect: 3, mayJoinFromDisk: true },
  ],
  ["the cluster is new", { peers: [NEWCOMER] }],
  ["the seed's data has arrived", { seen: vector({ a: 2 }), peers: [NEWCOMER, SEED] }],
  [
    "another joined peer was the source",
    { seen: vector({ a: 1 }), peers: [SEED, { ...SEED, initial: vector({ a: 1 }) }] },
  ],
  [
    "a peer has joined and a seed has timed out",
    { peers: [{ ...NEWCOMER, hasJoined: true }, RESTARTED], hasTimedOut: true },
  ],
  [
    "the expected nodes are there and the other seeds have timed out",
    { peers: [NEWCOMER, RESTARTED], absentSeeds: ["gone"], bootstrapExpect: 2, hasTimedOut: true },
  ],
])("accepts a join if %s", (_name, join) => {
  expect(check(join)).toEqual([]);
});

test.each<[string, string, Partial<Join>]>([
  ["joined_has_data", "a seed has more data", { seen: vector({ a: 1 }), peers: [NEWCOMER, SEED] }],
  ["joined_has_data", "a cold start gives up on a seed", { peers: [RESTARTED], hasTimedOut: true }],
  ["joined_has_data", "a seed has not timed out", { peers: [SEED], bootstrapExpect: 1 }],
  [
    "joined_has_data",
    "a node with data on disk skips a healthy seed",
    { peers: [SEED], mayJoinFromDisk: true },
  ],
  ["readiness", "a seed never ran", { absentSeeds: ["gone"], hasTimedOut: true }],
  ["readiness", "too few nodes ran", { peers: [NEWCOMER], bootstrapExpect: 3, hasTimedOut: true }],
])("reports %s if %s", (guarantee, _name, join) => {
  expect(check(join)).toEqual([guarantee]);
});
