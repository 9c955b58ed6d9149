/**
 * Replay file format for failing deployments.
 *
 * @module
 */
import { z } from "zod";
import { planSchema } from "../../../lib/simulation/replay_file.ts";
import {
  scenarioReplayFormat,
  COMMON_FIELDS,
  timeMs,
} from "../../../lib/simulation/scenario_replay.ts";
import { type Deployment, PROCEDURE_NAMES, SIMPLE_STEP_KINDS } from "./deployment.ts";
import type { DeploymentScenario } from "./deployment_scenario.ts";

const nodeIndex = z.int().min(0);

const stepFields = { atMs: timeMs(0), node: nodeIndex };

const deploymentStep = z.discriminatedUnion(
  "kind",
  [
    z.strictObject({ ...stepFields, kind: z.enum(SIMPLE_STEP_KINDS) }),
    z.strictObject({ ...stepFields, kind: z.literal("set-clock"), skewMs: z.number() }),
    z.strictObject({ ...stepFields, kind: z.literal("set-mtu"), bytes: z.number() }),
    z.strictObject({ ...stepFields, kind: z.enum(["break-link", "repair-link"]), to: nodeIndex }),
    z.strictObject({ ...stepFields, kind: z.literal("restore"), from: nodeIndex }),
  ],
  "a kind of deployment step",
);

const nodePlan = z.strictObject({
  hasDir: z.boolean(),
  seeds: z.array(nodeIndex).readonly(),
  usesDns: z.boolean(),
});

const deployment = z
  .strictObject({
    isEncrypted: z.boolean(),
    usesServiceName: z.boolean().optional(),
    bootstrapExpect: z.int().min(1).optional(),
    nodes: z.array(nodePlan).readonly(),
    steps: z.array(deploymentStep).readonly(),
    procedures: z.array(z.enum(PROCEDURE_NAMES, "the name of a procedure")).readonly().optional(),
    disturbsProcedures: z.boolean().optional(),
  })
  .refine(refersToKnownNodes, "a plan that refers only to its own nodes");

function refersToKnownNodes({ nodes, steps }: Deployment): boolean {
  return [
    ...nodes.flatMap(({ seeds }) => seeds),
    ...steps.flatMap((step) => (step.kind === "restore" ? [step.node, step.from] : [step.node])),
    ...steps.flatMap((step) => ("to" in step ? [step.to] : [])),
  ].every((index) => index < nodes.length);
}

/**
 * Returns the format of one system's replay files. Unknown fields are dropped, because the files
 * that `hearsay sim` used to write also have the settings of the robots.
 */
export function deploymentReplayFormat(system: string) {
  return scenarioReplayFormat<DeploymentScenario>(
    z.object({
      system: z.literal(system, system),
      ...COMMON_FIELDS,
      plan: planSchema,
      faultsMs: timeMs(0),
      deployment,
    }),
  );
}
