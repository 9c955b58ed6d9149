/**
 * Tests TxnRegister atomicity, conflict resolution and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { encodeState, joinState } from "../../../crdt/types/entries.ts";
import { compareStamps, type HlcTimestamp } from "../../../lib/hybrid_logical_clock.ts";
import { TxnRegister } from "../../../crdt/types/txn_register.ts";
import { hex, shuffled } from "../../support/crdt_histories.ts";
import { testCrdtLaws, stateDigest } from "../../support/crdt_laws.ts";

function writes(values: Record<string, number>): Map<string, Uint8Array> {
  return new Map(Object.entries(values).map(([key, value]) => [key, Uint8Array.of(value)]));
}

const commit = (values: Record<string, number>) => (state: TxnRegister, nowMs: number) =>
  void state.commit(writes(values), nowMs);

const someWrites = fc
  .dictionary(fc.constantFrom("x", "y", "z", ""), fc.nat(3), { maxKeys: 3 })
  .filter((values) => Object.keys(values).length > 0);

testCrdtLaws<TxnRegister>({
  name: "txn_register",
  make: (node) => new TxnRegister(node),
  operation: someWrites.map(commit),
  sampleOperations: [commit({ x: 1 }), commit({ x: 2, y: 2 }), commit({ y: 3 })],
});

/** Encodes an entry without validation. */
function forgeEntry(key: string, wallMs: number, values: [string, number][]): Uint8Array {
  const writer = new ByteWriter()
    .text(key)
    .number(0)
    .number(wallMs)
    .number(0)
    .number(values.length);
  for (const [register, value] of values) writer.text(register).bytes(Uint8Array.of(value));
  return writer.finish();
}

function push(from: TxnRegister, to: TxnRegister, nowMs = 0): void {
  joinState(to, encodeState(from), nowMs);
}

function read(state: TxnRegister, register: string): number | undefined {
  return state.get(register)?.[0];
}

describe("TxnRegister", () => {
  test("commit() applies all writes and overwrites earlier values", () => {
    const a = new TxnRegister("a");
    const first = a.commit(writes({ x: 1, y: 1 }), 1_000);
    const second = a.commit(writes({ y: 2 }), 500);
    expect([read(a, "x"), read(a, "y"), read(a, "z")]).toEqual([1, 2, undefined]);
    expect([a.stampOf("x"), a.stampOf("y"), a.stampOf("z")]).toEqual([first, second, undefined]);
    expect(a.registers()).toEqual(["x", "y"]);
  });

  test("drops a transaction once all of its writes are superseded", () => {
    const a = new TxnRegister("a");
    const dropped: string[] = [];
    a.watch({
      changed: (key, _before, after) => void (after === undefined && dropped.push(key)),
    });
    commit({ x: 1, y: 1 })(a, 0);
    commit({ x: 2 })(a, 0);
    expect([dropped, [...a.keys()]]).toEqual([[], ["a/a1", "a/a2"]]);
    commit({ y: 3 })(a, 0);
    expect([dropped, [...a.keys()]]).toEqual([["a/a1"], ["a/a2", "a/a3"]]);
  });

  test("a causally later transaction wins even if its node's clock is behind", () => {
    const fast = new TxnRegister("a");
    const slow = new TxnRegister("b");
    commit({ x: 1 })(fast, 50_000);
    push(fast, slow, 0);
    commit({ x: 2 })(slow, 0);
    push(slow, fast, 50_000);
    expect([read(fast, "x"), read(slow, "x")]).toEqual([2, 2]);
  });

  test("accepts a future-dated transaction and lets a later commit overwrite it", () => {
    const a = new TxnRegister("a");
    const b = new TxnRegister("b");
    const dayMs = 86_400_000;
    commit({ x: 1, y: 1 })(a, dayMs);
    const entry = a.entry("a/a1")!;
    expect([b.join(entry, 0), read(b, "x"), read(b, "y")]).toEqual(["added", 1, 1]);
    commit({ x: 2 })(b, 5);
    expect([b.stampOf("x")!.wallMs, read(b, "x"), b.join(entry, 0)]).toEqual([5, 2, "known"]);
    push(b, a);
    expect([read(a, "x"), read(a, "y")]).toEqual([2, 1]);
  });

  test("ignores a late duplicate of a superseded transaction", () => {
    const a = new TxnRegister("a");
    commit({ x: 1 })(a, 0);
    const late = a.entry("a/a1")!;
    commit({ x: 2, y: 2 })(a, 0);
    expect([a.join(late, 0), read(a, "x"), a.size]).toEqual(["known", 2, 1]);
    const b = new TxnRegister("b");
    push(a, b);
    expect([b.join(late, 0), b.size]).toEqual(["known", 1]);
  });

  test("commit() copies the caller's buffer", () => {
    const a = new TxnRegister("a");
    const value = Uint8Array.of(1);
    a.commit(new Map([["x", value]]), 0);
    value[0] = 2;
    expect(read(a, "x")).toBe(1);
  });

  test("continues after its own highest sequence number once its state is restored", () => {
    const a = new TxnRegister("a");
    a.join(forgeEntry("a/a7", 5, [["x", 1]]), 9);
    a.join(forgeEntry("a/a3", 4, [["y", 1]]), 9);
    a.join(forgeEntry("b/a9", 5, [["z", 1]]), 9);
    commit({ x: 2 })(a, 9);
    expect([...a.keys()]).toEqual(["a/a3", "a/a8", "b/a9"]);
  });

  test("refuses to commit once its sequence numbers are used up", () => {
    const a = new TxnRegister("a");
    a.join(forgeEntry(`a/p${Number.MAX_SAFE_INTEGER}`, 5, [["x", 1]]), 9);
    expect(() => commit({ x: 2 })(a, 9)).toThrow("has used all 2^53 - 1 sequence numbers");
    expect(read(a, "x")).toBe(1);
  });

  test("rejects an empty node name", () => {
    expect(() => new TxnRegister("")).toThrow("node name must not be empty");
  });

  test("rejects an empty transaction", () => {
    const a = new TxnRegister("a");
    expect(() => a.commit(new Map(), 0)).toThrow("cannot commit transaction: it has no writes");
    expect(a.size).toBe(0);
  });

  test("reports a conflict if two different transactions have the same sequence number", () => {
    const state = new TxnRegister("z");
    expect(state.join(forgeEntry("a/a1", 5, [["x", 1]]), 9)).toBe("added");
    expect(state.join(forgeEntry("a/a1", 5, [["x", 1]]), 9)).toBe("known");
    expect(state.join(forgeEntry("a/a1", 5, [["x", 2]]), 9)).toBe("conflict");
    expect(state.join(forgeEntry("a/a1", 6, [["x", 1]]), 9)).toBe("conflict");
    expect(state.join(forgeEntry("a/a1", 5, [["y", 1]]), 9)).toBe("conflict");
    expect(
      state.join(
        forgeEntry("a/a1", 5, [
          ["x", 1],
          ["y", 1],
        ]),
        9,
      ),
    ).toBe("conflict");
  });

  test("with equal timestamps, the higher sequence number wins regardless of merge order", () => {
    const first = forgeEntry("a/a1", 5, [["x", 1]]);
    const second = forgeEntry("a/a2", 5, [["x", 2]]);
    for (const order of [
      [first, second],
      [second, first],
    ]) {
      const state = new TxnRegister("z");
      for (const entry of order) state.join(entry, 9);
      expect([read(state, "x"), state.size]).toEqual([2, 1]);
    }
  });

  test.each([
    ["no writes", forgeEntry("a/a1", 5, [])],
    [
      "unsorted registers",
      forgeEntry("a/a1", 5, [
        ["y", 1],
        ["x", 1],
      ]),
    ],
    [
      "a duplicate register",
      forgeEntry("a/a1", 5, [
        ["x", 1],
        ["x", 1],
      ]),
    ],
    ["sequence number 0", forgeEntry("a/a0", 5, [["x", 1]])],
    ["no sequence number", forgeEntry("a", 5, [["x", 1]])],
    ["an out-of-range timestamp", forgeEntry("a/a1", Number.MAX_SAFE_INTEGER, [["x", 1]])],
  ])("rejects an entry with %s", (_, entry) => {
    expect(new TxnRegister("z").join(entry, Number.MAX_SAFE_INTEGER)).toBe("malformed");
  });
});

