/**
 * Tests the byte overhead of the delta strategy.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { KvMap } from "../../../crdt/types/kv_map.ts";
import { delta } from "../../../crdt/reconcile/delta.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { areEqual, idleBytes, createSessionPair, WIDE } from "../../support/sync_helpers.ts";
import { runExchange } from "../../support/sync_exchange.ts";
import { partialLog, mapOf, ORIGINS, writers } from "../../support/version_states.ts";

function missingBytes(a: Reconcilable, b: Reconcilable): number {
  let bytes = 0;
  for (const [local, remote] of [
    [a, b],
    [b, a],
  ] as const) {
    for (const key of local.entries.keys()) {
      const entry = local.entries.entry(key)!;
      if (remote.entries.check(entry, 1e12) === "added") bytes += entry.length;
    }
  }
  return bytes;
}

describe("delta overhead", () => {
  test("syncs equal states in one message, using about seven bytes per writer", () => {
    const logs = writers(300);
    const counts = ORIGINS.map(() => 300);
    const [a, b] = [partialLog("a", logs, counts), partialLog("b", logs, counts)];
    expect(idleBytes(delta, a, b)).toBe(2 + 2 + 1 + ORIGINS.length * (5 + 2) + 1);
  });

  test("when no key was overwritten, the only overhead is the query and the length prefixes", () => {
    const logs = writers(210, ["r001"]);
    const [a, b] = [partialLog("a", logs, [200]), partialLog("b", logs, [210])];
    const missing = missingBytes(a, b);
    const query = 2 + 2 + 1 + (5 + 2) + 1;
    const { bytes } = runExchange(...createSessionPair(delta, a, b, WIDE));
    expect(bytes - missing).toBe(query + 2 + 1 + 1 + 10);
  });

  // The overhead must not exceed 10% of the size of the missing entries, plus 16 bytes per replica.
  const cases = [1, 2, 4, 8].flatMap((origins) =>
    [0, 10, 100, 1000].flatMap((differences) =>
      (["one side", "both sides"] as const).map((where) => ({ origins, differences, where })),
    ),
  );
  test.each(cases)(
    "stays within the overhead limit (origins: $origins, missing entries: $differences on $where)",
    (given) => {
      // An exchange involves at least two replicas.
      const replicas = Math.max(2, given.origins);
      const each = Math.ceil(given.differences / given.origins);
      const logs = writers(200 + each, ORIGINS.slice(0, given.origins));
      const counts = (isAhead: (i: number) => boolean): number[] =>
        logs.map((_, i) => 200 + (isAhead(i) ? each : 0));
      const isOnA = (i: number): boolean => given.where === "both sides" && i % 2 === 0;
      const a = partialLog("a", logs, counts(isOnA));
      const b = partialLog(
        "b",
        logs,
        counts((i) => !isOnA(i)),
      );
      const missing = missingBytes(a, b);
      const { bytes } = runExchange(...createSessionPair(delta, a, b, WIDE));
      expect(areEqual(a, b)).toBe(true);
      expect(bytes - missing).toBeLessThanOrEqual(0.1 * missing + 16 * replicas);
    },
  );

  test("keeps sync overhead within budget with a 50% overwrite rate", () => {
    for (const isOnBoth of [false, true]) {
      const [a, b] = [new KvMap("a"), new KvMap("b")].map((map) => new Reconcilable(map)) as [
        Reconcilable,
        Reconcilable,
      ];
      for (const [i, origin] of ORIGINS.entries()) {
        const map = mapOf(origin, 20);
        const target = isOnBoth && i % 2 === 0 ? a : b;
        target.merge(
          [...map.keys()].map((key) => map.entry(key)!),
          1e6,
        );
        target.entries.versions!.adopt(map.versions.seen());
      }
      const missing = missingBytes(a, b);
      const { bytes } = runExchange(...createSessionPair(delta, a, b, WIDE), {}, 1e6);
      expect(areEqual(a, b)).toBe(true);
      expect(bytes - missing).toBeLessThanOrEqual(0.1 * missing + 16 * ORIGINS.length);
    }
  });
});
