/**
 * Deployment plans: the nodes of a simulated cluster and everything that happens to them.
 *
 * @module
 */

/** The configuration of one node. It stays the same across restarts. */
export interface NodePlan {
  /** Whether the node persists its state in a directory. */
  readonly hasDir: boolean;
  /** Zero-based indexes of the node's seed peers. */
  readonly seeds: readonly number[];
  /** Whether the seeds are given as host names instead of IP addresses. */
  readonly usesDns: boolean;
}

/**
 * Kinds of steps that take no parameters. `stop` closes the application in an orderly way, `kill`
 * ends it at once, and `power-cut` also loses or tears its unsynced writes. `retire` removes the
 * node permanently. `pause` is SIGSTOP, whereas `suspend` also stops the machine's monotonic clock
 * and loses its datagrams; `resume` ends either. `operate` performs a client operation.
 */
export const SIMPLE_STEP_KINDS = [
  "start",
  "stop",
  "kill",
  "power-cut",
  "retire",
  "pause",
  "suspend",
  "resume",
  "link-down",
  "link-up",
  "fill-disk",
  "free-disk",
  "flip-bit",
  "back-up",
  "operate",
] as const;

/** The operating procedures that a plan can contain. See test/simulation/deployment/procedures.ts. */
export const PROCEDURE_NAMES = [
  "replace",
  "replace-wrong-key",
  "replace-wrong-cluster",
  "replace-wrong-version",
  "replace-behind-firewall",
  "replace-overlapping",
  "restart-with-new-id",
  "restart-in-turn",
  "restart-without-one",
  "replace-after-crash",
  "pause-after-open",
  "scale-in",
  "scale-in-while-joining",
  "restart-all",
  "upgrade-through-directory",
  "rotate-key-by-keyring",
  "rotate-key-by-restarts",
  "restore-into-mesh",
  "restore-as-new-cluster",
  "suspend",
  "flapping-link",
  "late-address",
  "crash-during-overload",
] as const;

export type ProcedureName = (typeof PROCEDURE_NAMES)[number];

/** Returns whether a procedure applies only to a deployment whose nodes share a key. */
export function needsEncryption(name: ProcedureName): boolean {
  return name.startsWith("rotate-key");
}

/**
 * An action on one node. `break-link` drops the datagrams that the node sends to node `to`, until
 * `repair-link`.
 */
export type DeploymentAction =
  | { readonly kind: (typeof SIMPLE_STEP_KINDS)[number] }
  | { readonly kind: "set-clock"; readonly skewMs: number }
  | { readonly kind: "set-mtu"; readonly bytes: number }
  | { readonly kind: "break-link" | "repair-link"; readonly to: number }
  | { readonly kind: "restore"; readonly from: number };

/** An action, its virtual time and the zero-based index of its node. */
export type DeploymentStep = DeploymentAction & { readonly atMs: number; readonly node: number };

/** A serializable plan for running the mesh or the chat on simulated hosts. */
export interface Deployment {
  /** Whether the nodes share an encryption key. */
  readonly isEncrypted: boolean;
  /** Whether nodes that use DNS get one name with a record per seed. @default false */
  readonly usesServiceName?: boolean | undefined;
  /** The nodes' option of the same name. @default none */
  readonly bootstrapExpect?: number | undefined;
  /** All nodes, including later replacements. A node without a `start` step never runs. */
  readonly nodes: readonly NodePlan[];
  /**
   * Steps in chronological order. A step that does not apply to its node's state is skipped, so
   * every subset is a valid plan.
   */
  readonly steps: readonly DeploymentStep[];
  /** Procedures that an operator follows, in order, once the survivors have converged. @default [] */
  readonly procedures?: readonly ProcedureName[] | undefined;
  /** Whether short faults strike during the procedures. @default false */
  readonly disturbsProcedures?: boolean | undefined;
}

/** Returns the indexes of the nodes that have a step of the given kind, in ascending order. */
export function nodesWithStep({ steps }: Deployment, kind: DeploymentStep["kind"]): number[] {
  const nodes = new Set(steps.filter((step) => step.kind === kind).map(({ node }) => node));
  return [...nodes].sort((a, b) => a - b);
}

/** Returns the indexes of the nodes that run after the faults have ended. */
export function survivorsOf(deployment: Deployment): number[] {
  const retired = nodesWithStep(deployment, "retire");
  return nodesWithStep(deployment, "start").filter((node) => !retired.includes(node));
}
