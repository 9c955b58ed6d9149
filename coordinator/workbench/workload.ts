/**
 * The interface of a workload: which operations clients perform, which requests they send for them, and how
 * the history is judged (doc/workloads.md of jepsen-io/maelstrom).
 *
 * @module
 */
import type { Body } from "../../robots/node/message.ts";
import type { Content } from "../../robots/node/node.ts";
import type { HistoryEvent, Json, Verdict } from "./checkers/history.ts";
import type { Random } from "../../robots/engine/random.ts";
import type { TestPlan, WorkloadName } from "./plan.ts";

/** An operation for a client to perform. */
export interface Invocation {
  readonly f: string;
  readonly value: Json;
  readonly final?: boolean;
  /** For the client only: it is not part of the history. */
  readonly hint?: Json;
}

/** The client that would perform the next operation. */
export interface Worker {
  /** 0 to concurrency - 1. */
  readonly thread: number;
  /** Another one after each operation of the thread that stays open. */
  readonly process: number;
  /** The node that it talks to. */
  readonly node: string;
  readonly nowNs: number;
}

/**
 * The next operation of a worker; `later` if it must wait for others, `done` if there are no more for it.
 */
export type Next = Invocation | "later" | "done";

/** Generates operations. Randomness is an argument. */
export interface OperationGenerator {
  next(worker: Worker, random: Random): Next;
  /** Called for each event of the history, in order. */
  heard?(event: HistoryEvent): void;
}

/**
 * The requests of one operation: yields a request, is resumed with its answer, and returns how the operation
 * ended. It never sees errors and timeouts: they end the operation.
 */
export type ClientProtocol = Generator<Content, Done, Body>;

/** How an operation ended, when no error ended it. */
export interface Done {
  readonly type: "ok" | "fail" | "info";
  readonly value: Json;
}

/** Performs the operations of one process, and keeps its state, such as offsets. */
export interface Client {
  perform(ask: Invocation): ClientProtocol;
}

/** An answer without the form that the workload prescribes. */
export class MalformedAnswer extends Error {
  override readonly name = "MalformedAnswer";
}

export interface WorkloadResult {
  readonly valid: Verdict;
  /** As Maelstrom's results.json has it, with its keys: `stable-count`, `lost`. JSON. */
  readonly results: Json;
  /** What is wrong, worst first. */
  readonly complaints: readonly Anomaly[];
}

/** One thing that is wrong, and the events that show it. */
export interface Anomaly {
  /** The anomaly's name in the field: `lost`, `G1a`, `nonlinearizable`. */
  readonly anomaly: string;
  /** One line: which operations, keys, values. */
  readonly what: string;
  /** Positions in the history, in the order in which to read them. */
  readonly events: readonly number[];
  /** Messages to show in place of operations, such as a request and its answer. */
  readonly quotes?: readonly string[];
  /** A value to follow through the messages, such as the element that got lost. */
  readonly value?: Json;
  /**
   * How many things are wrong that this one line stands for.
   *
   * @default 1
   */
  readonly count?: number;
}

export interface Workload {
  readonly name: WorkloadName;
  /** Fields that an answer of a type may have, besides msg_id and in_reply_to, are checked by clients. */
  newClient(worker: Worker): Client;
  source(): OperationGenerator;
  /** Operations after all faults are healed. Without it the test ends there. */
  finalSource?(): OperationGenerator;
  /** The first message of each thread, such as the topology. */
  greeting?(): Content & { readonly answer: string };
  /** Operations that change nothing: one that stays open counts as failed. */
  readonly idempotent: readonly string[];
  /** Operations that do not count for availability and success, such as `crash`. */
  readonly unjudged?: readonly string[];
  /** @default 5000 */
  readonly timeoutMs?: number;
  check(history: readonly HistoryEvent[]): WorkloadResult;
}

/** Makes the workload of a plan. */
export type WorkloadMaker = (plan: TestPlan) => Workload;
