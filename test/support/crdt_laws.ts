/**
 * Shared property tests for all CRDTs: semilattice laws, canonical encoding, watcher notifications
 * and robustness against corrupt input.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { equalBytes } from "../../lib/bytes.ts";
import { type Entries, encodeState, joinState } from "../../crdt/types/entries.ts";
import { type EntryId, entryId } from "../../lib/entry_id.ts";
import { type Random, randomBelow, seededRandom } from "../../lib/random.ts";
import {
  Group,
  hex,
  histories,
  joinEncoded,
  LATE_MS,
  Mirror,
  assertTrue,
  assertBytesEqual,
  OBSERVER,
  type Operation,
  shuffled,
  type TypeUnderTest,
} from "./crdt_histories.ts";
import { runs } from "./runs.ts";

export type { TypeUnderTest } from "./crdt_histories.ts";

/** Maximum time in a decoded timestamp. */
const END_MS = Math.floor(Number.MAX_SAFE_INTEGER / 2);

/** Maximum number of entries for which all permutations are tested. */
const PERMUTED_MAX = 4;

const EMPTY = new Uint8Array(0);

/**
 * Number of runs for the corruption test. Kept low because each entry takes thousands of merges.
 */
const MUTATION_RUNS = 10;

/** Registers the CRDT law tests for `type`. */
export function testCrdtLaws<S extends Entries>(type: TypeUnderTest<S>): void {
  describe(`CRDT laws for ${type.name}`, () => {
    const seeds = fc.integer();

    test("join is commutative, associative and idempotent", async () => {
      await fc.assert(
        fc.property(histories(type), (history) => {
          const { states } = Group.after(type, history);
          const [a, b, c = a] = states.map(encodeState) as [Uint8Array, Uint8Array, Uint8Array?];
          const join = (...encoded: Uint8Array[]): Uint8Array => joinEncoded(type, ...encoded);
          expect(join(a, b), "commutative").toEqual(join(b, a));
          expect(join(join(a, b), c), "associative").toEqual(join(a, join(b, c)));
          expect(join(a, a), "idempotent").toEqual(a);
        }),
      );
    });

    test("fully synced replicas are equal after any sequence of operations", async () => {
      await fc.assert(
        fc.property(histories(type), seeds, (history, seed) => {
          const group = Group.after(type, history);
          const entries = group.allEntries();
          const encoded = group.states.map(encodeState);
          const all = joinEncoded(type, ...encoded);
          for (const state of group.states) {
            for (const bytes of shuffled(encoded, seed)) joinState(state, bytes, LATE_MS);
            expect(encodeState(state)).toEqual(all);
            for (const entry of entries) {
              assertTrue(
                state.join(entry, LATE_MS) === "known",
                `an old entry was not reported as known: ${hex(entry)}`,
              );
            }
          }
        }),
      );
    });

    test("the encoding and digest are independent of entry order and duplication", async () => {
      await fc.assert(
        fc.property(histories(type), seeds, (history, seed) => {
          const group = Group.after(type, history);
          const entries = group.allEntries();
          const all = joinEncoded(type, ...group.states.map(encodeState));
          const digests = new Set<string>();
          for (const order of [0, 1, 2]) {
            const state = type.make(OBSERVER);
            for (const entry of shuffled([...entries, ...entries], seed + order)) {
              state.join(entry, LATE_MS);
            }
            expect(encodeState(state)).toEqual(all);
            digests.add(stateDigest(state));
          }
          expect(digests.size).toBe(1);
        }),
      );
    });

    test("check() predicts the result of join(), and only new entries change the state", async () => {
      await fc.assert(
        fc.property(histories(type), histories(type, 10), seeds, (history, other, seed) => {
          const group = Group.after(type, history);
          const random = seededRandom(`${seed}`);
          const joined: Uint8Array[] = [];
          for (const entry of shuffled(group.allEntries(), seed)) {
            const at = randomBelow(random, group.states.length);
            const state = group.states[at]!;
            const nowMs = random() < 0.5 ? LATE_MS : randomBelow(random, 200_000);
            const outcome = checkAndJoin(state, entry, nowMs);
            if (at !== 0 || (outcome !== "added" && outcome !== "known")) continue;
            joined.push(entry);
            for (const old of joined) {
              // An entry that was accepted must still be reported as `known` if the local clock
              // moves backward.
              expect(checkAndJoin(state, old, 0), hex(old)).toBe("known");
            }
          }
          // These entries come from an unrelated history that reuses the same node names. Any
          // outcome is acceptable, as long as `check` and `join` return the same one.
          for (const entry of Group.after(type, other).allEntries()) {
            checkAndJoin(group.states[0]!, entry, LATE_MS);
          }
        }),
      );
    });

    test("state survives an encode/decode round trip", async () => {
      await fc.assert(
        fc.property(histories(type), (history) => {
          for (const state of Group.after(type, history).states) {
            const encoded = encodeState(state);
            const copy = type.make(OBSERVER);
            expect(joinState(copy, encoded, LATE_MS)).toBe(state.size > 0 ? "added" : "known");
            expect(encodeState(copy)).toEqual(encoded);
            expect(stateDigest(copy)).toBe(stateDigest(state));
            expect(joinState(copy, encoded, LATE_MS)).toBe("known");
          }
        }),
      );
    });

    test("a watcher is notified only of changes made after it was added", async () => {
      await fc.assert(
        fc.property(histories(type), seeds, (history, seed) => {
          const group = Group.after(type, history);
          const state = group.states[0]!;
          const mirror = new Mirror(state);
          for (const entry of shuffled(group.allEntries(), seed)) {
            state.join(entry, LATE_MS);
            expect(mirror.encoded()).toEqual(encodeState(state));
          }
          for (const operation of type.sampleOperations) {
            operation(state, LATE_MS);
            expect(mirror.encoded()).toEqual(encodeState(state));
          }
        }),
      );
    });

    test("a corrupted or truncated entry is rejected unless it happens to be a valid encoding", async () => {
      await fc.assert(
        fc.property(histories(type, 8), seeds, (history, seed) => {
          const entries = shuffled(Group.after(type, history).allEntries(), seed).slice(0, 2);
          for (const entry of entries) {
            const wrong = [...allMutations(entry)].filter(
              (bytes) => !isRejectedOrCanonical(type, bytes),
            );
            expect(wrong.map(hex)).toEqual([]);
          }
        }),
        { numRuns: MUTATION_RUNS },
      );
    });

    test("random bytes are rejected unless they form a canonical encoding", async () => {
      const bytes = fc.uint8Array({ maxLength: 40 });
      await fc.assert(
        fc.property(bytes, (entry) => {
          expect(isRejectedOrCanonical(type, entry)).toBe(true);
        }),
        { numRuns: runs(50, 1_000) },
      );
    });

    test("a replica remains valid and writable after receiving corrupted entries", async () => {
      await fc.assert(
        fc.property(histories(type, 10), seeds, (history, seed) => {
          const group = Group.after(type, history);
          const state = group.states[0]!;
          const mirror = new Mirror(state);
          const nowMs = seed % 2 === 0 ? LATE_MS : 1_000;
          const random = seededRandom(`${seed}`);
          for (const entry of group.allEntries()) {
            for (let i = 0; i < 10; i++) checkAndJoin(state, corruptByte(entry, random), nowMs);
          }
          for (const operation of type.sampleOperations) assertAtomicWrite(state, operation, nowMs);
          const encoded = encodeState(state);
          expect(mirror.encoded()).toEqual(encoded);
          const copy = type.make(OBSERVER);
          joinState(copy, encoded, END_MS);
          expect(encodeState(copy)).toEqual(encoded);
        }),
      );
    });

    test("two replicas converge regardless of merge order for all sequences of up to three operations", () => {
      let tried = 0;
      for (const sequence of sequences(type.sampleOperations)) {
        assertOrderIndependent(type, sequence);
        tried += 1;
      }
      const first = 2 * type.sampleOperations.length;
      const later = 4 * type.sampleOperations.length;
      expect(tried).toBe(1 + first + first * later + first * later ** 2);
    });
  });
}

