/** Tests that the chat keeps its invariants in random deployments. */
import { expect, test } from "vitest";

import { simulate } from "../../../apps/chat/chat_system.ts";
import { deploymentScenario } from "../../../lab/simulator/deployment/deployment_scenario.ts";
import { runs } from "../../support/runs.ts";

const SEEDS = runs(2, 500);

test("keeps its invariants under random faults", async () => {
  let [acknowledged, required] = [0, 0];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations, counters } = await simulate(
      deploymentScenario(String(seed), { nodes: 2 + (seed % 3) }),
    );
    expect(violations, `seed ${seed}`).toEqual([]);
    acknowledged += counters?.["acknowledged writes"] ?? 0;
    required += counters?.["writes required to survive"] ?? 0;
  }
  expect(required).toBeGreaterThan(acknowledged / 2);
});

test("produces the same trace when a seed is run twice", async () => {
  const scenario = deploymentScenario("1", { nodes: 3 });
  expect((await simulate(scenario)).traceHash).toBe((await simulate(scenario)).traceHash);
});
