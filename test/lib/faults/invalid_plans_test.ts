/**
 * Tests that every entry point rejects an invalid fault plan instead of running without faults.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { type FaultPlan, FaultyTransport, MemoryNetwork } from "../../../crdt/mod.ts";
import { robotId } from "../../../lib/ids.ts";
import { deploymentScenario } from "../../simulation/deployment/deployment_scenario.ts";
import { simulateDeployment } from "../../simulation/deployment/simulate_deployment.ts";
import { simulate as simulateProgram } from "../../../workbench/programs/mod.ts";
import { DEFAULT_SCENARIO } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { testNode } from "../../../workbench/testing/mod.ts";
import { InvalidValueError, Mesh, MeshObserver } from "../../../mesh/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";

const LOSSY = { rules: [{ kind: "loss", rate: 0.3 }] } as const;
const MISSPELLED = { rules: [{ kind: "los", rate: 0.3 }] } as never;

function faultyTransport(plan: FaultPlan): FaultyTransport {
  return new FaultyTransport({ inner: new MemoryNetwork().transport("a"), plan, seed: "1" });
}

type EntryPoints = Record<string, (plan: FaultPlan) => unknown>;

const TRANSPORTS: EntryPoints = {
  FaultyTransport: faultyTransport,
  "FaultyTransport.setPlan": (plan) => faultyTransport(LOSSY).setPlan(plan),
};

const ENTRY_POINTS: EntryPoints = {
  ...TRANSPORTS,
  "Mesh.open": (plan) => Mesh.open({ faults: plan as never }),
  "MeshObserver.open": (plan) => MeshObserver.open({ peers: [], faults: plan as never }),
  simulate: (plan) => simulate({ ...DEFAULT_SCENARIO, plan }),
  injectFaults: (plan) =>
    simulateProgram({ out: false }, (sim) => sim.injectFaults({ durationMs: 300, plan })).catch(
      (error: Error) => Promise.reject(error.cause),
    ),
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

const CRASH = { kind: "crash", everyMs: 1000, downMs: 100 } as const;

describe.each(Object.entries(TRANSPORTS))("%s", (_, use) => {
  test.each<[FaultPlan["rules"][number], string]>([
    [CRASH, "process rules work with hearsay run"],
    [{ kind: "clock-skew", skewMs: 5 }, "process rules work with hearsay run"],
    [{ kind: "claim-delay", delayMs: 5 }, "store rules work with hearsay run"],
    [{ kind: "halves" }, "at least 2 robots"],
    [{ kind: "loss", rate: 1, carrying: "update" }, "needs labeled messages"],
  ])("rejects a rule that it cannot apply: %j", async (rule, problem) => {
    const result = (async () => await use({ rules: [...LOSSY.rules, rule] }))();
    await expect(result).rejects.toThrow(`.rules[1] (${rule.kind}): `);
    await expect(result).rejects.toThrow(problem);
    await expect(result).rejects.toBeInstanceOf(InvalidValueError);
  });

  test("accepts a random partition that lists its robots", async () => {
    const result = (async () => await use({ rules: [{ kind: "halves", robots: ["a", "b"] }] }))();
    await expect(result).resolves.not.toThrow();
  });
});

test("FaultyTransport rejects a bridge among two robots", () => {
  const transport = faultyTransport(LOSSY);
  transport.setRobots(["a", "b"]);
  expect(() => transport.setPlan({ rules: [{ kind: "bridge" }] })).toThrow("at least 3 robots");
});

test("FaultyTransport with allowUnappliedRules keeps the indexes of all rules", async () => {
  const inner = new MemoryNetwork().transport("a");
  const plan: FaultPlan = { rules: [CRASH, { kind: "halves" }] };
  const transport = new FaultyTransport({ inner, plan, seed: "1", allowUnappliedRules: true });
  transport.setRobots(["a", "b"]);
  await transport.send(robotId("b"), new Uint8Array(1));
  expect(transport.injector.fired).toEqual([0, 1]);
});

test("FaultyTransport rejects an unknown option", () => {
  const options = { inner: new MemoryNetwork().transport("a"), seed: "1", faults: LOSSY };
  expect(() => new FaultyTransport(options)).toThrow(InvalidValueError);
  expect(() => new FaultyTransport(options)).toThrow(/one of inner, plan, .* got "faults"/);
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
