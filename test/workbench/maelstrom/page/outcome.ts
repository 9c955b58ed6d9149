/**
 * Fixture for page tests: the outcome of a small failed broadcast test.
 *
 * @module
 */
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { MessageEvent, TestOutcome } from "../../../../workbench/maelstrom/record/record.ts";

export const SECOND = 1_000_000_000;

export function outcomeOf(history: readonly HistoryEvent[]): TestOutcome {
  const counts = { sendCount: 4, recvCount: 3, msgCount: 4 };
  return {
    valid: false,
    record: {
      plan: { ...DEFAULT_PLAN, workload: "broadcast", nodes: ["n0", "n1"] },
      history,
      nodeOf: new Map([[0, "n0"]]),
      firedCounts: [],
      affectedCounts: new Map(),
      idlePartitions: [],
      overflowCounts: new Map(),
      logs: [],
      nodeMessageCount: 0,
      hasPeerTraffic: true,
      isReplay: false,
      staleReads: [],
      faultEvents: [
        { atNs: SECOND, f: "cut", what: "n0 | n1", cuts: [["n0", "n1"]] },
        { atNs: 2 * SECOND, f: "heal", what: "healed" },
        { atNs: 3 * SECOND, f: "kill", what: "kill n0, n1", nodes: ["n0", "n1"] },
        { atNs: 4 * SECOND, f: "restart", what: "restart n0", nodes: ["n0"] },
      ],
      crashes: [],
      badOutput: [],
      badResponses: [],
      lateResponses: [],
      endedNs: 5 * SECOND,
    },
    workload: { valid: false, results: {}, problems: [] },
    stats: { okCount: 1, failCount: 0, infoCount: 1, count: 2, valid: true, byF: new Map() },
    availability: { valid: true, okCount: 1, invokedCount: 2, okFraction: 0.5, notOk: [2] },
    latencies: [],
    expectations: [
      { expectation: { metric: "p50", comparison: "<", bound: 400 }, met: false, actual: 500 },
    ],
    net: { all: counts, clients: counts, servers: counts },
    problems: [{ anomaly: "lost", what: "17 was never read", events: [0, 1], value: 17 }],
    strictViolations: [],
    evidence: {
      operations: { okCount: 0, failCount: 0, indeterminateCount: 0, commonestError: null },
      errors: [],
      nodeMessageCount: 0,
      faults: [],
    },
    warning: undefined,
    results: { "valid?": false },
  };
}

export const HISTORY: readonly HistoryEvent[] = [
  { process: 0, type: "invoke", f: "broadcast", value: 17, timeNs: SECOND },
  { process: 0, type: "ok", f: "broadcast", value: 17, timeNs: 1.5 * SECOND },
  { process: 1, type: "invoke", f: "read", value: null, timeNs: 2 * SECOND },
  { process: 1, type: "info", f: "read", value: null, timeNs: 4 * SECOND, error: "timeout" },
];

export function event(
  id: number,
  atS: number,
  kind: MessageEvent["event"],
  body: Json = { type: "gossip", value: id },
): MessageEvent {
  const lost = kind === "lost" ? ({ reason: "cut" } as const) : {};
  return { id, atNs: atS * SECOND, event: kind, src: "n0", dest: "n1", body, ...lost };
}
