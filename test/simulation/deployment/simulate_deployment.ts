/**
 * Runs a workload on simulated hosts: executes the deployment's steps under the fault plan, heals
 * the cluster, lets the workload check the result, follows the plan's procedures and shuts down.
 *
 * @module
 */
import type { Cancel } from "../../../lib/environment.ts";
import { robotName } from "../../../lib/ids.ts";
import { seededRandom } from "../../../lib/random.ts";
import { parsePlan } from "../../../lib/faults/parse_plan.ts";
import type { FaultInjector } from "../../../lib/faults/fault_injector.ts";
import { isClockRule } from "../../../lib/faults/plan.ts";
import { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { Violation, SimulationOutcome } from "../../../lib/simulation/outcome.ts";
import {
  type Deployment,
  type DeploymentStep,
  needsEncryption,
  nodesWithStep,
  survivorsOf,
} from "./deployment.ts";
import { describeException, NO_EXCEPTION } from "../../../lib/simulation/exceptions.ts";
import {
  liftGuards,
  runDeterministicallyAsync,
} from "../../../workbench/clock/forbid_nondeterminism.ts";
import type { SimulateOptions } from "../../../lab/simulator/simulate.ts";
import { ScenarioFaults } from "../../../lib/simulation/scenario_faults.ts";
import { unblockColdStart } from "./cold_start.ts";
import { DeployedNode, type NodeConfig } from "./deployed_node.ts";
import { type DeploymentScenario, LARGE_CLUSTER_NODES } from "./deployment_scenario.ts";
import { breakLink } from "./links.ts";
import { nodeConfig } from "./node_config.ts";
import { Operator } from "./operator.ts";
import { PlannedFaults } from "../../../workbench/cluster/planned_faults.ts";
import { HAS_OWN_FAULTS, PROCEDURES } from "./procedures.ts";
import { RunTrace } from "./run_trace.ts";
import { connectSurvivors } from "./seed_graph.ts";
import {
  type LifecycleEvent,
  OPERATIONS_COUNTER,
  type RunningNode,
  type DeploymentWorkload,
  type DeploymentWorkloadFactory,
  type WorkloadContext,
} from "./workload.ts";

/** Time allowed for opening or closing once faults have ended, far beyond any protocol timeout. */
const TRANSITION_MS_MAX = 120_000;

/** Time allowed for the final check, which may wait for several reap timeouts. */
const CHECK_MS_MAX = 3_600_000;

/**
 * Returns a simulator for a workload. It stops at the first violation, and rejects with
 * `InvalidValueError` if the scenario has an invalid fault plan. Run one scenario at a time per
 * thread.
 */
export function simulateDeployment<App>(
  createWorkload: DeploymentWorkloadFactory<App>,
): (scenario: DeploymentScenario, options?: SimulateOptions) => Promise<SimulationOutcome> {
  return (scenario, options = {}) =>
    runDeterministicallyAsync(
      () => new DeploymentRun(scenario, createWorkload, options).run(),
      "the node's platform",
    );
}

class DeploymentRun<App> {
  readonly #scenario: DeploymentScenario;
  readonly #deployment: Deployment;
  readonly #cluster: SimulatedCluster;
  readonly #injector: FaultInjector;
  readonly #planned: PlannedFaults;
  readonly #trace: RunTrace;
  /** The nodes of the plan by index, followed by those that procedures have added. */
  readonly #nodes: DeployedNode<App>[] = [];
  readonly #context: WorkloadContext<App>;
  readonly #workload: DeploymentWorkload<App>;
  readonly #counters: Record<string, number> = { [OPERATIONS_COUNTER]: 0 };
  readonly #violations: Violation[] = [];
  readonly #failed = Promise.withResolvers<void>();
  /** The function that repairs each link that a step has broken. */
  readonly #brokenLinks = new Map<string, Cancel>();
  /** Largest number of nodes that were open at the same time. */
  #peakSize = 0;

  constructor(
    scenario: DeploymentScenario,
    createWorkload: DeploymentWorkloadFactory<App>,
    { recorder }: SimulateOptions,
  ) {
    const { deployment, seed, plan, faultsMs, latencyMs, latencyJitterMs } = scenario;
    parsePlan(plan, "scenario.plan");
    const timeLimitMs = faultsMs + CHECK_MS_MAX + 2 * TRANSITION_MS_MAX;
    const ids = deployment.nodes.map((_, index) => robotName(index));
    this.#scenario = scenario;
    this.#deployment = connectSurvivors(deployment);
    this.#cluster = new SimulatedCluster({ seed, latencyMs, latencyJitterMs, timeLimitMs });
    const faults = new ScenarioFaults(scenario, { ids });
    this.#injector = faults.injector;
    this.#trace = new RunTrace(this.#cluster.nowMs, recorder);
    for (const index of ids.keys())
      this.#addNode(index, nodeConfig(this.#cluster, this.#deployment, index));
    this.#planned = new PlannedFaults(this.#cluster, faults, [...this.#nodes]);
    this.#context = {
      seed,
      deployment: this.#deployment,
      hasClockFaults:
        plan.rules.some(isClockRule) || nodesWithStep(deployment, "set-clock").length > 0,
      cluster: this.#cluster,
      random: seededRandom(`${seed}:workload`),
      running: () => this.#running(),
      fail: (checker, message, node) => this.#fail(checker, message, node),
      count: (name, amount) => this.#count(name, amount),
      note: (robot, text) => this.#trace.add({ kind: "noted", robot, text }),
    };
    this.#workload = createWorkload(this.#context);
  }

  async run(): Promise<SimulationOutcome> {
    process.on("uncaughtExceptionMonitor", liftGuards);
    try {
      await this.#cluster.run(() => Promise.race([this.#failed.promise, this.#runPhases()]));
    } catch (error) {
      this.#fail(NO_EXCEPTION, describeException(error));
    } finally {
      process.off("uncaughtExceptionMonitor", liftGuards);
    }
    const isLarge = this.#peakSize >= LARGE_CLUSTER_NODES;
    this.#count(`seeds with ${LARGE_CLUSTER_NODES} or more nodes`, isLarge ? 1 : 0);
    return {
      traceHash: this.#trace.hash,
      events: this.#cluster.events,
      virtualMs: this.#cluster.nowMs(),
      generations: this.#nodes.reduce((sum, { generation }) => sum + generation, 0),
      fired: this.#injector.fired,
      counters: this.#counters,
      violations: this.#violations,
    };
  }

  async #runPhases(): Promise<void> {
    await this.#injectFaults();
    this.#heal();
    const survivors = survivorsOf(this.#deployment).map((index) => this.#nodes[index]!);
    if (!(await this.#move(survivors, "down", "open", (node) => node.start()))) return;
    const hooks = this.#workload.procedureHooks;
    const reconfigured = hooks ? await unblockColdStart(survivors, hooks, this.#context) : [];
    if (!(await this.#move(reconfigured, "open", "down", (node) => node.stop()))) return;
    if (!(await this.#move(reconfigured, "down", "open", (node) => node.start()))) return;
    this.#updatePeakSize();
    await this.#workload.check(this.#running());
    if (this.#violations.length > 0) return;
    const members = await this.#followProcedures(survivors);
    await this.#move(members, "open", "down", (node) => node.stop());
  }

  /** Returns the members that the mesh has after the plan's procedures. */
  async #followProcedures(
    members: readonly DeployedNode<App>[],
  ): Promise<readonly DeployedNode<App>[]> {
    const { procedures = [], isEncrypted, disturbsProcedures = false } = this.#deployment;
    const hooks = this.#workload.procedureHooks;
    if (hooks === undefined) return members;
    const operator = new Operator({
      context: this.#context,
      hooks,
      members,
      createNode: (index, config) => this.#addNode(index, config),
    });
    for (const name of procedures.filter((each) => isEncrypted || !needsEncryption(each))) {
      const random = seededRandom(`${this.#scenario.seed}:${name}`);
      const faults = HAS_OWN_FAULTS.has(name) ? "own" : disturbsProcedures ? "random" : "none";
      await operator.follow({ name, random, faults }, () => PROCEDURES[name](operator));
    }
    return operator.members;
  }

  #injectFaults(): Promise<void> {
    const { network, after } = this.#cluster;
    network.observe(this.#trace);
    network.inject(this.#injector);
    this.#planned.start();
    for (const step of this.#deployment.steps) after(step.atMs, () => this.#execute(step));
    return this.#cluster.sleep(this.#scenario.faultsMs);
  }

  #heal(): void {
    this.#trace.add({ kind: "healed" });
    this.#cluster.network.heal();
    this.#planned.heal();
    for (const node of this.#nodes) {
      node.storage.free();
      node.setLink(true);
      node.resume();
    }
  }

  /** Applies `request` to the nodes in state `from`, and returns whether all reach state `to`. */
  async #move(
    nodes: readonly DeployedNode<App>[],
    from: "open" | "down",
    to: "open" | "down",
    request: (node: DeployedNode<App>) => void,
  ): Promise<boolean> {
    await this.#cluster.until(() => {
      for (const node of nodes) if (node.state === from) request(node);
      return nodes.every(({ state }) => state === to);
    }, TRANSITION_MS_MAX);
    const stuck = nodes.find(({ state }) => state !== to);
    if (stuck === undefined) return true;
    const message = `the node is still ${stuck.state} after ${TRANSITION_MS_MAX} ms without faults`;
    this.#fail("liveness", message, stuck.index);
    return false;
  }

  #execute(step: DeploymentStep): void {
    const node = this.#nodes[step.node]!;
    if (node.state === "retired") return;
    this.#updatePeakSize();
    switch (step.kind) {
      case "start":
      case "stop":
      case "kill":
      case "retire":
      case "pause":
      case "suspend":
      case "resume":
        return node[step.kind]();
      case "power-cut":
        return node.powerCut();
      case "link-down":
      case "link-up":
        return node.setLink(step.kind === "link-up");
      case "set-clock":
        return node.setClock(step.skewMs);
      case "set-mtu":
        return this.#setMtu(step.node, step.bytes);
      case "break-link":
      case "repair-link":
        return this.#setLink(step.node, step.to, step.kind === "repair-link");
      case "fill-disk":
        return node.storage.fill();
      case "free-disk":
        return node.storage.free();
      case "flip-bit":
        return node.storage.flipBit();
      case "back-up":
        return node.storage.backUp();
      case "restore":
        node.kill();
        return node.storage.restore(this.#nodes[step.from]!.storage, step.from);
      case "operate":
        return this.#operate(node.running, step.atMs);
      default:
        return step satisfies never;
    }
  }

  #setMtu(robot: number, bytes: number): void {
    this.#cluster.host(robotName(robot)).networkInterface.datagramBytesMax = bytes;
    this.#trace.add({ kind: "noted", robot, text: `can send datagrams of up to ${bytes} bytes` });
  }

  #setLink(robot: number, to: number, isUp: boolean): void {
    const key = `${robot} to ${to}`;
    this.#brokenLinks.get(key)?.();
    if (!isUp)
      this.#brokenLinks.set(key, breakLink(this.#cluster, robotName(robot), robotName(to), false));
    const text = `${isUp ? "can" : "cannot"} send datagrams to ${robotName(to)}`;
    this.#trace.add({ kind: "noted", robot, text });
  }

  #operate(node: RunningNode<App> | undefined, atMs: number): void {
    if (node?.process.isRunning !== true) return;
    this.#count(OPERATIONS_COUNTER);
    void this.#workload.operate(node, seededRandom(`${this.#scenario.seed}:${node.index}:${atMs}`));
  }

  #addNode(index: number, config: NodeConfig): DeployedNode<App> {
    const added = new DeployedNode<App>({
      index,
      host: this.#cluster.host(robotName(index)),
      config,
      application: {
        open: (node) => {
          this.#trace.add({
            kind: "generation-started",
            robot: index,
            generation: node.generation,
          });
          return this.#workload.open(node);
        },
        close: (node) => {
          this.#trace.add({ kind: "noted", robot: index, text: "begins to shut down" });
          return this.#workload.close(node);
        },
      },
      emit: (change) => this.#onEvent({ ...change, node: index }),
      fail: (checker, message) => this.#fail(checker, message, index),
    });
    this.#nodes.push(added);
    return added;
  }

  #onEvent(event: LifecycleEvent): void {
    this.#trace.onEvent(event);
    this.#count(`lifecycle: ${event.kind === "exited" ? event.cause : event.kind}`);
    this.#workload.onEvent?.(event);
  }

  #running(): RunningNode<App>[] {
    return this.#nodes.flatMap(({ running }) => running ?? []);
  }

  #updatePeakSize(): void {
    this.#peakSize = Math.max(this.#peakSize, this.#running().length);
  }

  #count(name: string, amount = 1): void {
    this.#counters[name] = (this.#counters[name] ?? 0) + amount;
  }

  #fail(checker: string, what: string, robot = -1): void {
    // One lost record can break many keys, so keep only the first violation of each checker.
    if (this.#violations.some((known) => known.checker === checker)) return;
    this.#violations.push({ checker, atMs: this.#cluster.nowMs(), robot, what });
    this.#trace.add({ kind: "violated", checker, robot, what });
    this.#failed.resolve();
  }
}
