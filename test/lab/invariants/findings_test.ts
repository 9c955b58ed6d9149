/**
 * Tests violation recording and the checkers' formatting helpers.
 *
 * @module
 */
import { expect, test } from "vitest";
import { Findings, indexesOf, sameBytes, formatWords } from "../../../lab/invariants/findings.ts";
import { setOf } from "./fixtures.ts";

function names(count: number): string {
  return formatWords(Array.from({ length: count }, (_, index) => index));
}

function bytes(...of: number[]): Uint8Array {
  return new Uint8Array(of);
}

test("Findings records only the first violation", () => {
  const findings = new Findings("mine");
  const list = findings.violations;
  findings.report(3, 1, "first");
  findings.report(4, 2, "second");
  expect(list).toEqual([{ checker: "mine", atMs: 3, robot: 1, what: "first" }]);
});

test("formatWords lists word indexes and truncates long lists", () => {
  expect([0, 1, 2].map(names)).toEqual(["no words", "word 0", "words 0, 1"]);
  expect(names(8)).toBe("words 0, 1, 2, 3, 4, 5, 6, 7");
  expect(names(10)).toBe("words 0, 1, 2, 3, 4, 5, 6, 7 and 2 more");
});

test("indexesOf returns all set bits, including the first and last", () => {
  expect(indexesOf(setOf([0, 3, 7]))).toEqual([0, 3, 7]);
  expect(indexesOf(setOf([]))).toEqual([]);
});

test("sameBytes() returns true only if both arrays have the same length and contents", () => {
  expect(sameBytes(bytes(1, 2), bytes(1, 2))).toBe(true);
  expect(sameBytes(bytes(), bytes())).toBe(true);
  for (const other of [bytes(1), bytes(1, 2, 3), bytes(9, 2), bytes(1, 9), bytes(), undefined]) {
    expect(sameBytes(bytes(1, 2), other)).toBe(false);
    expect(sameBytes(other, bytes(1, 2))).toBe(false);
  }
});
