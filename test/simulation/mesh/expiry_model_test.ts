/**
 * Tests the reference model of expiry on hand-written histories.
 */
import { expect, test } from "vitest";

import { ExpiringKey, type ExpiryView } from "./expiry_model.ts";
import { vector, violated } from "./fixtures.ts";

/** Returns the view of a node that has seen every transaction. */
function at(trueMs: number, meshMs = trueMs): ExpiryView {
  return { seen: vector({ a: 1, b: 1 }), meshMs, trueMs };
}

function write(
  key: ExpiringKey,
  writer: string,
  view: ExpiryView,
  value: number,
  ttlMs?: number,
): void {
  key.write({ writer, seq: 1, seen: view.seen }, view, value, ttlMs);
}

function check(key: ExpiringKey, view: ExpiryView, actual: number[]): string[] {
  return violated((fail) => key.checkRead(view, actual, fail));
}

test.each([
  ["present before the deadline", at(99), [2], []],
  ["absent before the deadline", at(99), [], ["no_early_expiry"]],
  ["absent at the deadline", at(100), [], []],
  ["present at the deadline", at(100), [2], ["no_late_expiry"]],
  ["replaced by its old value", at(100), [1], ["no_resurrection"]],
  ["absent on a slow clock within the skew bound", at(1099, 0), [], ["no_early_expiry"]],
  ["absent on a slow clock beyond the skew bound", at(1100, 0), [], []],
  ["present on a slow clock beyond the skew bound", at(1100, 0), [2], []],
])("classifies a key that is %s", (_, view, actual, expected) => {
  const key = new ExpiringKey("last", "key");
  write(key, "a", at(0), 1);
  write(key, "b", at(0), 2, 100);
  expect(check(key, view, actual)).toEqual(expected);
});

test.each([
  ["sum", 7],
  ["max", 4],
] as const)("expires each writer's contribution to a %s at its first deadline", (rule, merged) => {
  const key = new ExpiringKey(rule, "key");
  write(key, "a", at(0), 2, 100);
  write(key, "a", at(50), 4, 100);
  write(key, "b", at(50), 1, 100);
  expect(check(key, at(99), [merged])).toEqual([]);
  expect(check(key, at(100), [merged])).toEqual(["no_late_expiry"]);
  expect(check(key, at(100), [1])).toEqual([]);
  expect(check(key, at(100), [])).toEqual(["no_early_expiry"]);
  expect(key.entriesMax(at(0).seen)).toBe(0);
});

test.each([
  ["its writer listed every running node", false, ["no_early_expiry"]],
  ["its writer took a running node for dead", true, []],
])(
  "classifies the loss of a key whose renewal one node missed, if %s",
  (_, isUnprotected, expected) => {
    const key = new ExpiringKey("last", "key");
    const stale = (trueMs: number): ExpiryView => ({ ...at(trueMs), seen: vector({ a: 1 }) });
    key.write({ writer: "a", seq: 1, seen: vector({ a: 1 }) }, stale(0), 1, 100, isUnprotected);
    key.touch({ writer: "b", seq: 1, seen: at(50).seen }, at(50), 10_000);
    key.observe("a", stale(5000));
    expect(check(key, at(6000), [])).toEqual(expected);
  },
);
