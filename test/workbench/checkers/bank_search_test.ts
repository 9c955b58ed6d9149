import { expect, test } from "vitest";
import { searchBank } from "../../../workbench/checkers/bank_search.ts";

/** Returns indeterminate transfers of 1, 2, 4 and 8 between two reads that differ by `change`. */
function movingBy(change: number): Parameters<typeof searchBank>[0] {
  return [
    { invokedAt: 0, completedAt: 1, balances: [20, 0] },
    ...[1, 2, 4, 8].map((amount) => ({
      invokedAt: 1 + amount,
      completedAt: Infinity,
      from: 0,
      to: 1,
      amount,
    })),
    { invokedAt: 10, completedAt: 11, balances: [20 - change, change] },
  ];
}

test("considers any number of indeterminate transfers between two reads", () => {
  expect(searchBank(movingBy(15)).valid).toBe(true);
  expect(searchBank(movingBy(16)).valid).toBe(false);
});

test("is unknown at the step limit", () => {
  expect(searchBank(movingBy(15), 20).valid).toBe("unknown");
});

test("rejects a slow read that shows only the later of two consecutive transfers", () => {
  const { valid } = searchBank([
    { invokedAt: 0, completedAt: 1, balances: [20, 0] },
    { invokedAt: 2, completedAt: 7, balances: [18, 2] },
    { invokedAt: 3, completedAt: 4, from: 0, to: 1, amount: 1 },
    { invokedAt: 5, completedAt: 6, from: 0, to: 1, amount: 2 },
  ]);
  expect(valid).toBe(false);
});
