/**
 * Applies the crash, pause and clock rules of a fault plan to the nodes of a deployment. They come
 * on top of the deployment's own steps, which may have taken a rule's target down already.
 *
 * @module
 */
import { isClockRule } from "../../../lib/faults/plan.ts";
import type { SimulatedCluster } from "../cluster/simulated_cluster.ts";
import type { RuleFault, WorldFaults } from "../world/world_faults.ts";
import type { DeployedNode } from "./deployed_node.ts";

/** Interval at which clock rules set the wall clocks, well below the skew that the mesh notices. */
const CLOCK_STEP_MS = 100;

export class PlannedFaults<App> {
  readonly #cluster: SimulatedCluster;
  readonly #faults: WorldFaults;
  readonly #nodes: readonly DeployedNode<App>[];

  constructor(cluster: SimulatedCluster, faults: WorldFaults, nodes: readonly DeployedNode<App>[]) {
    this.#cluster = cluster;
    this.#faults = faults;
    this.#nodes = nodes;
  }

  /** Schedules the faults. Call it at time 0. */
  start(): void {
    for (const fault of this.#faults.scheduled) this.#after(fault.atMs, () => this.#inject(fault));
    if (this.#faults.injector.plan.rules.some(isClockRule)) this.#stepClocks();
  }

  /** Cancels the remaining faults and removes the errors that the rules added to the clocks. */
  heal(): void {
    this.#faults.heal();
    for (const node of this.#nodes) node.setClockError(0);
  }

  #inject(fault: RuleFault): void {
    const node = this.#targetOf(fault);
    if (node === undefined) return;
    this.#faults.recordFiring(fault.rule);
    if (fault.kind !== "pause") return this.#crash(node, fault);
    node.pause();
    const { generation } = node;
    this.#after(fault.forMs, () => {
      if (node.generation === generation) node.resume();
    });
  }

  /** Returns the scheduled target or, if it is not running, the next node that the rule allows. */
  #targetOf({ kind, robot, rule: index }: RuleFault): DeployedNode<App> | undefined {
    const rule = this.#faults.injector.plan.rules[index]!;
    const names: readonly string[] | undefined = "robots" in rule ? rule.robots : undefined;
    // A power cut is scheduled once for every node.
    const others =
      kind === "power-cut" ? [] : [...this.#nodes.slice(robot + 1), ...this.#nodes.slice(0, robot)];
    return [this.#nodes[robot]!, ...others].find(
      (node) =>
        (names?.includes(node.host.name) ?? true) &&
        (kind === "pause" ? node.isRunning : node.hasProcess),
    );
  }

  #crash(node: DeployedNode<App>, fault: RuleFault): void {
    const { kind, forMs, robot } = fault;
    if (kind === "power-cut") node.powerCut();
    else node.kill();
    if (kind === "crash-amnesia") node.storage.erase();
    const { generation } = node;
    this.#after(forMs, () => {
      // A step of the deployment may have restarted the node in the meantime.
      if (node.generation !== generation) return;
      node.start();
      if (kind !== "crash-loop") return;
      const next = this.#faults.lifecycle.crashAfterStart(robot, this.#cluster.nowMs());
      if (next === undefined) return;
      this.#after(next.afterMs, () => {
        if (node.hasProcess) this.#crash(node, { ...fault, forMs: next.downMs });
      });
    });
  }

  #stepClocks(): void {
    const nowMs = this.#cluster.nowMs();
    for (const node of this.#nodes.filter(({ state }) => state !== "retired"))
      node.setClockError(Math.round(this.#faults.clockMs(node.index, nowMs * 1000) - nowMs));
    this.#after(CLOCK_STEP_MS, () => this.#stepClocks());
  }

  #after(delayMs: number, action: () => void): void {
    this.#cluster.after(delayMs, () => {
      if (!this.#faults.healed) action();
    });
  }
}
