/**
 * Tests GSet operations and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { encodeState, joinState } from "../../../crdt/types/entries.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { fromHex, hex } from "../../support/crdt_histories.ts";
import { testCrdtLaws, stateDigest } from "../../support/crdt_laws.ts";

/** Generates short strings from a small alphabet that includes lone and paired surrogates. */
const texts = fc.string({
  unit: fc.constantFrom("a", "b", "é", "\ud83d\ude00", "\ud83d", "\ude00", "\uffff", "\0"),
  maxLength: 3,
});

function setOf(elements: Iterable<string>): GSet {
  const set = new GSet();
  for (const element of elements) set.add(element);
  return set;
}

testCrdtLaws<GSet>({
  name: "g_set",
  make: () => new GSet(),
  operation: texts.map((element) => (set: GSet) => void set.add(element)),
  sampleOperations: ["", "a", "é", "aa"].map((element) => (set) => void set.add(element)),
});

test("returns added elements sorted and without duplicates", async () => {
  await fc.assert(
    fc.property(fc.array(texts), (elements) => {
      const set = new GSet();
      const model = new Set<string>();
      for (const element of elements) {
        const wellFormed = element.toWellFormed();
        expect(set.has(element)).toBe(model.has(wellFormed));
        expect(set.add(element)).toBe(!model.has(wellFormed));
        model.add(wellFormed);
        expect(set.has(element)).toBe(true);
      }
      expect([...set.elements()]).toEqual([...model].sort());
      expect(set.size).toBe(model.size);
    }),
  );
});

test("joins two sets into their union", async () => {
  await fc.assert(
    fc.property(fc.array(texts), fc.array(texts), (local, remote) => {
      const set = setOf(local);
      joinState(set, encodeState(setOf(remote)), 0);
      expect([...set.elements()]).toEqual([...setOf([...local, ...remote]).elements()]);
    }),
  );
});

test("matches the golden encoding and digest", () => {
  // Two length-prefixed entries, each containing a length-prefixed string: "a" and "é".
  expect(encodeState(setOf(["é", "a"]))).toEqual(fromHex("02 02 0161 03 02c3a9"));
  expect(stateDigest(setOf(["é", "a"]))).toBe("d67ddd88090ba3e9");
  expect(hex(encodeState(new GSet()))).toBe("00");
});
