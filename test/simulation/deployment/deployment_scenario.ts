/**
 * Derives a deployment and its network faults from a seed. Each seed uses only a few kinds of
 * incidents and faults (Groce et al. 2012, "Swarm Testing").
 *
 * @module
 */
import { COMMON_DEFAULTS, type Scenario } from "../../../lib/simulation/scenario.ts";
import { seedOf, type Series } from "../../../lib/simulation/seeds.ts";
import { KeyedRandom } from "../../../lib/random.ts";
import {
  familyOf,
  type FaultPlan,
  isMessageRule,
  isPartitionRule,
  type Rule,
  RULE_KINDS,
  type RuleFamily,
} from "../../../lib/faults/plan.ts";
import type { Deployment } from "./deployment.ts";
import { SwarmRandom } from "../../../lib/simulation/swarm_random.ts";
import { drawRule, withRandomWindow } from "../../../lib/simulation/swarm_rules.ts";
import { DeploymentBuilder } from "./deployment_builder.ts";
import { alternateHalves, clockJump, INCIDENTS } from "./incidents.ts";

/** The input of one run of the mesh or the chat on simulated hosts. */
export interface DeploymentScenario extends Scenario {
  readonly deployment: Deployment;
  /** Faults that come on top of the deployment's steps. */
  readonly plan: FaultPlan;
  /** Time at which faults and client operations end, in milliseconds. */
  readonly faultsMs: number;
}

export interface DeploymentOptions {
  /** Name of the system, for the replay file. @default "mesh" */
  readonly system?: string;
  /** Initial cluster size. @default 1 to 30, depending on the seed */
  readonly nodes?: number | undefined;
  /** Length of the fault phase. @default 10 to 90 s, depending on the seed */
  readonly faultsMs?: number | undefined;
  /** Fault plan. @default random network faults and latency */
  readonly plan?: FaultPlan | undefined;
}

/** Size from which a cluster counts as large. About 4% of seeds reach it. */
export const LARGE_CLUSTER_NODES = 20;

const NODES_MAX = 30;

/** Range of the length of the fault phase, in seconds. */
const PHASE_S_MIN = 10;
const PHASE_S_MAX = 90;

/** Time scale of message delays, comparable to retransmission and probe timeouts. */
const MESSAGE_PERIOD_MS = 300;

/** Time scale of changing partitions, long enough for members to be declared failed. */
const PARTITION_PERIOD_MS = 3000;

/** Returns the scenario for `seed`, including its deployment. */
export function deploymentScenario(
  seed: string,
  options: DeploymentOptions = {},
): DeploymentScenario {
  const { system = "mesh", plan } = options;
  const draws = new KeyedRandom(`${seed}:deployment`);
  draws.select(0);
  const random = new SwarmRandom(draws, 0, 0, 0);
  const nodes = options.nodes ?? drawClusterSize(random);
  const faultsMs = options.faultsMs ?? random.integer(PHASE_S_MIN, PHASE_S_MAX) * 1000;
  const deployment = drawDeployment(new SwarmRandom(draws, nodes, 0, faultsMs));
  const robots = deployment.nodes.length;
  const scenario = { system, ...COMMON_DEFAULTS, seed, faultsMs, deployment };
  if (plan !== undefined) return { ...scenario, plan };
  const rules = [
    ...drawRules("message", new SwarmRandom(draws, robots, MESSAGE_PERIOD_MS, faultsMs)),
    ...drawRules("partition", new SwarmRandom(draws, robots, PARTITION_PERIOD_MS, faultsMs)),
  ];
  return {
    ...scenario,
    latencyJitterMs: random.pick([0, 1, 9, 60]),
    plan: { rules },
  };
}

/** Returns the scenario for a seed number. Each system's module exports it for sweeps. */
export function scenarioOf(series: Series & DeploymentOptions, number: number): DeploymentScenario {
  return deploymentScenario(seedOf(series, number), series);
}

/** Returns whether the simulated network can apply `rule`. It cannot inspect datagrams. */
export function isDatagramRule(rule: Rule): boolean {
  return isPartitionRule(rule) || (isMessageRule(rule) && !("carrying" in rule));
}

/** Prefers small clusters, which run faster and have fewer replicas to mask a loss. */
function drawClusterSize(random: SwarmRandom): number {
  if (random.chance(0.04)) return random.integer(LARGE_CLUSTER_NODES, NODES_MAX);
  if (random.chance(0.06)) return random.integer(7, LARGE_CLUSTER_NODES - 1);
  return random.pick([1, 2, 2, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 6]);
}

function drawDeployment(random: SwarmRandom): Deployment {
  const plan = new DeploymentBuilder(random);
  const { robots, phaseMs } = random;
  // This plan needs a mix of nodes with and without a directory, and no other restarts.
  const isAlternating = random.chance(0.15);
  const founders = plan.addNodes(robots, isAlternating ? 0.7 : undefined);
  if (random.chance(0.2)) clockJump(plan, 0);
  const startupMs = Math.floor(phaseMs * random.pick([0, 0.01, 0.2]));
  for (const node of founders) plan.add(random.integer(0, startupMs), node, { kind: "start" });
  if (isAlternating) alternateHalves(plan);
  else addIncidents(plan, startupMs);
  for (let left = random.integer(10, 50); left > 0; left--) addOperationBurst(plan);
  return plan.build();
}

function addIncidents(plan: DeploymentBuilder, startupMs: number): void {
  const { random } = plan;

  const enabled = random.sample(random.integer(1, 5), INCIDENTS);
  const timesMs = Array.from({ length: random.integer(1, 8) }, () =>
    random.integer(startupMs, Math.floor(random.phaseMs * 0.9)),
  );
  for (const atMs of timesMs.sort((a, b) => a - b)) random.pick(enabled)(plan, atMs);
}

/** Adds operations that are close enough in time to be concurrent. */
function addOperationBurst(plan: DeploymentBuilder): void {
  const { random } = plan;
  const atMs = random.integer(0, random.phaseMs);
  const running = plan.runningAt(atMs);
  if (running.length === 0) return;
  const spreadMs = random.pick([2, 50, 1000]);
  for (let left = random.integer(1, 6); left > 0; left--)
    plan.add(atMs + random.integer(0, spreadMs), random.pick(running), { kind: "operate" });
}

function drawRules(family: RuleFamily, random: SwarmRandom): Rule[] {
  const kinds = RULE_KINDS.filter((kind) => familyOf(kind) === family);
  return random
    .sample(random.integer(0, 2), kinds)
    .map((kind) => withRandomWindow(drawRule(kind, random), random))
    .filter(isDatagramRule);
}
