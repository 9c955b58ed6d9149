/**
 * Tests the availability checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { availability } from "../../../workbench/checkers/availability.ts";
import { done } from "./oracle.ts";

const historyOf = (ok: number, notOk: number) => [
  ...Array.from({ length: ok }, () => done(0, "read", null)).flat(),
  ...Array.from({ length: notOk }, () => done(0, "read", null, null, "info")).flat(),
];

test("passes and still reports operation counts when no availability target is set", () => {
  expect(availability(historyOf(3, 1), "compat")).toEqual({
    valid: true,
    okCount: 3,
    invokedCount: 4,
    okFraction: 0.75,
    notOk: [6],
  });
});

test("fails a 100% availability goal if any operation is indeterminate or incomplete", () => {
  expect(availability(historyOf(3, 0), "compat", "total").valid).toBe(true);
  expect(availability(historyOf(3, 1), "compat", "total").valid).toBe(false);
  expect(availability(historyOf(3, 0).slice(0, -1), "compat", "total").valid).toBe(false);
});

test("passes when the success rate is at least the availability goal", () => {
  expect(availability(historyOf(3, 1), "compat", 0.75).valid).toBe(true);
  expect(availability(historyOf(3, 1), "compat", 0.8).valid).toBe(false);
});

test("rounds the success rate to float32 in compat mode only", () => {
  const history = historyOf(9, 1);
  expect(availability(history, "compat", 0.9)).toMatchObject({
    valid: false,
    okFraction: Math.fround(0.9),
  });
  expect(availability(history, "strict", 0.9)).toMatchObject({ valid: true, okFraction: 0.9 });
});

test("computes the same availability as recorded Maelstrom runs", () => {
  // Total operations, successful operations and success fraction from three recorded Maelstrom runs
  // (kf-all, kf-clj-part and kf-split).
  const recorded = [
    [942, 937, 0.99469215],
    [485, 478, 0.98556703],
    [689, 679, 0.9854862],
  ] as const;
  for (const [all, ok, fraction] of recorded)
    expect(availability(historyOf(ok, all - ok), "compat").okFraction).toBe(Math.fround(fraction));
});

test("an empty history passes in compat mode but is inconclusive in strict mode", () => {
  expect(availability([], "compat", "total")).toMatchObject({ valid: true, okFraction: 1 });
  expect(availability([], "strict", "total").valid).toBe("unknown");
  expect(availability([], "strict").valid).toBe(true);
});

test("rejects an availability goal that is not between 0 and 1", () => {
  expect(() => availability([], "compat", 90)).toThrow(
    "availability goal must be a fraction from 0 to 1, got 90",
  );
});
