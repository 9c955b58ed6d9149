/**
 * Tests the condition under which the oracle accepts `joined()`.
 */
import { expect, test } from "vitest";

import { checkJoin, type JoinPeer } from "./join_rule.ts";
import { vector, violated } from "./fixtures.ts";

const SEED: JoinPeer = {
  id: "seed",
  initial: vector({ a: 2 }),
  hasJoinedWithData: true,
  isReachableSeed: true,
};
const NEWCOMER: JoinPeer = { ...SEED, id: "new", initial: vector(), hasJoinedWithData: false };

test.each<[string, Record<string, number>, JoinPeer[]]>([
  ["the cluster is new", {}, [NEWCOMER]],
  ["the seed's data has arrived", { a: 2 }, [NEWCOMER, SEED]],
  ["the seed is unreachable", {}, [NEWCOMER, { ...SEED, isReachableSeed: false }]],
  ["another joined peer was the source", { a: 1 }, [SEED, { ...SEED, initial: vector({ a: 1 }) }]],
])("accepts a join if %s", (_name, seen, peers) => {
  expect(violated((fail) => checkJoin(vector(seen), peers, fail))).toEqual([]);
});

test.each<Record<string, number>>([{}, { a: 1 }])(
  "rejects a join with %j if a reachable seed has more",
  (seen) => {
    expect(violated((fail) => checkJoin(vector(seen), [NEWCOMER, SEED], fail))).toEqual([
      "joined_has_data",
    ]);
  },
);
