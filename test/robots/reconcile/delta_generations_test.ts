/**
 * Tests that delta sync still replicates a node's pre-restart entries after the version vectors are
 * pruned.
 */
import { describe, expect, test } from "vitest";

import { KvMap } from "../../../robots/crdt/kv_map.ts";
import { exceedsVersions } from "../../../robots/crdt/version_vector.ts";
import { seededRandom } from "../../../robots/engine/random.ts";
import { delta } from "../../../robots/reconcile/delta.ts";
import { Reconcilable } from "../../../robots/reconcile/reconcilable.ts";
import {
  areEqual,
  syncUntilEqual,
  idleBytes,
  NARROW,
  createSessionPair,
  WIDE,
} from "../../support/sync_helpers.ts";
import { runExchange } from "../../support/sync_exchange.ts";
import { CONTENT } from "../../support/version_states.ts";

const GENERATION_COUNT = 20;

/**
 * Builds a map that simulates repeated restarts of node `a`. The node writes the given number of
 * keys after each start.
 */
function mapAfterRestarts(node: string, keys: number): KvMap {
  const map = new KvMap(node);
  for (let generation = 1; generation <= GENERATION_COUNT; generation++) {
    const writer = new KvMap(`a.${generation.toString(36)}`);
    for (const key of map.keys()) writer.join(map.entry(key)!, 1000 * generation);
    for (let i = 0; i < keys; i++)
      writer.set(`${generation + (i % 2)} ${i}`, CONTENT, 1000 * generation);
    for (const key of writer.keys()) map.join(writer.entry(key)!, 1000 * generation);
  }
  return map;
}

/**
 * Creates two replicas. The first has pruned the metadata of node `a`'s old generations. The second
 * has received only a few of `a`'s early writes.
 */
function createPair(keys: number): [Reconcilable, Reconcilable] {
  const pruned = mapAfterRestarts("b.1", keys);
  const joining = new KvMap("c.1");
  for (const key of pruned.keys()) {
    if (key < "11") joining.join(pruned.entry(key)!, 1e6);
  }
  joining.set("own", CONTENT, 1e6);
  expect(pruned.forgetGenerations("a", GENERATION_COUNT)).toBe(true);
  expect(pruned.versions.seen()).toEqual(new Map([["a.", GENERATION_COUNT]]));
  return [new Reconcilable(pruned), new Reconcilable(joining)];
}

function haveEqualVersions(a: Reconcilable, b: Reconcilable): boolean {
  const [local, remote] = [a, b].map(({ entries }) => entries.versions!.seen());
  return !exceedsVersions(local!, remote!) && !exceedsVersions(remote!, local!);
}

describe("delta strategy after pruning pre-restart metadata", () => {
  test.each(["initiates", "responds"])(
    "entries and version vectors converge when the joining replica %s",
    (role) => {
      const [pruned, joining] = createPair(10);
      const sessions = createSessionPair(delta, pruned, joining, WIDE);
      if (role === "initiates") sessions.reverse();
      runExchange(...sessions);
      expect(areEqual(pruned, joining)).toBe(true);
      runExchange(...sessions);
      expect(haveEqualVersions(pruned, joining)).toBe(true);
      expect(joining.entries.versions!.seen().size).toBe(2);
      expect(idleBytes(delta, pruned, joining)).toBeLessThan(25);
    },
  );

  test("converges over a lossy link with small messages", () => {
    const random = seededRandom("1");
    for (let run = 0; run < 10; run++) {
      const states = createPair(20 + run);
      const sessions = createSessionPair(delta, ...states, NARROW);
      const link = { random, loss: 0.3, duplicate: 0.1, reorder: 0.2 };
      syncUntilEqual(states, sessions, link, 200);
      for (let i = 0; i < 3; i++) runExchange(...(sessions.toReversed() as typeof sessions));
      expect(areEqual(...states)).toBe(true);
      expect(haveEqualVersions(...states)).toBe(true);
    }
  });
});
