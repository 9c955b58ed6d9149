/**
 * Shared property tests for versioned CRDTs: a version vector identifies exactly the entries that a
 * replica needs to catch up.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type Entries, encodeState, type Versioned } from "../../crdt/types/entries.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";
import {
  Group,
  histories,
  joinEncoded,
  LATE_MS,
  assertTrue,
  shuffled,
  type TypeUnderTest,
} from "./crdt_histories.ts";

/** Registers the version index tests for `type`. */
export function testVersionLaws<S extends Entries>(type: TypeUnderTest<S>): void {
  describe("version index", () => {
    test("newer() yields entries not covered by the version vector, in ascending order", () => {
      fc.assert(
        fc.property(histories(type), fc.nat(3), (history, amount) => {
          const { states } = Group.after(type, history);
          for (const state of states) {
            assertVersionsCovered(state);
            for (const other of states) {
              const seen = other.versions!.seen();
              for (const remote of [seen, lowerBy(seen, amount)]) {
                expect(collectAscending(state.versions!.newer(remote))).toEqual(
                  notIn(remote, state),
                );
              }
            }
          }
        }),
      );
    });

    test("replicas converge by exchanging deltas based on version vectors", () => {
      fc.assert(
        fc.property(histories(type), fc.integer(), (history, seed) => {
          const { states } = Group.after(type, history);
          const all = joinEncoded(type, ...states.map(encodeState));
          const pairs = states.flatMap((a) => states.map((b) => [a, b] as const));
          // Sync twice so that entries received in the first round reach every replica in the
          // second.
          for (const [a, b] of [...shuffled(pairs, seed), ...shuffled(pairs, seed + 1)]) {
            pull(a, b);
            pull(b, a);
            expect(encodeState(a)).toEqual(encodeState(b));
          }
          for (const state of states) {
            expect(encodeState(state)).toEqual(all);
            expect([...newer(state, states[0]!)]).toEqual([]);
          }
        }),
      );
    });
  });
}

function newer(from: Entries, to: Entries): Iterable<Versioned> {
  return from.versions!.newer(to.versions!.seen());
}

function pull(to: Entries, from: Entries): void {
  for (const { key } of newer(from, to)) {
    const outcome = to.join(from.entry(key)!, LATE_MS);
    assertTrue(
      outcome === "added" || outcome === "known",
      `an entry from newer() was rejected as ${outcome}`,
    );
  }
  to.versions!.adopt(from.versions!.seen());
}

/**
 * Asserts that every entry's version is covered by the version vector or by an out-of-order range.
 */
function assertVersionsCovered(state: Entries): void {
  const seen = state.versions!.seen();
  const runs = state.versions!.beyond();
  const last = new Map<string, number>();
  for (const { origin, from, to } of runs) {
    const before = last.get(origin) ?? versionOf(seen, origin);
    assertTrue(
      from > before + 1 && to >= from,
      `expected a gap before versions ${from} to ${to} of ${origin}`,
    );
    last.set(origin, to);
  }
  const keys: string[] = [];
  for (const { origin, version, key } of state.versions!.newer(new Map())) {
    keys.push(key);
    const held = runs.some(
      (run) => run.origin === origin && run.from <= version && version <= run.to,
    );
    assertTrue(
      version <= versionOf(seen, origin) || held,
      `version ${version} of ${origin} is in neither seen() nor beyond()`,
    );
  }
  assertTrue(
    JSON.stringify([...state.keys()]) === JSON.stringify(keys.sort()),
    "newer() with an empty vector must yield every entry",
  );
}

/** Reference implementation of `newer` that filters the full list of entries. */
function notIn(remote: VersionVector, state: Entries): Versioned[] {
  return [...state.versions!.newer(new Map())]
    .filter(({ origin, version }) => version > versionOf(remote, origin))
    .map(({ origin, version, key }) => ({ origin, version, key }));
}

/** Collects `entries` and asserts that they are strictly ascending. */
function collectAscending(entries: Iterable<Versioned>): Versioned[] {
  const list = [...entries].map(({ origin, version, key }) => ({ origin, version, key }));
  for (const [at, { origin, version }] of list.entries()) {
    const before = list[at - 1];
    const ascends =
      before === undefined ||
      before.origin < origin ||
      (before.origin === origin && before.version < version);
    assertTrue(ascends, `version ${version} of ${origin} is out of order`);
  }
  return list;
}

function lowerBy(vector: VersionVector, amount: number): VersionVector {
  return new Map([...vector].map(([origin, version]) => [origin, Math.max(0, version - amount)]));
}