function checkAndJoin(state: Entries, entry: Uint8Array, nowMs: number): string {
  const before = encodeState(state);
  const key = state.keyOf(entry);
  const checked = state.check(entry, nowMs);
  assertBytesEqual(encodeState(state), before, "check changed the state");
  const borrowed = entry.slice();
  const outcome = state.join(borrowed, nowMs);
  borrowed.fill(0xff);
  assertTrue(
    outcome === checked,
    `check returned ${checked} but join returned ${outcome}: ${hex(entry)}`,
  );
  assertTrue(
    (outcome === "malformed") === (key === undefined),
    `join returned ${outcome} but keyOf returned "${key}"`,
  );
  const after = encodeState(state);
  if (outcome === "added") {
    assertTrue(hex(after) !== hex(before), "join returned added but the state did not change");
    assertTrue(
      state.join(entry, nowMs) === "known",
      `an added entry was not known on a second join: ${hex(entry)}`,
    );
  }
  assertBytesEqual(
    encodeState(state),
    outcome === "added" ? after : before,
    `the state changed unexpectedly after join returned ${outcome}`,
  );
  return outcome;
}

/**
 * Yields corrupted copies of `entry`: every truncation, every single-byte change, and a copy with
 * one extra byte.
 */
function* allMutations(entry: Uint8Array): Generator<Uint8Array> {
  for (let length = 0; length < entry.length; length++) yield entry.slice(0, length);
  yield Uint8Array.of(...entry, 0);
  for (let at = 0; at < entry.length; at++) {
    for (let change = 1; change < 256; change++) {
      const changed = entry.slice();
      changed[at]! ^= change;
      yield changed;
    }
  }
}

