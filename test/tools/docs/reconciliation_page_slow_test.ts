/** Tests the generator of docs/results/reconciliation.md with a small measurement plan. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { LOWER_BOUND_BYTES_PER_DIFFERENCE } from "../../../tools/reconciliation/reconciliation.ts";
import {
  type StrategyCost,
  FULL_PLAN,
  QUICK_PLAN,
  measureStrategies,
} from "../../../tools/reconciliation/reconciliation_table.ts";
import {
  reconciliationChart,
  reconciliationTables,
  withReconciliationTables,
} from "../../../tools/docs/reconciliation_page.ts";
import { STRATEGY_NAMES, type StrategyName } from "../../../crdt/reconcile/strategy.ts";

const ROOT = join(import.meta.dirname, "../../..");
const PAGE = readFileSync(join(ROOT, "docs/results/reconciliation.md"), "utf8");

let results: StrategyCost[];
beforeAll(() => {
  results = [...measureStrategies(QUICK_PLAN)];
});

function resultOf(strategy: StrategyName, differences: number): StrategyCost {
  return results.find((each) => each.strategy === strategy && each.differences === differences)!;
}

describe("measureStrategies", () => {
  test("produces deterministic results for every strategy and difference size", () => {
    expect(results).toHaveLength(4 * STRATEGY_NAMES.length);
    const again = [...measureStrategies({ ...QUICK_PLAN, differences: () => [10] })];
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

describe("reconciliation page", () => {
  test("replaces the tables and preserves the surrounding text", () => {
    const changed = withReconciliationTables(PAGE, results);
    expect(changed).toContain(reconciliationTables(results));
    expect(changed.split("<!-- begin")[0]).toBe(PAGE.split("<!-- begin")[0]);
    expect(changed.split("<!-- end")[1]).toBe(PAGE.split("<!-- end")[1]);
  });

  test("has a table row for every case that the full benchmark measures", () => {
    for (const entries of FULL_PLAN.sizes) {
      const part = PAGE.split(`### ${entries.toLocaleString("en")} entries`)[1]!.split("###")[0]!;
      for (const differences of FULL_PLAN.differences(entries)) {
        expect(part).toContain(`\n| ${differences.toLocaleString("en")} |`);
      }
    }
  });

  test("plots every strategy and the lower bound", () => {
    const chart = reconciliationChart(results);
    expect(chart).toContain("two replicas of 2,000 entries");
    for (let color = 1; color <= STRATEGY_NAMES.length; color++) {
      expect(chart).toMatch(new RegExp(`class="(line|dashed)-${color}"[^>]*><path`));
    }
    expect(chart).toMatch(/class="rings-0"[^>]*><circle/);
  });
});
