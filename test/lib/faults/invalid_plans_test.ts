/**
 * Tests that every entry point rejects an invalid fault plan instead of running without faults.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { type FaultPlan, FaultyTransport, MemoryNetwork } from "../../../crdt/mod.ts";
import counter from "../../../docs/examples/counter.ts";
import { deploymentScenario } from "../../../lab/simulator/deployment/deployment_scenario.ts";
import { simulateDeployment } from "../../../lab/simulator/deployment/simulate_deployment.ts";
import { DEFAULT_SCENARIO, simulateSystem } from "../../../lab/simulator/mod.ts";
import { simulate } from "../../../lab/simulator/world/simulate.ts";
import { testNode } from "../../../lab/testing/mod.ts";
import { InvalidValueError, Mesh, MeshObserver } from "../../../mesh/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";

const LOSSY: FaultPlan = { rules: [{ kind: "loss", rate: 0.3 }] };
const MISSPELLED = { rules: [{ kind: "los", rate: 0.3 }] } as unknown as FaultPlan;

function faultyTransport(plan: FaultPlan): FaultyTransport {
  return new FaultyTransport({ inner: new MemoryNetwork().transport("a"), plan, seed: "1" });
}

const ENTRY_POINTS: Record<string, (plan: FaultPlan) => unknown> = {
  FaultyTransport: faultyTransport,
  "FaultyTransport.setPlan": (plan) => faultyTransport(LOSSY).setPlan(plan),
  "Mesh.open": async (faults) => (await Mesh.open({ faults })).close(),
  "MeshObserver.open": async (faults) => (await MeshObserver.open({ peers: [], faults })).close(),
  simulate: (plan) => simulate({ ...DEFAULT_SCENARIO, plan }),
  simulateSystem: (plan) => simulateSystem(counter)({ ...DEFAULT_SCENARIO, faultsMs: 300, plan }),
  simulateDeployment: (plan) =>
    simulateDeployment(() => expect.unreachable())({ ...deploymentScenario("1"), plan }),
  testNode: (faults) => testNode(() => {}, { workload: "echo", faults }),
};

describe.each(Object.entries(ENTRY_POINTS))("%s", (_, use) => {
  test.each<[string, unknown]>([
    ['rules[0].kind must be a rule kind such as loss, got "los"', MISSPELLED],
    ['rate, got "rat"', { rules: [{ kind: "loss", rat: 0.3 }] }],
    ["rules[0].rate must be a number from 0 to 1, got 30", { rules: [{ kind: "loss", rate: 30 }] }],
    ["from 0 to 1, got -0.3", { rules: [{ kind: "loss", rate: -0.3 }] }],
    ['must have only the fields seed, rules, got "rule"', { rules: [], rule: [] }],
    ["must be an object with rules, got null", null],
  ])("rejects an invalid plan: %s", async (problem, plan) => {
    const result = (async () => await use(plan as FaultPlan))();
    await expect(result).rejects.toThrow(problem);
    await expect(result).rejects.toBeInstanceOf(InvalidValueError);
  });
});

test("FaultyTransport keeps its plan if the new one is invalid", () => {
  const transport = faultyTransport(LOSSY);
  expect(() => transport.setPlan(MISSPELLED)).toThrow(InvalidValueError);
  expect(transport.injector.plan).toEqual(LOSSY);
});

test("Mesh.open rejects an invalid plan before it acquires its directory or port", async () => {
  const dir = tempDirectory();
  await using running = await Mesh.open({ dir, faults: LOSSY });
  // Both are in use, so an attempt to acquire either would fail with a different error.
  const opening = Mesh.open({ dir, bind: running.status().address, faults: MISSPELLED });
  await expect(opening).rejects.toThrow(/^faults\.rules\[0\]\.kind must be/);
});
