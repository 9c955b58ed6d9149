/**
 * Tests the numeric edge cases of counter contributions. The exhaustive check covers merging.
 */
import { expect, test } from "vitest";

import {
  amountOf,
  increment,
  isContribution,
  NO_CONTRIBUTION,
  reset,
} from "../../../mesh/dots/contribution.ts";

test("a small increment after the reset of a large total is exact", () => {
  expect(amountOf(increment(reset(increment(NO_CONTRIBUTION, 1e20)), 0.1))).toBe(0.1);
});

test("increments that add up to zero differ from a reset", () => {
  const zero = increment(increment(NO_CONTRIBUTION, 5), -5);
  expect([amountOf(zero), amountOf(reset(zero))]).toEqual([0, undefined]);
});

test("isContribution() accepts only four finite numbers", () => {
  const values = [NO_CONTRIBUTION, null, "1234", [1, 2, 3], [1, Infinity, 0, 0], [1, "2", 0, 0]];
  expect(values.filter(isContribution)).toEqual([NO_CONTRIBUTION]);
});
