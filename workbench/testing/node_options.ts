/**
 * Options of `testNode`.
 *
 * @module
 */
import type { FaultPlan } from "../../lib/faults/plan.ts";
import type { ConsistencyModel } from "../checkers/transactions/models.ts";
import type { NemesisKind, WorkloadName } from "../maelstrom/plan.ts";

/** The workload and faults of a test. Defaults match those of `hearsay test`, except the seed. */
export interface TestNodeOptions {
  /** The workload to run, such as `broadcast` or `lin-kv`. */
  readonly workload: WorkloadName;
  /** Number of nodes, named n0, n1 and so on. @default 5 */
  readonly nodeCount?: number;
  /** Arguments for each node. @default [] */
  readonly args?: readonly string[];
  /** Seed for operations and faults. @default "1" */
  readonly seed?: string | number;
  /** Time for which clients send requests. @default 60_000 */
  readonly timeLimitMs?: number;
  /** Operations per second across all clients. @default 5 */
  readonly rate?: number;
  /** Number of clients. @default nodeCount */
  readonly concurrency?: number;
  /** Latency of each message between nodes. @default 0 */
  readonly latencyMs?: number;
  /** Faults to inject at random times. @default [] */
  readonly nemesis?: readonly NemesisKind[];
  /** Average time between nemesis events. @default 10_000 */
  readonly nemesisIntervalMs?: number;
  /**
   * A fault plan, such as `{ rules: [{ kind: "loss", rate: 0.1 }] }`. See docs/robots/faults.md.
   */
  readonly faults?: FaultPlan;
  /** Models that transactions must satisfy. @default ["strict-serializable"] */
  readonly consistencyModels?: readonly ConsistencyModel[];
  /** Whether to return Maelstrom's verdict, which accepts some violations. @default false */
  readonly compat?: boolean;
  /** Stops the test and its nodes. */
  readonly signal?: AbortSignal;
}
