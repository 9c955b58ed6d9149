/**
 * Runs the real mesh against the oracle in random deployments.
 */
import { expect, test } from "vitest";

import { deploymentScenario } from "../deployment/deployment_scenario.ts";
import { simulateCache } from "./cache_workload.ts";
import { simulate } from "./mesh_system.ts";
import { PROCEDURE_NAMES } from "../deployment/deployment.ts";
import { LONG, runs, seeds } from "../../support/runs.ts";

const NODES_MAX = runs(4, 8);

test.each(seeds(6, 200))("keeps every guarantee with seed %s", async (seed) => {
  const nodes = 1 + (Number(seed) % NODES_MAX);
  const { violations } = await simulate(deploymentScenario(seed, { nodes }));
  expect(violations).toEqual([]);
});

test.each(seeds(1, 20))("survives bursts of expiring keys with seed %s", async (seed) => {
  const { violations } = await simulateCache(deploymentScenario(seed, { nodes: 3 }));
  expect(violations).toEqual([]);
});

test("does not mistake pushes to 29 peers for a busy loop", LONG, async () => {
  const { violations } = await simulate(deploymentScenario("1798440660000118"));
  expect(violations).toEqual([]);
});

test.each([
  ["joined() is prompt after one late ack", "153732968"],
  ["drain() ends after one late ack", "153733122"],
  ["nodes may join from disk during a procedure's partition", "153733068"],
  ["a process may join the roster and stop between two polls", "279764631527"],
])("%s", LONG, async (_, seed) => {
  const { violations } = await simulate(deploymentScenario(seed));
  expect(violations).toEqual([]);
});

test.each(seeds(1, 20))("keeps its data through every procedure with seed %s", async (seed) => {
  const scenario = deploymentScenario(seed, { nodes: 2, faultsMs: 2000 });
  const { violations, counters } = await simulate({
    ...scenario,
    deployment: { ...scenario.deployment, isEncrypted: true, procedures: PROCEDURE_NAMES },
  });
  expect(violations).toEqual([]);
  for (const name of PROCEDURE_NAMES) expect(counters?.[`seeds with procedure: ${name}`]).toBe(1);
});

test("checks flushed transactions and produces the same outcome for the same seed", async () => {
  const scenario = deploymentScenario("1", { nodes: 3, faultsMs: 10_000 });
  const outcome = await simulate(scenario);
  expect(outcome.counters?.["flushed"]).toBeGreaterThan(0);
  expect(await simulate(scenario)).toEqual(outcome);
});
