/**
 * Tests PnCounter convergence, overflow handling and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { encodeState, joinState } from "../../../crdt/types/entries.ts";
import { COUNT_MAX, PnCounter } from "../../../crdt/types/pn_counter.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import { fromHex, hex } from "../../support/crdt_histories.ts";
import { testCrdtLaws, stateDigest } from "../../support/crdt_laws.ts";
import { testCounterSum } from "./counter_sum.ts";

const MAX = Number.MAX_SAFE_INTEGER;

function entryOf(node: string, added: number, subtracted: number): Uint8Array {
  return new ByteWriter().text(node).number(added).number(subtracted).finish();
}

const add =
  (by: number) =>
  (counter: PnCounter): void =>
    counter.add(by);

testCrdtLaws<PnCounter>({
  name: "pn_counter",
  make: (node) => new PnCounter(node),
  operation: fc
    .oneof(fc.integer({ min: -3, max: 3 }), fc.constantFrom(2 ** 45, -(2 ** 45)))
    .map(add),
  sampleOperations: [add(1), add(-1), add(0), add(300), add(-2)],
});

testCounterSum((node) => new PnCounter(node), fc.integer({ min: -1_000, max: 1_000 }), add);

test("rejects a delta that is not a safe integer", () => {
  for (const by of [0.5, Number.NaN, Number.NEGATIVE_INFINITY, MAX + 1, -MAX - 1]) {
    expect(() => new PnCounter("a").add(by)).toThrow(
      new InvalidValueError(`counter delta must be a safe integer, got ${by}`),
    );
  }
});

test("creates no entry for a delta of 0", () => {
  const counter = new PnCounter("a");
  counter.add(0);
  expect([counter.size, counter.value]).toEqual([0, 0]);
  expect(counter.join(entryOf("a", 0, 0), 0)).toBe("malformed");
});

test("enforces the per-node maximum separately for increments and decrements", () => {
  for (const sign of [1, -1]) {
    const counter = new PnCounter("a");
    counter.add(sign * COUNT_MAX);
    const before = encodeState(counter);
    expect(() => counter.add(sign)).toThrow(
      new InvalidValueError(
        `cannot add ${sign} to counter: the change exceeds the remaining capacity of 0`,
      ),
    );
    expect(encodeState(counter)).toEqual(before);
    counter.add(-sign * COUNT_MAX);
    expect(counter.value).toBe(0);
    const copy = new PnCounter("b");
    expect(joinState(copy, encodeState(counter), 0)).toBe("added");
  }
});

test("rejects an update that would push a total above 2^53 - 1", () => {
  const counter = new PnCounter("a");
  counter.join(entryOf("b", COUNT_MAX, 0), 0);
  counter.join(entryOf("c", COUNT_MAX, 0), 0);
  counter.add(1);
  expect(counter.value).toBe(MAX);
  expect(() => counter.add(1)).toThrow(RangeError);
  counter.add(-1);
  expect(counter.value).toBe(MAX - 1);
});

test("caps the counter value at 2^53 - 1 while per-node totals stay exact", () => {
  const counter = new PnCounter("a");
  counter.add(-7);
  for (const node of ["b", "c", "d"]) counter.join(entryOf(node, COUNT_MAX, 1), 0);
  expect(counter.value).toBe(MAX - 10);
  expect(counter.countsOf("d")).toEqual({ added: COUNT_MAX, subtracted: 1 });
  expect(counter.countsOf("e")).toEqual({ added: 0, subtracted: 0 });
});

test("rejects entries with totals above the maximum", () => {
  const counter = new PnCounter("a");
  expect(counter.join(entryOf("b", COUNT_MAX + 1, 0), 0)).toBe("malformed");
  expect(counter.join(entryOf("b", 0, COUNT_MAX + 1), 0)).toBe("malformed");
  expect(counter.join(entryOf("b", COUNT_MAX, COUNT_MAX), 0)).toBe("added");
});

test("matches the golden encoding and digest", () => {
  const counter = new PnCounter("a");
  expect(hex(encodeState(counter))).toBe("00");
  counter.add(4);
  counter.add(-300);
  // The state has one 5-byte entry, which records that node "a" added 4 and subtracted 300.
  expect(encodeState(counter)).toEqual(fromHex("01 05 0161 04 ac02"));
  expect(stateDigest(counter)).toBe("e1309c34b1ae3103");
});

test("rejects an empty node name in the constructor and in entries", () => {
  expect(() => new PnCounter("")).toThrow("node name must not be empty");
  const counter = new PnCounter("a");
  const entry = Uint8Array.of(0, 1, 0);
  expect(counter.join(entry, 0)).toBe("malformed");
});
