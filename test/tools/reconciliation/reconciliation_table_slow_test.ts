/** Tests the costs of the reconciliation strategies with a small measurement plan. */
import { beforeAll, describe, expect, test } from "vitest";
import { LOWER_BOUND_BYTES_PER_DIFFERENCE } from "../../../tools/reconciliation/reconciliation.ts";
import {
  type StrategyCost,
  measureStrategies,
} from "../../../tools/reconciliation/reconciliation_table.ts";
import { STRATEGY_NAMES, type StrategyName } from "../../../crdt/reconcile/strategy.ts";

const PLAN = { sizes: [2000], differences: () => [0, 10, 100, 200] };

let results: StrategyCost[];
beforeAll(() => {
  results = [...measureStrategies(PLAN)];
});

function resultOf(strategy: StrategyName, differences: number): StrategyCost {
  return results.find((each) => each.strategy === strategy && each.differences === differences)!;
}

describe("measureStrategies", () => {
  test("produces deterministic results for every strategy and difference size", () => {
    expect(results).toHaveLength(4 * STRATEGY_NAMES.length);
    const again = [...measureStrategies({ ...PLAN, differences: () => [10] })];
    expect(again).toEqual(results.filter(({ differences }) => differences === 10));
  });

  test("every strategy sends only one small message if the replicas are identical", () => {
    for (const strategy of STRATEGY_NAMES) {
      expect(resultOf(strategy, 0)).toMatchObject({ messages: 1, trips: 0.5, missingBytes: 0 });
      expect(resultOf(strategy, 0).overheadBytes).toBeLessThan(100);
    }
  });

  test("overhead is under 2.5 times the lower bound for 'riblt'", () => {
    const riblt = resultOf("riblt", 100);
    expect(riblt.discoveryBytes).toBeLessThan(2.5 * 100 * LOWER_BOUND_BYTES_PER_DIFFERENCE);
    expect(riblt.discoveryTrips).toBe(1);
    expect(resultOf("full_state", 100).overheadBytes).toBeGreaterThan(2000 * 39 * 2 - 100 * 39);
  });
});
