/** Tests that the chat keeps its invariants in random deployments. */
import { expect, test } from "vitest";

import { simulate } from "./chat_system.ts";
import { deploymentScenario } from "../deployment/deployment_scenario.ts";
import { seeds } from "../../support/runs.ts";

test("keeps its invariants under random faults", async () => {
  let acknowledged = 0;
  let required = 0;
  for (const seed of seeds(2, 500)) {
    const { violations, counters } = await simulate(
      deploymentScenario(seed, { nodes: 2 + (Number(seed) % 3) }),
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
