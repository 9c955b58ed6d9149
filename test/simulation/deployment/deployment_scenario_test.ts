/** Tests the validity and variety of generated deployments. */
import { expect, test } from "vitest";

import { deploymentReplayFormat } from "./deployment_replay.ts";
import { deploymentScenario } from "./deployment_scenario.ts";
import { connectSurvivors } from "./seed_graph.ts";
import { type Deployment, PROCEDURE_NAMES, SIMPLE_STEP_KINDS, survivorsOf } from "./deployment.ts";

const SCENARIOS = Array.from({ length: 500 }, (_, seed) => deploymentScenario(String(seed)));
const DEPLOYMENTS = SCENARIOS.map(({ deployment }) => deployment);

test("generates scenarios that survive a round trip through a replay file", () => {
  const schema = deploymentReplayFormat("mesh").schema.shape.scenario;
  for (const scenario of SCENARIOS)
    expect(schema.parse(JSON.parse(JSON.stringify(scenario)))).toEqual(scenario);
});

test("generates mostly small clusters and a few large ones, always with a survivor", () => {
  const sizes = DEPLOYMENTS.map((deployment) => survivorsOf(deployment).length);
  expect(Math.min(...sizes)).toBe(1);
  expect(sizes.filter((size) => size <= 6).length).toBeGreaterThan(400);
  expect(sizes.filter((size) => size >= 20).length).toBeGreaterThan(10);
});

test("generates every kind of step and configuration", () => {
  const kinds = DEPLOYMENTS.flatMap(({ steps }) => steps.map(({ kind }) => kind));
  expect(new Set(kinds)).toEqual(
    new Set([...SIMPLE_STEP_KINDS, "set-clock", "set-mtu", "break-link", "repair-link", "restore"]),
  );
  const configurations = DEPLOYMENTS.flatMap(({ nodes, isEncrypted }) =>
    nodes.map(({ hasDir, usesDns }) => [isEncrypted, hasDir, usesDns].join()),
  );
  expect(new Set(configurations).size).toBe(8);
});

test.each(PROCEDURE_NAMES)("plans the procedure %s in more than one seed in twenty", (name) => {
  const plans = DEPLOYMENTS.filter(({ procedures }) => procedures?.includes(name));
  expect(plans.length).toBeGreaterThan(DEPLOYMENTS.length / 20);
});

test("adds a seed only where a retired node was the sole link between survivors", () => {
  const deployment: Deployment = {
    isEncrypted: false,
    nodes: [[], [0], [0], [1]].map((seeds) => ({ seeds, hasDir: true, usesDns: false })),
    steps: [0, 1, 2, 3].map((node) => ({ kind: "start", node, atMs: 0 })),
  };
  expect(connectSurvivors(deployment)).toEqual(deployment);
  const steps = [...deployment.steps, { kind: "retire", node: 0, atMs: 1 } as const];
  const { nodes } = connectSurvivors({ ...deployment, steps });
  expect(nodes.map(({ seeds }) => seeds)).toEqual([[], [0], [0, 1], [1]]);
});
