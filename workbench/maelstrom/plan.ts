/**
 * Complete configuration of a test. In virtual time, the same plan and module produce an identical
 * run. In real time, they produce the same operations and faults, but response timing varies.
 *
 * @module
 */
import { type FaultPlan, NO_FAULTS, type Rule } from "../../lib/faults/plan.ts";
import type { CheckMode } from "../checkers/history.ts";
import type { ConsistencyModel } from "../checkers/transactions/models.ts";
import type { Expectation } from "./expectation.ts";

export const WORKLOADS = [
  "broadcast",
  "echo",
  "g-counter",
  "g-set",
  "kafka",
  "lin-kv",
  "pn-counter",
  "txn-list-append",
  "txn-rw-register",
  "unique-ids",
] as const;

export type WorkloadName = (typeof WORKLOADS)[number];

export const LATENCY_DISTRIBUTIONS = ["constant", "uniform", "exponential"] as const;
export type LatencyDistribution = (typeof LATENCY_DISTRIBUTIONS)[number];

export const DELIVERIES = ["exact", "maelstrom"] as const;
/**
 * Delivery mode. `exact` delivers each message when it is due. `maelstrom` adds head-of-line
 * blocking (see network/delivery_order.ts). The modes are equivalent at zero latency.
 */
export type DeliveryMode = (typeof DELIVERIES)[number];

export const FAULT_KINDS = ["partition", "one-way", "kill", "pause"] as const;
export type NemesisKind = (typeof FAULT_KINDS)[number];

export const TOPOLOGIES = ["grid", "line", "tree", "tree2", "tree3", "tree4", "total"] as const;
export type TopologyName = (typeof TOPOLOGIES)[number];

export interface TestPlan {
  readonly workload: WorkloadName;
  /** Names of the nodes, such as n0, n1. */
  readonly nodes: readonly string[];
  /** Arguments after `--`, passed to the nodes. */
  readonly args: readonly string[];
  /** Seed for all random choices. */
  readonly seed: string;
  readonly timeLimitMs: number;
  /** Operations per second across all clients. At 0, only the final reads run. */
  readonly rate: number;
  /** Number of concurrent clients. */
  readonly concurrency: number;
  /** Latency of node-to-node and node-to-service links. Links to clients have no latency. */
  readonly latency: { readonly meanMs: number; readonly distribution: LatencyDistribution };
  readonly delivery: DeliveryMode;
  /**
   * Network and node faults. Per-message faults, such as loss, last for the whole run. All other
   * faults end at the time limit.
   */
  readonly faults: FaultPlan;
  readonly nemesis: { readonly faults: readonly NemesisKind[]; readonly intervalMs: number };
  readonly topology: TopologyName;
  /** Fraction of operations that must succeed, or `total` for all of them. */
  readonly availability: number | "total" | undefined;
  readonly consistencyModels: readonly ConsistencyModel[];
  readonly keyCount: number | undefined;
  readonly maxTxnLength: number;
  readonly maxWritesPerKey: number;
  readonly checkMode: CheckMode;
  readonly expectations: readonly Expectation[];
}

/** The default test plan, which matches Maelstrom's defaults except for its strict checks. */
export const DEFAULT_PLAN: TestPlan = {
  workload: "lin-kv",
  nodes: ["n1", "n2", "n3", "n4", "n5"],
  args: [],
  seed: "1",
  timeLimitMs: 60_000,
  rate: 5,
  concurrency: 5,
  latency: { meanMs: 0, distribution: "constant" },
  delivery: "exact",
  faults: NO_FAULTS,
  nemesis: { faults: [], intervalMs: 10_000 },
  topology: "grid",
  availability: undefined,
  consistencyModels: ["strict-serializable"],
  keyCount: undefined,
  maxTxnLength: 4,
  maxWritesPerKey: 16,
  checkMode: "strict",
  expectations: [],
};

/** Creates a fault plan that drops and duplicates the given fractions of messages. */
export function badLinks(loss: number, duplicate = 0): FaultPlan {
  const rules: Rule[] = [];
  if (loss > 0) rules.push({ kind: "loss", rate: loss });
  if (duplicate > 0) rules.push({ kind: "duplicate", rate: duplicate, copies: 1 });
  return { rules };
}
