/**
 * Accumulates the nodes and steps of a random deployment.
 *
 * @module
 */
import {
  type Deployment,
  type DeploymentAction,
  type DeploymentStep,
  needsEncryption,
  type NodePlan,
  PROCEDURE_NAMES,
  type ProcedureName,
} from "./deployment.ts";
import type { SwarmRandom } from "../../../lib/simulation/swarm_random.ts";

/** Ways to choose the seeds of `node`. `members` is in order of creation and includes the node. */
const SEED_POLICIES: readonly ((
  node: number,
  members: readonly number[],
  random: SwarmRandom,
) => readonly number[])[] = [
  // A shared list of well-known nodes.
  (_, members) => members.slice(0, 5),
  // A star.
  (node, members) => members.slice(0, 1).filter((member) => member !== node),
  // A chain.
  (node, members) => members.filter((member) => member < node).slice(-1),
  // A random graph.
  (_, members, random) => random.sample(Math.min(members.length, random.integer(1, 2)), members),
];

export class DeploymentBuilder {
  readonly random: SwarmRandom;
  readonly #nodes: NodePlan[] = [];
  readonly #steps: DeploymentStep[] = [];
  readonly #dirRate: number;
  readonly #dnsRate: number;
  readonly #seedPolicy: (typeof SEED_POLICIES)[number];
  #members: readonly number[] = [];

  constructor(random: SwarmRandom) {
    this.random = random;
    this.#dirRate = random.pick([1, 1, 1, 0.7, 0.5, 0]);
    this.#dnsRate = random.pick([0, 0.5, 1]);
    this.#seedPolicy = random.pick(SEED_POLICIES);
  }

  /** Nodes that have been added and not retired. */
  get members(): readonly number[] {
    return this.#members;
  }

  hasDir(node: number): boolean {
    return this.#nodes[node]!.hasDir;
  }

  /** Picks a member that has a directory, if there is one. */
  pickPersistent(): number | undefined {
    const candidates = this.#members.filter((node) => this.hasDir(node));
    return candidates.length === 0 ? undefined : this.random.pick(candidates);
  }

  /** Configures `count` new nodes without starting them, and returns their indexes. */
  addNodes(count: number, dirRate = this.#dirRate): number[] {
    const { random } = this;
    const added = Array.from({ length: count }, (_, i) => this.#nodes.length + i);
    this.#members = [...this.#members, ...added];
    for (const node of added) {
      this.#nodes.push({
        hasDir: random.chance(dirRate),
        seeds: this.#seedPolicy(node, this.#members, random),
        usesDns: random.chance(this.#dnsRate),
      });
    }
    return added;
  }

  /** Adds a step, unless it falls outside the fault phase. */
  add(atMs: number, node: number, action: DeploymentAction): void {
    if (action.kind === "retire") this.#members = this.#members.filter((other) => other !== node);
    if (atMs >= 0 && atMs < this.random.phaseMs) this.#steps.push({ atMs, node, ...action });
  }

  /** Returns the nodes that the steps so far leave running at `atMs`. */
  runningAt(atMs: number): number[] {
    const running = new Set<number>();
    for (const { kind, node } of this.#sortedSteps().filter((step) => step.atMs < atMs)) {
      if (kind === "start") running.add(node);
      else if (["stop", "kill", "power-cut", "retire"].includes(kind)) running.delete(node);
    }
    return [...running];
  }

  build(): Deployment {
    const { random } = this;
    const isEncrypted = random.chance(0.2);
    const quorums = [1, (random.robots >> 1) + 1, random.robots];
    return {
      isEncrypted,
      usesServiceName: random.chance(0.5),
      ...(random.chance(0.4) && { bootstrapExpect: random.pick(quorums) }),
      nodes: this.#nodes,
      steps: this.#sortedSteps(),
      procedures: this.#drawProcedures(isEncrypted),
      disturbsProcedures: random.chance(0.5),
    };
  }

  /** Draws each procedure at most once, in random order. Each occurs in about 8% of the seeds. */
  #drawProcedures(isEncrypted: boolean): ProcedureName[] {
    const { random } = this;
    const drawn: ProcedureName[] = [];
    for (const name of PROCEDURE_NAMES)
      if (needsEncryption(name) ? isEncrypted && random.chance(0.5) : random.chance(0.08))
        drawn.splice(random.integer(0, drawn.length), 0, name);
    return drawn;
  }

  #sortedSteps(): DeploymentStep[] {
    return this.#steps.sort((a, b) => a.atMs - b.atMs);
  }
}
