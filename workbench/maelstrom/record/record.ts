/**
 * Record of a finished test: history, faults, crashes, message counts and verdict. Used for
 * results.json, the terminal report and the HTML page.
 *
 * @module
 */
import type { AvailabilityResult } from "../../checkers/availability.ts";
import type { HistoryEvent, Json, Verdict, ProcessId } from "../../checkers/history.ts";
import type { Latencies } from "../../checkers/latency.ts";
import type { Stats } from "../../checkers/stats.ts";
import type { Isolation } from "../../checkers/transactions/isolation.ts";
import type { OperationEvidence } from "../history/evidence.ts";
import type { EnvelopeLossReason } from "../network/envelope.ts";
import type { ExpectationResult } from "../expectation.ts";
import type { FaultEvent, FaultId } from "../network/fault_schedule.ts";
import type { BadOutput, Crash, LogSummary } from "../nodes/node_host.ts";
import type { StaleRead } from "../services/stale_reads.ts";
import type { TestPlan } from "../plan.ts";
import type { Anomaly, WorkloadResult } from "../workload.ts";

/** A send, delivery, loss or duplication of a message. */
export interface MessageEvent {
  readonly id: number;
  readonly atNs: number;
  readonly event: "sent" | "received" | "lost" | "duplicated";
  readonly reason?: EnvelopeLossReason;
  readonly src: string;
  readonly dest: string;
  readonly body: Json;
}

/**
 * A response that violates the workload's schema, cannot be matched to its request, repeats an
 * earlier response or comes from the wrong node.
 */
export interface BadResponse {
  readonly node: string;
  readonly atNs: number;
  /** The invocation's position in the history. */
  readonly event: number;
  readonly request: Json;
  readonly response: Json;
  readonly reason: string;
}

/**
 * A response sent after its client had timed out and closed. Maelstrom hits an internal error on
 * such a response and stops reading the node's output.
 */
export interface LateResponse {
  readonly node: string;
  readonly client: string;
  readonly atNs: number;
}

/** Raw observations from a run, before checking. */
export interface RunRecord {
  readonly plan: TestPlan;
  readonly history: readonly HistoryEvent[];
  /** The node that each client process was connected to. */
  readonly nodeOf: ReadonlyMap<ProcessId, string>;
  readonly faultEvents: readonly FaultEvent[];
  /** Number of times that each rule of the fault plan fired. */
  readonly firedCounts: readonly number[];
  /** Number of messages between nodes that each fault affected. */
  readonly affectedCounts: ReadonlyMap<FaultId, number>;
  /** Number of messages between nodes, which excludes clients and services. */
  readonly nodeMessageCount: number;
  /** Partitions from `--nemesis` that dropped no message. */
  readonly idlePartitions: readonly FaultEvent[];
  /** Whether a node sent a message to another one after all nodes had started. */
  readonly hasPeerTraffic: boolean;
  /** Whether the operations and faults came from a saved or shrunk test. */
  readonly isReplay: boolean;
  /** The most recent responses of `seq-kv` that were based on an old value. */
  readonly staleReads: readonly StaleRead[];
  readonly crashes: readonly Crash[];
  readonly badOutput: readonly BadOutput[];
  /** For each node, the number of messages that were dropped because its input buffer was full. */
  readonly overflowCounts: ReadonlyMap<string, number>;
  /**
   * The latest sign of a message flood that did not end the run, because a fault may have caused it.
   * `isFinal` means that it held up a final read, long after the faults had ended.
   */
  readonly backlog?: { readonly what: string; readonly isFinal: boolean };
  readonly logs: readonly LogSummary[];
  readonly badResponses: readonly BadResponse[];
  /** Responses sent to closed clients. Only the first from each node process is recorded. */
  readonly lateResponses: readonly LateResponse[];
  readonly endedNs: number;
  /** Reason the run was aborted, such as a node failing to start or {@linkcode INTERRUPTED}. */
  readonly abortReason?: string;
}

/**
 * Abort reason for a user interrupt. The verdict is `unknown` because the nodes are not at fault.
 */
export const INTERRUPTED = "interrupted";

/** Message counts as defined by Maelstrom (doc/results.md). */
export interface NetCounts {
  readonly sendCount: number;
  readonly recvCount: number;
  /** Number of distinct messages, regardless of how often each was delivered. */
  readonly msgCount: number;
}

export interface NetStats {
  readonly all: NetCounts;
  /** Messages from or to a client. */
  readonly clients: NetCounts;
  /** Messages among nodes and services. */
  readonly servers: NetCounts;
}

/** The effect of a requested fault on a run. */
export interface FaultEvidence {
  /** A `--nemesis` kind, such as `kill`, or the description of a fault plan rule. */
  readonly fault: string;
  /** Number of partitions, kills or pauses that it started. For other rules, how often they applied. */
  readonly firedCount: number;
  /** Duration of its longest partition, kill or pause, or 0 if it started none. */
  readonly longestOutageMs: number;
  /** Its effect on messages, such as `dropped` or `delayed`. Null for clock rules and `slow`. */
  readonly effect: string | null;
  /** Number of messages between nodes on which it had that effect. */
  readonly affectedCount: number;
  /** Whether the run is inconclusive because it did not test this fault. */
  readonly isUntested: boolean;
  /** The reason why it is untested or does not apply, such as `there is only one node`. */
  readonly reason?: string;
}

/** The evidence that a run tested something. */
export interface RunEvidence {
  /** The outcomes of the clients' operations. */
  readonly operations: OperationEvidence;
  /** The error replies and timeouts with which operations ended, most frequent first. */
  readonly errors: readonly { readonly text: string; readonly count: number }[];
  /** Number of messages between nodes, which excludes clients and services. */
  readonly nodeMessageCount: number;
  /** One entry for each requested fault. If the run was aborted, only for those that fired. */
  readonly faults: readonly FaultEvidence[];
}

/** A checked run and its verdict. */
export interface TestOutcome {
  readonly valid: Verdict;
  readonly record: RunRecord;
  readonly workload: WorkloadResult;
  /** For a workload of transactions: the strongest isolation level that holds. */
  readonly isolation?: Isolation | undefined;
  readonly net: NetStats;
  readonly stats: Stats;
  readonly availability: AvailabilityResult;
  readonly latencies: readonly Latencies[];
  readonly expectations: readonly ExpectationResult[];
  /** All problems, most severe first: crashes, workload anomalies, unmet expectations. */
  readonly problems: readonly Anomaly[];
  /** Violations that only strict mode rejects. Empty in strict mode, and if the run is invalid. */
  readonly strictViolations: readonly Anomaly[];
  readonly evidence: RunEvidence;
  /**
   * One-line summary of `strictViolations` and of an inconclusive strict check,
   * such as `strict mode finds violations (duplicated)`. Every display of the verdict must include
   * it. It is `undefined` if there is nothing to warn about or the run is invalid.
   */
  readonly warning: string | undefined;
  /** The verdict of compat mode on the same run, if it differs from the strict one. */
  readonly maelstromVerdict?: Verdict | undefined;
  /** Contents of results.json. */
  readonly results: Json;
}
