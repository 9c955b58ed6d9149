/**
 * Tests GCounter convergence, overflow handling and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { encodeState } from "../../../crdt/types/entries.ts";
import { GCounter } from "../../../crdt/types/g_counter.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import { fromHex, hex } from "../../support/crdt_histories.ts";
import { testCrdtLaws, stateDigest } from "../../support/crdt_laws.ts";
import { testCounterSum } from "./counter_sum.ts";

const MAX = Number.MAX_SAFE_INTEGER;

function entryOf(node: string, count: number): Uint8Array {
  return new ByteWriter().text(node).number(count).finish();
}

const increment =
  (by?: number) =>
  (counter: GCounter): void =>
    counter.increment(by);

testCrdtLaws<GCounter>({
  name: "g_counter",
  make: (node) => new GCounter(node),
  operation: fc.oneof(fc.nat(3), fc.constant(2 ** 45)).map(increment),
  sampleOperations: [increment(), increment(0), increment(2), increment(300)],
});

testCounterSum((node) => new GCounter(node), fc.nat(1_000), increment);

test("rejects an increment unless it is an integer from 0 to 2^53 - 1", () => {
  for (const by of [-1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, MAX + 1]) {
    expect(() => new GCounter("a").increment(by)).toThrow(
      new InvalidValueError(`increment must be an integer from 0 to 2^53 - 1, got ${by}`),
    );
  }
});

test("creates no entry for an increment of 0", () => {
  const counter = new GCounter("a");
  counter.increment(0);
  expect([counter.size, counter.value]).toEqual([0, 0]);
  expect(counter.join(entryOf("a", 0), 0)).toBe("malformed");
});

test("rejects an increment that would exceed 2^53 - 1", () => {
  const counter = new GCounter("a");
  counter.increment(MAX - 1);
  counter.join(entryOf("b", 1), 0);
  expect(counter.value).toBe(MAX);
  expect(() => counter.increment()).toThrow(
    `cannot increment counter: adding 1 to ${MAX} would exceed 2^53 - 1`,
  );
  counter.increment(0);
  expect(counter.value).toBe(MAX);
  expect(counter.countOf("a")).toBe(MAX - 1);
});

test("caps the counter value at 2^53 - 1 while per-node counts stay exact", () => {
  const counter = new GCounter("a");
  counter.increment(5);
  for (const node of ["b", "c", "d"]) counter.join(entryOf(node, MAX), 0);
  expect(counter.value).toBe(MAX);
  expect(counter.countOf("a")).toBe(5);
  expect(counter.countOf("d")).toBe(MAX);
  expect(counter.countOf("e")).toBe(0);
});

test("matches the golden encoding and digest", () => {
  const counter = new GCounter("a");
  expect(hex(encodeState(counter))).toBe("00");
  counter.increment();
  counter.join(entryOf("b", 300), 0);
  expect(encodeState(counter)).toEqual(fromHex("02 03 0161 01 04 0162 ac02"));
  expect(stateDigest(counter)).toBe("230d1e431db09bd4");
});

test("the constructor and join() both reject an empty node name", () => {
  expect(() => new GCounter("")).toThrow("node name must not be empty");
  const counter = new GCounter("a");
  const entry = Uint8Array.of(0, 1);
  expect(counter.join(entry, 0)).toBe("malformed");
});
