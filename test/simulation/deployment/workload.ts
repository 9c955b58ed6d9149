/**
 * The contract between the deployment runner and the application under test. The runner decides
 * when nodes start, stop and fail. A workload opens the application, uses it and checks the results.
 *
 * @module
 */
import type { Random } from "../../../lib/random.ts";
import type { Platform } from "../../../lib/platform/platform.ts";
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { Mesh } from "../../../mesh/mod.ts";
import type { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { SimulatedProcess } from "../../../workbench/cluster/simulated_process.ts";
import type { Deployment } from "./deployment.ts";

/** Name of the counter that the runner increments for each call of `operate`. */
export const OPERATIONS_COUNTER = "client operations";

/** The configuration of a node, in the form that `Mesh.open` accepts. */
export interface NodeOptions {
  readonly id: string;
  readonly bind: string;
  readonly peers: readonly string[];
  readonly keys: readonly Uint8Array[];
  readonly insecure: boolean;
  readonly cluster?: string;
  readonly dir?: string;
  readonly bootstrapExpect?: number;
  readonly platform: Platform;
}

/** One start of a node. */
export interface NodeGeneration {
  /** Zero-based index of the node. Node 0 has the ID `r1`. */
  readonly index: number;
  /** Number of times the node has been started, including this time. */
  readonly generation: number;
  readonly options: NodeOptions;
  readonly process: SimulatedProcess;
}

/** A node whose application is open. */
export interface RunningNode<App> extends NodeGeneration {
  readonly app: App;
}

/**
 * The reason that a process ended. Writes that were not synced to disk survive all but a power cut.
 */
export type ExitCause = "closed" | "killed" | "power-cut" | "open-failed";

/** A change to one node, reported synchronously after it took effect. */
export type NodeChange =
  /** The process ended, and its memory is gone. Its pending promises never settle. */
  | { readonly kind: "exited"; readonly cause: ExitCause }
  /** The machine lost power while the node was down. */
  | { readonly kind: "power-lost" }
  /** The node is down and never returns. Only its backup can still be restored elsewhere. */
  | { readonly kind: "retired" }
  | { readonly kind: "paused" | "suspended" | "resumed" }
  | { readonly kind: "link-down" | "link-up" | "disk-filled" | "disk-freed" }
  /** The wall clock now differs from the true time by `skewMs`. */
  | { readonly kind: "clock-set"; readonly skewMs: number }
  /** The disk was copied, replacing the node's previous backup. The node may be running. */
  | { readonly kind: "backed-up" }
  /** The disk of a stopped node was replaced with the latest backup of node `from`. */
  | { readonly kind: "restored"; readonly from: number }
  /** A stored bit was flipped. The data counts as lost only once `disk-discarded` follows. */
  | { readonly kind: "bit-flipped" }
  /** The node restarts with an empty directory, after reported corruption or `crash-amnesia`. */
  | { readonly kind: "disk-discarded"; readonly isErased?: true };

/** A {@linkcode NodeChange} and the index of its node. */
export type LifecycleEvent = NodeChange & { readonly node: number };

/** Services that the runner provides to a workload. */
export interface WorkloadContext<App> {
  readonly seed: string;
  readonly deployment: Deployment;
  /** Whether a step or a fault rule sets a wall clock. */
  readonly hasClockFaults: boolean;
  /** Virtual time and the network. Timers set here do not belong to any process. */
  readonly cluster: SimulatedCluster;
  /** Randomness for choices that apply to the whole run. */
  readonly random: Random;
  /** Returns the nodes that are open and not closing, including paused ones. */
  readonly running: () => readonly RunningNode<App>[];
  /** Reports a violation and ends the run. The shrinker preserves `checker`. */
  readonly fail: (checker: string, message: string, node?: number) => void;
  /** Adds `amount` (default 1) to a counter that the summary totals over all seeds. */
  readonly count: (name: string, amount?: number) => void;
  /** Adds a line to the trace, such as "sets a to 1". It is printed after the node's ID. */
  readonly note: (node: number, text: string) => void;
}

/** The access to an application that the operator needs to follow the deployment guide. */
export interface ProcedureHooks<App> {
  meshOf(app: App): Mesh;
  /** Returns the result of the application's readiness probe. */
  isReady(app: App): boolean;
  /** Makes one write, and returns the writes that the node has seen, including that one. */
  write(app: App): VersionVector;
  /** Returns the writes that a node has seen. */
  writesOf(app: App): VersionVector;
  /** Compares a node's reads with the application's model. */
  checkReads(app: App): void;
  /** Called when a procedure is to run under a fault, with the time at which the fault ends. */
  onFault?(endMs: number): void;
}

/** An application, its clients and its oracle, for one run. Any exception is a violation. */
export interface DeploymentWorkload<App> {
  /** Opens the application without waiting for peers. Must pass storage errors on unchanged. */
  open(node: NodeGeneration): Promise<App>;
  /** Shuts down in an orderly way, leaving no timers or sockets. A kill may interrupt it. */
  close(node: RunningNode<App>): Promise<void>;
  /**
   * Performs a client operation on a node that is not paused. The runner does not wait for it.
   *
   * @param random Specific to this operation, so that the shrinker can remove other operations.
   */
  operate(node: RunningNode<App>, random: Random): void | Promise<void>;
  onEvent?(event: LifecycleEvent): void;
  /**
   * Waits for convergence and checks the final state. Called once faults have ended and all nodes
   * that were not retired are open. There is at least one, and their seed lists connect them.
   */
  check(nodes: readonly RunningNode<App>[]): Promise<void>;
  /** Enables the operator, who unblocks a cold start before `check` and follows procedures after it. */
  readonly procedureHooks?: ProcedureHooks<App>;
}

/** Creates the workload for one run. */
export type DeploymentWorkloadFactory<App> = (
  context: WorkloadContext<App>,
) => DeploymentWorkload<App>;