/** Returns a copy of `entry` with one random byte changed. */
function corruptByte(entry: Uint8Array, random: Random): Uint8Array {
  const changed = entry.slice();
  changed[randomBelow(random, entry.length)]! ^= 1 + randomBelow(random, 255);
  return changed;
}

/** Returns true if `bytes` is either rejected as malformed or round-trips unchanged. */
function isRejectedOrCanonical<S extends Entries>(
  type: TypeUnderTest<S>,
  bytes: Uint8Array,
): boolean {
  const state = type.make(OBSERVER);
  const outcome = state.join(bytes, END_MS);
  const key = state.keyOf(bytes);
  if (outcome === "malformed") return key === undefined && state.size === 0;
  if (outcome !== "added" || key === undefined || state.size !== 1) return false;
  return equalBytes(state.entry(key) ?? EMPTY, bytes);
}

/**
 * Asserts that an operation either succeeds, or throws a RangeError and leaves the state unchanged.
 */
function assertAtomicWrite<S extends Entries>(
  state: S,
  operation: Operation<S>,
  nowMs: number,
): void {
  const before = encodeState(state);
  try {
    operation(state, nowMs);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    assertBytesEqual(encodeState(state), before, "a rejected operation changed the state");
  }
}

type Step<S> = {
  readonly at: number;
  readonly operation: Operation<S>;
  readonly syncFirst: boolean;
};

/**
 * Yields every sequence of up to `length` operations on two replicas. Each operation is tried both
 * with and without a preceding sync.
 */
function* sequences<S>(
  operations: readonly Operation<S>[],
  length = 3,
): Generator<readonly Step<S>[]> {
  if (length === 0) {
    yield [];
    return;
  }
  for (const rest of sequences(operations, length - 1)) {
    yield rest;
    if (rest.length < length - 1) continue;
    for (const operation of operations) {
      for (const at of [0, 1]) {
        yield [...rest, { at, operation, syncFirst: false }];
        if (rest.length > 0) yield [...rest, { at, operation, syncFirst: true }];
      }
    }
  }
}

function assertOrderIndependent<S extends Entries>(
  type: TypeUnderTest<S>,
  sequence: readonly Step<S>[],
): void {
  const nowMs = 1_000;
  const group = new Group(type, 2);
  for (const { at, operation, syncFirst } of sequence) {
    if (syncFirst) group.sync(1 - at, at, nowMs);
    group.operate(at, operation, nowMs);
  }
  const [a, b] = group.states.map(encodeState) as [Uint8Array, Uint8Array];
  const all = joinEncoded(type, a, b);
  assertBytesEqual(joinEncoded(type, b, a), all, "join is not commutative");
  for (const order of orders(group.allEntries())) {
    const state = type.make(OBSERVER);
    for (const entry of order) state.join(entry, nowMs);
    assertBytesEqual(encodeState(state), all, "the state depends on the join order");
  }
  group.sync(0, 1, nowMs);
  group.sync(1, 0, nowMs);
  for (const state of group.states) assertBytesEqual(encodeState(state), all, "replicas differ");
}

/**
 * Returns the orderings of `items` to test: all permutations for a short list, or just the
 * rotations and the reverse order for a long one.
 */
function orders<T>(items: readonly T[]): T[][] {
  if (items.length > PERMUTED_MAX) {
    const rotations = items.map((_, at) => [...items.slice(at), ...items.slice(0, at)]);
    return [...rotations, [...items].reverse()];
  }
  if (items.length < 2) return [[...items]];
  return items.flatMap((first, at) =>
    orders(items.toSpliced(at, 1)).map((others) => [first, ...others]),
  );
}

/** Returns the XOR of all entry IDs as 16 hex digits. Equal states have equal digests. */
export function stateDigest(state: Entries): string {
  let high = 0;
  let low = 0;
  for (const key of state.keys()) {
    const id = entryId(state.entry(key)!);
    high ^= id.high;
    low ^= id.low;
  }
  return hexOf({ high: high >>> 0, low: low >>> 0 });
}

/** Formats an ID as 16 hex digits. */
export function hexOf({ high, low }: EntryId): string {
  return high.toString(16).padStart(8, "0") + low.toString(16).padStart(8, "0");
}
