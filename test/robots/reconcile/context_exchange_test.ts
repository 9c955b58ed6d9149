/**
 * Tests that KvMap replicas exchange causal contexts under every strategy, so that all replicas
 * eventually collect their tombstones.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { type Entries, encodeState } from "../../../robots/crdt/entries.ts";
import { GSet } from "../../../robots/crdt/g_set.ts";
import { KvMap } from "../../../robots/crdt/kv_map.ts";
import { SyncSessions } from "../../../robots/reconcile/sync_sessions.ts";
import { Reconcilable } from "../../../robots/reconcile/reconcilable.ts";
import { STRATEGY_NAMES } from "../../../robots/reconcile/strategy.ts";
import {
  collectTombstones,
  syncReplicas,
  KvGossip,
  type Replica,
  createReplica,
} from "../../support/kv_gossip.ts";
import { KEYS } from "../../support/kv_world.ts";
import { runs } from "../../support/runs.ts";

const ONE = Uint8Array.of(1);
const SEED_COUNT = Number(process.env["HEARSAY_SEEDS"] ?? runs(10, 30));
const FIRST_SEED = Number(process.env["HEARSAY_FIRST_SEED"] ?? 0);

function syncAll(...all: Replica[]): void {
  for (const a of all) for (const b of all) if (a !== b) syncReplicas(a, b, {}, 1000);
}

/** Delivers `bytes` to `state` and returns "accepted" or the refusal reason. */
function deliverMessage(state: Entries, bytes: Uint8Array): string {
  const result = new SyncSessions(new Reconcilable(state)).receive("b", bytes, 0);
  return result.kind === "refused" ? result.reason : result.kind;
}

describe.each(STRATEGY_NAMES)("tombstone collection with %s", (strategy) => {
  test("collects tombstones of keys that were overwritten before the first sync", () => {
    const all = ["a", "b", "c"].map((name) => createReplica(name, strategy)) as [
      Replica,
      ...Replica[],
    ];
    const [{ map }] = all;
    for (let i = 0; i < 20; i++) {
      map.set(`k${i}`, ONE, 1000);
      map.set(`k${i}`, ONE, 1000);
      map.delete(`k${i}`, 1000);
    }
    for (let round = 0; round < 6; round++) {
      syncAll(...all);
      for (const replica of all) collectTombstones(replica, all);
    }
    expect(all.map((replica) => replica.map.size)).toEqual([0, 0, 0]);
    syncAll(...all);
    syncAll(...all);
    const [a, b] = all as [Replica, Replica, Replica];
    const idle = [syncReplicas(a, b, {}, 1000), syncReplicas(b, a, {}, 1000)];
    expect(idle, "an idle exchange takes one message").toEqual([1, 1]);
  });

  test("converges when a replica garbage-collects a tombstone and then overwrites another key", () => {
    const [a, b] = [createReplica("a", strategy), createReplica("b", strategy)];
    a.map.set("x", ONE, 1000);
    b.map.set("y", ONE, 1000);
    for (let i = 0; i < 3; i++) syncAll(a, b);
    a.map.delete("x", 1000);
    for (let i = 0; i < 3; i++) syncAll(a, b);
    expect(collectTombstones(a, [a, b]) + collectTombstones(a, [a, b])).toBe(1);
    for (let i = 0; i < 2; i++) a.map.set("y", ONE, 1000);
    expect(b.map.size).toBe(2);
    for (let i = 0; i < 4; i++) syncAll(a, b);
    expect(encodeState(b.map)).toEqual(encodeState(a.map));
    expect([a.map.size, b.map.size]).toEqual([1, 1]);
    expect(b.map.collected).toEqual(a.map.collected);
  });

  test("an idle writer does not block tombstone collection after a new replica joins", () => {
    const [a, b] = [createReplica("a", strategy), createReplica("b", strategy)];
    a.map.set("x", ONE, 1000);
    a.map.delete("x", 1000);
    for (let i = 0; i < 3; i++) {
      syncAll(a, b);
      for (const replica of [a, b]) collectTombstones(replica, [a, b]);
    }
    expect([a.map.size, b.map.size]).toEqual([0, 0]);
    const c = createReplica("c", strategy);
    b.map.set("y", ONE, 1000);
    b.map.delete("y", 1000);
    for (let i = 0; i < 6; i++) {
      syncAll(a, b, c);
      for (const replica of [a, b, c]) collectTombstones(replica, [a, b, c]);
    }
    expect([a, b, c].map(({ map }) => map.size)).toEqual([0, 0, 0]);
  });
});

describe("ContextExchange", () => {
  const [SMALL, LARGE] = [1024, 64 * 1024];

  test("does not send a causal context that exceeds the message size limit", () => {
    const { sessions, map } = createReplica("a", "auto");
    expect(sessions.begin("b", 0).length).toBe(2);
    for (let i = 0; i < 300; i++) {
      const other = new KvMap(`node ${i}`);
      other.set(`k${i}`, ONE, 0);
      map.join(other.entry(`k${i}`)!, 0);
    }
    expect(map.causalContext.encode().length).toBeGreaterThan(SMALL);
    expect(sessions.begin("b", 0).length).toBe(1);
    const large = new SyncSessions(new Reconcilable(map), { messageBytesMax: LARGE });
    expect(large.begin("b", 0).length).toBe(2);
  });

  test("rejects a malformed or unsupported causal context", () => {
    const [, context] = createReplica("b", "auto").sessions.begin("a", 0) as [
      Uint8Array,
      Uint8Array,
    ];
    expect(deliverMessage(new KvMap("a"), context)).toBe("accepted");
    for (let end = 2; end < context.length; end++) {
      expect(deliverMessage(new KvMap("a"), context.subarray(0, end))).toBe("malformed");
    }
    expect(deliverMessage(new KvMap("a"), context.with(2, 3))).toBe("malformed");
    expect(deliverMessage(new GSet(), context)).toBe("unsupported");
  });
});

test("converges and garbage-collects all tombstones despite message loss and mixed sync strategies", () => {
  let collected = 0;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEED_COUNT; seed++) {
    const world = new KvGossip(seed);
    try {
      world.run();
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    for (const key of KEYS) {
      const latest = world.latest(key);
      const alive = world.currentWrite(world.all[0]!, key);
      const label = `seed ${seed}, key ${key}`;
      if (alive !== undefined && alive !== latest) {
        // A write may survive a concurrent deletion if its writer was considered dead.
        expect(world.isolated, label).toBeDefined();
        const deletions = [...world.writes.values()].filter(({ isDelete }) => isDelete);
        expect(
          deletions.some(({ past }) => past.has(alive)),
          label,
        ).toBe(false);
      } else expect(alive, label).toBe(latest?.isDelete === true ? undefined : latest);
    }
    collected += world.collected;
  }
  expect(collected).toBeGreaterThan(SEED_COUNT);
});
