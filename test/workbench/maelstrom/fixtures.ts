/**
 * Builders for run records, stub workloads and events used in tests.
 *
 * @module
 */
import type { HistoryEvent, Json } from "../../../workbench/checkers/history.ts";
import { NS_PER_MS } from "../../../workbench/clock/clock.ts";
import type { EnvelopeLossReason } from "../../../workbench/maelstrom/network/envelope.ts";
import { DEFAULT_PLAN, type TestPlan } from "../../../workbench/maelstrom/plan.ts";
import type {
  MessageEvent,
  NetStats,
  RunEvidence,
  RunRecord,
} from "../../../workbench/maelstrom/record/record.ts";
import type { Workload, WorkloadResult } from "../../../workbench/maelstrom/workload.ts";

/** Builds the record of a three-node run with optional overrides. */
export function recordOf({
  plan = {},
  ...overrides
}: Partial<Omit<RunRecord, "plan">> & { readonly plan?: Partial<TestPlan> } = {}): RunRecord {
  return {
    plan: { ...DEFAULT_PLAN, workload: "broadcast", nodes: ["n0", "n1", "n2"], seed: "7", ...plan },
    history: [],
    nodeOf: new Map([
      [0, "n0"],
      [1, "n1"],
      [2, "n2"],
    ]),
    faultEvents: [],
    firedCounts: [],
    affectedCounts: new Map(),
    idlePartitions: [],
    overflowCounts: new Map(),
    logs: [],
    nodeMessageCount: 0,
    hasPeerTraffic: true,
    isReplay: false,
    staleReads: [],
    crashes: [],
    badOutput: [],
    badResponses: [],
    lateResponses: [],
    endedNs: 20_000 * NS_PER_MS,
    ...overrides,
  };
}

/** Builds a stub workload whose checker returns the given result. */
export function workloadOf({
  unchecked = [],
  ...result
}: Partial<WorkloadResult> & { readonly unchecked?: readonly string[] } = {}): Workload {
  return {
    name: "broadcast",
    newClient: () => {
      throw new Error("the stub workload has no clients");
    },
    source: () => ({ next: () => "done" }),
    idempotent: ["read"],
    unchecked,
    check: () => ({ valid: true, results: {}, problems: [], ...result }),
  };
}

export const NO_EVIDENCE: RunEvidence = {
  operations: { okCount: 0, failCount: 0, indeterminateCount: 0, commonestError: null },
  errors: [],
  nodeMessageCount: 0,
  faults: [],
};

export const PARTITION_EVIDENCE: RunEvidence["faults"][number] = {
  fault: "partition",
  firedCount: 1,
  longestOutageMs: 10_000,
  effect: "dropped",
  affectedCount: 17,
  isUntested: false,
};

const NO_MESSAGES = { sendCount: 0, recvCount: 0, msgCount: 0 };

export const NO_TRAFFIC: NetStats = {
  all: NO_MESSAGES,
  clients: NO_MESSAGES,
  servers: NO_MESSAGES,
};

/** Builds an operation's invocation and completion events. Times are in milliseconds. */
export function operation(
  process: number,
  f: string,
  [fromMs, toMs]: readonly [number, number],
  argument: Json,
  value: Json = argument,
  overrides: { readonly type?: "ok" | "fail" | "info"; readonly final?: boolean } = {},
): HistoryEvent[] {
  const { type = "ok", ...rest } = overrides;
  return [
    { process, type: "invoke", f, value: argument, timeNs: fromMs * NS_PER_MS, ...rest },
    { process, type, f, value, timeNs: toMs * NS_PER_MS, ...rest },
  ];
}

/**
 * Builds the log events for a message sent at `atMs`. The message arrives 1 ms later, or is dropped
 * if `reason` is given.
 */
export function messageEvents(
  id: number,
  src: string,
  dest: string,
  atMs: number,
  body: Json,
  reason?: EnvelopeLossReason,
): MessageEvent[] {
  const common = { id, src, dest, body };
  const atNs = (atMs + 1) * NS_PER_MS;
  return [
    { ...common, atNs: atMs * NS_PER_MS, event: "sent" },
    reason === undefined
      ? { ...common, atNs, event: "received" }
      : { ...common, atNs, event: "lost", reason },
  ];
}
