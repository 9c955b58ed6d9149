/** Tests that chooseStrategy selects the cheapest strategy and explains the choice. */
import { expect, test } from "vitest";
import {
  type CostInputs,
  RIBLT_ENTRIES_MAX,
  chooseStrategy,
} from "../../../crdt/reconcile/choose.ts";
import type { StrategyName } from "../../../crdt/reconcile/strategy.ts";

const LARGE: CostInputs = {
  local: 1_000_000,
  remote: 1_000_000,
  entryBytes: 40,
  expected: 1,
};

test.each([
  ["riblt for a small difference between large states", {}, "riblt"],
  ["full_state for tiny states", { local: 2, remote: 1 }, "full_state"],
  ["full_state when one side is empty", { local: 0 }, "full_state"],
  ["digest when most entries differ", { expected: 700_000 }, "digest"],
  [
    "range_based when RIBLT would need too much memory",
    { local: RIBLT_ENTRIES_MAX + 1, remote: RIBLT_ENTRIES_MAX, expected: 9 },
    "range_based",
  ],
] as const)("chooses %s", (_label, change, strategy) => {
  const choice = chooseStrategy({ ...LARGE, ...change });
  expect(choice.strategy).toBe(strategy);
  expect(choice.reason).toMatch(
    new RegExp(`^${strategy}: .+lowest estimated cost: ${choice.bytes} bytes`),
  );
});

test("estimates a higher sync cost when replica sizes differ greatly", () => {
  const few = chooseStrategy({ ...LARGE, expected: 1 });
  const more = chooseStrategy({ ...LARGE, remote: 999_000, expected: 1 });
  expect(more.bytes).toBeGreaterThan(few.bytes + 1000);
});

test("tries 'full_state', 'riblt' and 'range_based' in that order for tiny states, then starts over", () => {
  const without = new Set<StrategyName>();
  const choices = Array.from({ length: 4 }, () => {
    const { strategy } = chooseStrategy({ ...LARGE, local: 2, remote: 1 }, without);
    without.add(strategy);
    return strategy;
  });
  expect(choices).toEqual(["full_state", "riblt", "range_based", "full_state"]);
});

test("avoids RIBLT when the estimated difference is too large to decode", () => {
  const sets = { ...LARGE, local: 5_000_000, remote: 5_000_000, entryBytes: 1e6 };
  const few = { ...sets, expected: 1000 };
  expect(chooseStrategy(few).strategy).toBe("riblt");
  expect(chooseStrategy({ ...sets, expected: 1_000_001 }).strategy).not.toBe("riblt");
});
