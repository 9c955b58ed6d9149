/**
 * Applies the process, connection and clock rules of a fault plan to simulated hosts. They come on top of
 * the steps of a deployment or test, which may have taken a rule's target down already. Such a
 * fault is skipped, as it is in real runs and in `hearsay test`.
 *
 * @module
 */
import { isClockRule } from "../../lib/faults/plan.ts";
import type { SimulatedCluster } from "../cluster/simulated_cluster.ts";
import type { RuleFault, ScenarioFaults } from "../../lib/simulation/scenario_faults.ts";

/** The supervisor of a host's process. */
export interface FaultTarget {
  /** Clock rules skip a host whose state is `"retired"`. */
  readonly state?: string;
  /** Number of starts so far. */
  readonly generation: number;
  /** Whether the host has a process that can be killed. It may be paused. */
  readonly hasProcess: boolean;
  /** Whether the host has a process that is not paused. */
  readonly isRunning: boolean;
  readonly storage: { erase(): void };
  start(): void;
  /** @param kind The kind of the rule. */
  kill(kind: string): void;
  powerCut(): void;
  pause(): void;
  resume(): void;
  /** Resets the open TCP connections, and returns whether there were any. */
  resetConnections?(): boolean;
  /** Replaces the primary of a Redis host, and returns whether it was serving. */
  failOver?(): boolean;
  /** Sets an offset of the wall clock that is added to any other skew. */
  setClockError(errorMs: number): void;
}

/** Interval at which clock rules set the wall clocks, well below the skew that the mesh notices. */
const CLOCK_STEP_MS = 100;

export class PlannedFaults {
  readonly #cluster: SimulatedCluster;
  readonly #faults: ScenarioFaults;
  readonly #nodes: readonly FaultTarget[];
  /** The time from which the rules count. */
  readonly #startMs: number;

  constructor(cluster: SimulatedCluster, faults: ScenarioFaults, nodes: readonly FaultTarget[]) {
    this.#cluster = cluster;
    this.#faults = faults;
    this.#nodes = nodes;
    this.#startMs = cluster.nowMs();
  }

  /** Time since the plan began. */
  get elapsedMs(): number {
    return this.#cluster.nowMs() - this.#startMs;
  }

  /** Schedules the faults. Call it right after the constructor. */
  start(): void {
    for (const fault of this.#faults.scheduled())
      this.#after(fault.atMs, () => this.#inject(fault));
    if (this.#faults.injector.plan.rules.some(isClockRule)) this.#stepClocks();
  }

  /** Cancels the remaining faults and removes the errors that the rules added to the clocks. */
  heal(): void {
    this.#faults.heal();
    for (const node of this.#nodes) node.setClockError(0);
  }

  /** Sets the wall clocks as the rules ask for at `elapsedMs` after the plan began. */
  setClocks(elapsedMs: number): void {
    for (const [index, node] of this.#nodes.entries())
      if (node.state !== "retired")
        node.setClockError(Math.round(this.#faults.clockMs(index, elapsedMs * 1000) - elapsedMs));
  }

  #inject(fault: RuleFault): void {
    const node = this.#nodes[fault.robot]!;
    if (fault.kind === "reset" || fault.kind === "failover") {
      const hasFired = fault.kind === "reset" ? node.resetConnections!() : node.failOver!();
      if (hasFired) this.#faults.recordFiring(fault.rule);
      return;
    }
    if (fault.kind === "pause" ? !node.isRunning : !node.hasProcess) return;
    this.#faults.recordFiring(fault.rule);
    if (fault.kind !== "pause") return this.#crash(node, fault);
    node.pause();
    const { generation } = node;
    this.#after(fault.forMs, () => {
      if (node.generation === generation) node.resume();
    });
  }

  #crash(node: FaultTarget, fault: RuleFault): void {
    const { kind, forMs, robot } = fault;
    if (kind === "power-cut") node.powerCut();
    else node.kill(kind);
    if (kind === "crash-amnesia") node.storage.erase();
    const { generation } = node;
    this.#after(forMs, () => {
      // A step of the deployment may have restarted the node in the meantime.
      if (node.generation !== generation) return;
      node.start();
      if (kind !== "crash-loop") return;
      const next = this.#faults.lifecycle.crashAfterStart(robot, this.elapsedMs);
      if (next === undefined) return;
      // The crash has been counted in advance, but the faults may end before it is due.
      this.#faults.recordFiring(next.rule, -1);
      this.#after(next.afterMs, () => {
        if (!node.hasProcess) return;
        this.#faults.recordFiring(next.rule);
        this.#crash(node, { ...fault, forMs: next.downMs });
      });
    });
  }

  #stepClocks(): void {
    this.setClocks(this.elapsedMs);
    this.#after(CLOCK_STEP_MS, () => this.#stepClocks());
  }

  #after(delayMs: number, action: () => void): void {
    this.#cluster.after(delayMs, () => {
      if (!this.#faults.healed) action();
    });
  }
}