describe("TxnRegister with random histories", () => {
  const steps = fc.array(
    fc.record({
      at: fc.nat(2),
      values: fc.option(fc.uniqueArray(fc.constantFrom("w", "x", "y", "z"), { minLength: 1 }), {
        nil: undefined,
      }),
      nowMs: fc.nat(3),
      seed: fc.integer(),
    }),
    { maxLength: 30, size: "max" },
  );

  test("applies transactions atomically and keeps the latest write to each register", async () => {
    await fc.assert(
      fc.property(steps, (list) => {
        const states = ["a", "b", "c"].map((node) => new TxnRegister(node));
        const received = states.map(
          (): { stamp: HlcTimestamp; values: Map<string, Uint8Array> }[] => [],
        );
        const sent: { entry: Uint8Array; transaction: (typeof received)[number][number] }[] = [];
        for (const [number, { at, values, nowMs, seed }] of list.entries()) {
          const state = states[at]!;
          if (values === undefined) {
            // Deliver with delay, duplication and reordering.
            for (const { entry, transaction } of shuffled(sent, seed).slice(0, 4)) {
              state.join(entry, nowMs);
              received[at]!.push(transaction);
            }
          } else {
            const written = new Map(values.map((register) => [register, Uint8Array.of(number)]));
            const transaction = { stamp: state.commit(written, nowMs), values: written };
            received[at]!.push(transaction);
            const [key] = [...state.keys()].filter((one) => one.startsWith(state.node)).slice(-1);
            sent.push({ entry: state.entry(key!)!, transaction });
          }
          for (const register of ["w", "x", "y", "z"]) {
            const [latest] = received[at]!.filter((one) => one.values.has(register)).sort((a, b) =>
              compareStamps(b.stamp, a.stamp),
            );
            expect(state.stampOf(register)).toEqual(latest?.stamp);
            expect(state.get(register)).toEqual(latest?.values.get(register));
          }
        }
      }),
    );
  });
});

test("matches the golden encoding and digest", () => {
  const a = new TxnRegister("a");
  a.commit(writes({ y: 2, x: 1 }), 300);
  a.commit(writes({ x: 3 }), 300);
  // The state has two entries, each encoded as a length, a key, a timestamp and a list of writes.
  expect(hex(encodeState(a))).toBe(
    ["02", "1204612f613100ac0200", "020178010101790102", "0e04612f613200ac0201", "0101780103"].join(
      "",
    ),
  );
  expect(stateDigest(a)).toBe("14577e8d9679bd46");
});
