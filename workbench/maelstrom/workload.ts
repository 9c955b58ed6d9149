/**
 * Workload interface: the operations that clients perform, the requests they send, and how the
 * history is checked (doc/workloads.md in jepsen-io/maelstrom).
 *
 * @module
 */
import type { Body } from "../node/message.ts";
import type { Content } from "../node/node.ts";
import type { HistoryEvent, Json, Verdict } from "../checkers/history.ts";
import type { CycleStep } from "../checkers/transactions/findings.ts";
import type { Isolation } from "../checkers/transactions/isolation.ts";
import type { ValidPrefix } from "../checkers/linearizability/report.ts";
import type { Random } from "../../lib/random.ts";
import type { TestPlan, WorkloadName } from "./plan.ts";

/** An operation for a client to perform. */
export interface Invocation {
  readonly f: string;
  readonly value: Json;
  readonly final?: boolean;
  /** Extra data for the client, not recorded in the history. */
  readonly hint?: Json;
}

/** Describes the client for which the next operation is being generated. */
export interface WorkerContext {
  /** Thread index, from 0 to concurrency - 1. */
  readonly thread: number;
  /**
   * Logical process ID. The thread gets a new one after each operation whose outcome is unknown.
   */
  readonly process: number;
  /** The node that the client is connected to. */
  readonly node: string;
  readonly nowNs: number;
}

/** A worker's next operation, `later` if it must wait, or `done` if it has no more operations. */
export type Next = Invocation | "later" | "done";

/** Generates operations from a caller-supplied random source. */
export interface OperationGenerator {
  next(worker: WorkerContext, random: Random): Next;
  /** Called for each event of the history, in order. */
  onEvent?(event: HistoryEvent): void;
}

/**
 * A generator that performs one operation. It yields each request, receives the response, and
 * finally returns the operation's outcome. After an error response or a timeout, the operation ends
 * and the generator is not resumed.
 */
export type ClientProtocol = Generator<Content, Completion, Body>;

/** Completion of an operation that did not end in an error or timeout. */
export interface Completion {
  readonly type: "ok" | "fail" | "info";
  readonly value: Json;
}

/** Performs the operations of one client process and holds its state, such as log offsets. */
export interface Client {
  perform(invocation: Invocation): ClientProtocol;
}

/** Thrown when a response does not match the workload's schema. */
export class MalformedResponseError extends Error {
  override readonly name = "MalformedResponseError";
}

export interface WorkloadResult {
  readonly valid: Verdict;
  /**
   * The workload's section of results.json, with Maelstrom's keys such as `stable-count` and
   * `lost`.
   */
  readonly results: Json;
  /** Detected problems, most severe first. */
  readonly problems: readonly Anomaly[];
}

/** A detected problem and the events that demonstrate it. */
export interface Anomaly {
  /** Standard name of the anomaly, such as `lost`, `G1a` or `nonlinearizable`. */
  readonly anomaly: string;
  /** The name that database manuals use for this case, such as `write skew`, if it has one. */
  readonly commonName?: string;
  /** One-line description naming the operations, keys and values involved. */
  readonly what: string;
  /** Indexes of the relevant history events, in display order. */
  readonly events: readonly number[];
  /**
   * Messages to quote as evidence, such as a request and its response. The report shows them
   * instead of operations.
   */
  readonly quotes?: readonly string[];
  /** A value to trace through the message log, such as a lost element. */
  readonly value?: Json;
  /** For a linearizability violation: the longest valid prefix and the states along it. */
  readonly prefix?: ValidPrefix;
  /** For a cycle of transactions: its edges, in order. Transactions are numbered by invocation. */
  readonly cycle?: readonly CycleStep[];
  /** Number of occurrences that this entry summarizes. @default 1 */
  readonly count?: number;
}

export interface Workload {
  readonly name: WorkloadName;
  /** Creates the client for a process. Clients validate the fields of each response. */
  newClient(worker: WorkerContext): Client;
  source(): OperationGenerator;
  /** For a workload of transactions: identifies the strongest isolation level that holds. */
  isolation?(history: readonly HistoryEvent[]): Isolation;
  /**
   * Generates the operations that run after all faults heal. If omitted, there is no final phase.
   */
  finalSource?(): OperationGenerator;
  /** Returns each thread's initial request (such as `topology`) and the expected response type. */
  setupRequest?(): Content & { readonly responseType: string };
  /**
   * Operation types without side effects. If the outcome of such an operation is unknown, it is
   * recorded as failed.
   */
  readonly idempotent: readonly string[];
  /** Operation types excluded from availability and success checks, such as `crash`. */
  readonly unchecked?: readonly string[];
  /** Request timeout in milliseconds. @default 5000 */
  readonly timeoutMs?: number;
  check(history: readonly HistoryEvent[]): WorkloadResult;
}

/** Creates the workload for a plan. */
export type WorkloadFactory = (plan: TestPlan) => Workload;
