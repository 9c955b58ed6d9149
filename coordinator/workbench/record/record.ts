/**
 * The record of a finished test: history, faults, crashes, message counts and the verdict. This is what
 * results.json, the report on the terminal and the HTML page show.
 *
 * @module
 */
import type { AvailabilityResult } from "../checkers/availability.ts";
import type { HistoryEvent, Json, Verdict } from "../checkers/history.ts";
import type { Latencies } from "../checkers/latency.ts";
import type { Stats } from "../checkers/stats.ts";
import type { Rule } from "../../../robots/faults/plan.ts";
import type { EnvelopeLossReason } from "../network/envelope.ts";
import type { ExpectationResult } from "../expectation.ts";
import type { FaultEvent } from "../network/fault_schedule.ts";
import type { BadOutput, Crash } from "../nodes/node_host.ts";
import type { TestPlan } from "../plan.ts";
import type { Anomaly, WorkloadResult } from "../workload.ts";

/** One thing that happened to a message. */
export interface MessageEvent {
  readonly id: number;
  readonly atNs: number;
  readonly event: "sent" | "received" | "lost" | "duplicated";
  readonly reason?: EnvelopeLossReason;
  readonly src: string;
  readonly dest: string;
  readonly body: Json;
}

/** An answer that is not as the workload prescribes, or what else a client could not use. */
export interface BadAnswer {
  readonly node: string;
  readonly atNs: number;
  /** The invocation's position in the history. */
  readonly event: number;
  readonly request: Json;
  readonly answer: Json;
  readonly reason: string;
}

/**
 * A node has answered a client that had given up and closed. To Maelstrom that is an error of its own, after
 * which it never again reads what the node writes.
 */
export interface TooLate {
  readonly node: string;
  readonly client: string;
  readonly atNs: number;
}

/** A run before it is judged. */
export interface RunRecord {
  readonly plan: TestPlan;
  readonly history: readonly HistoryEvent[];
  /** The node that each process talked to, by process. */
  readonly nodeOf: ReadonlyMap<number, string>;
  readonly faultEvents: readonly FaultEvent[];
  /** Rules of the plan that have not fired. */
  readonly idleRules: readonly Rule[];
  readonly crashes: readonly Crash[];
  readonly badOutput: readonly BadOutput[];
  readonly badAnswers: readonly BadAnswer[];
  /** The first of each life of a node. */
  readonly tooLate: readonly TooLate[];
  readonly endedNs: number;
  /** Why it ended before its time: a node that did not start, or {@linkcode INTERRUPTED}. */
  readonly broken?: string;
}

/** The nodes are not to blame, so the verdict is `unknown`. */
export const INTERRUPTED = "interrupted";

/** Counts of messages, with Maelstrom's meaning (doc/results.md). */
export interface NetCounts {
  readonly sendCount: number;
  readonly recvCount: number;
  /** Messages, however often they were delivered. */
  readonly msgCount: number;
}

export interface NetStats {
  readonly all: NetCounts;
  /** From or to a client. */
  readonly clients: NetCounts;
  /** Between nodes and services. */
  readonly servers: NetCounts;
}

/** A test that was judged. */
export interface TestOutcome {
  readonly valid: Verdict;
  readonly record: RunRecord;
  readonly workload: WorkloadResult;
  readonly net: NetStats;
  readonly stats: Stats;
  readonly availability: AvailabilityResult;
  readonly latencies: readonly Latencies[];
  readonly expectations: readonly ExpectationResult[];
  /** Everything that is wrong, worst first: crashes, the workload's complaints, expectations not met. */
  readonly complaints: readonly Anomaly[];
  /** As results.json has it. */
  readonly results: Json;
}
