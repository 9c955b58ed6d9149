/** Tests that each operation that an anomaly cites shows what the explanation says. */
import { describe, expect, test } from "vitest";
import { seededRandom } from "../../../lib/random.ts";
import { html } from "../../../ui/web/html.ts";
import { type HistoryEvent, type Json, operationsOf } from "../../../workbench/checkers/history.ts";
import { explainAnomalies } from "../../../workbench/maelstrom/history/explanation.ts";
import { renderAnomalies } from "../../../workbench/maelstrom/page/anomaly_list.ts";
import {
  DEFAULT_PLAN,
  type TestPlan,
  type WorkloadName,
} from "../../../workbench/maelstrom/plan.ts";
import type { Anomaly } from "../../../workbench/maelstrom/workload.ts";
import { workloadOf } from "../../../workbench/maelstrom/workloads/registry.ts";
import { checkHistory } from "../../../workbench/testing/mod.ts";
import { runs } from "../../support/runs.ts";
import { loadCases } from "../checkers/oracle.ts";
import { ORACLE_MODELS } from "../checkers/transactions/oracle.ts";
import { randomTransactions, transactionEvents } from "../checkers/transactions/small_histories.ts";
import { recordedRuns } from "../maelstrom/oracle_runs.ts";
import { Audit, callsOf } from "./audit.ts";
import { auditKafka } from "./kafka.ts";
import { auditCounter, auditEcho, auditIds, auditRegister, auditSet } from "./objects.ts";
import { auditTransactions } from "./transactions.ts";

type History = readonly HistoryEvent[];
type Subject = WorkloadName | "cas-register";

const AUDITS: Readonly<Record<Subject, (audit: Audit) => string | undefined>> = {
  broadcast: auditSet,
  "cas-register": (audit) => auditRegister(audit, false),
  echo: auditEcho,
  "g-counter": auditCounter,
  "g-set": auditSet,
  kafka: auditKafka,
  "lin-kv": (audit) => auditRegister(audit, true),
  "pn-counter": auditCounter,
  "txn-list-append": (audit) => auditTransactions(audit, true),
  "txn-rw-register": (audit) => auditTransactions(audit, false),
  "unique-ids": auditIds,
};

/** The oracle's models, and those that add process order, snapshots and fractured reads. */
const MODELS = [...ORACLE_MODELS, "strong-session-snapshot-isolation", "causal"] as const;

/** Returns the distinct anomalies that cite operations, in both modes and under each model. */
function anomaliesOf(subject: Subject, history: History): Anomaly[] {
  const all = (["compat", "strict"] as const).flatMap((checkMode) => {
    if (subject === "cas-register")
      return checkHistory(history, { model: subject, compat: checkMode === "compat" }).anomalies;
    const plan: TestPlan = { ...DEFAULT_PLAN, workload: subject, checkMode };
    const plans = subject.startsWith("txn")
      ? MODELS.map((model) => ({ ...plan, consistencyModels: [model] }))
      : [plan];
    return plans.flatMap((each) => workloadOf(each).check(history).problems);
  });
  const citing = all.filter(({ events }) => events.length > 0);
  return [...new Map(citing.map((each) => [`${each.anomaly} ${each.what}`, each])).values()];
}

/** Audits every anomaly of some histories, and returns what was checked. */
function auditAll(subject: Subject, histories: readonly History[]) {
  const faults: string[] = [];
  const total = { anomalies: 0, citations: 0 };
  for (const [at, history] of histories.entries()) {
    const calls = callsOf(history);
    for (const anomaly of anomaliesOf(subject, history)) {
      const audit = new Audit(history, calls, anomaly);
      const fault = AUDITS[subject](audit);
      if (fault !== undefined) faults.push(`history ${at}, ${anomaly.anomaly}: ${fault}`);
      total.anomalies++;
      total.citations += audit.cited.size;
    }
  }
  expect(faults.slice(0, 20)).toEqual([]);
  return total;
}

describe("the oracle", () => {
  test.for([
    ["txn_list_append", "txn-list-append"],
    ["txn_rw_register", "txn-rw-register"],
    ["lin_register", "cas-register"],
    ["set_full", "g-set"],
    ["counter", "pn-counter"],
    ["unique_ids", "unique-ids"],
    ["kafka", "kafka"],
  ] as const)("each operation cited for %s shows what is said of it", ([file, subject]) => {
    const histories = loadCases(file).map(({ history }) =>
      subject.startsWith("txn") ? history.map((event) => ({ ...event, f: "txn" })) : history,
    );
    expect(auditAll(subject, histories).citations).toBeGreaterThan(0);
  });

  const recorded = recordedRuns();
  test.for([
    ["bc", "broadcast"],
    ["echo", "echo"],
    ["gc", "g-counter"],
    ["gset", "g-set"],
    ["kf", "kafka"],
    ["la", "txn-list-append"],
    ["lk", "lin-kv"],
    ["pn", "pn-counter"],
    ["rw", "txn-rw-register"],
  ] as const)(
    "each operation cited for Maelstrom's runs %s-* shows what is said of it",
    ([prefix, subject]) => {
      const histories = recorded
        .filter(({ name }) => name.startsWith(`${prefix}-`))
        .map(({ history }) => history);
      expect(auditAll(subject, histories).citations).toBeGreaterThan(0);
    },
  );
});

test.for([
  ["append", "txn-list-append"],
  ["w", "txn-rw-register"],
] as const)("proves each edge in random transactions with %s", ([write, subject]) => {
  const random = seededRandom(write);
  const histories = Array.from({ length: runs(300, 20_000) }, (_, at) =>
    transactionEvents(randomTransactions(random, write, 3 + (at % 6), at % 2 === 0)),
  );
  expect(auditAll(subject, histories).citations).toBeGreaterThan(0);
});

type Step = readonly [f: string, key: Json, result?: Json];

/** Returns transactions that are all concurrent. An invocation lacks the results of its steps. */
function concurrent(...transactions: (readonly Step[])[]): HistoryEvent[] {
  const request = ([f, key, result]: Step): Json =>
    f === "poll" ? [f] : [f, key, f === "r" ? null : f === "send" ? 1 : result!];
  return (["invoke", "ok"] as const).flatMap((type) =>
    transactions.map((steps, process) => {
      const value = type === "ok" ? (steps as Json) : steps.map(request);
      return { process, type, f: "txn", value };
    }),
  );
}

const poll = (key: string): Step => ["poll", { [key]: [[0, 1]] }];
const send = (key: string): Step => ["send", key, [0, 1]];

test("names the message on each edge of a flow of information between logs", () => {
  const relays = [
    [poll("a"), send("b")],
    [poll("b"), send("c")],
  ];
  const histories = [
    concurrent(...relays, [poll("c"), send("a")]),
    [...concurrent(...relays, [poll("c")]), ...concurrent([send("a")])],
  ];
  expect(auditAll("kafka", histories).anomalies).toBe(6);
});

test("shows the read and the rule behind each edge of G0 in the terminal and on the page", () => {
  const history = concurrent(
    [
      ["append", 9, 1],
      ["append", 8, 1],
    ],
    [
      ["append", 9, 15],
      ["append", 8, 2],
      ["r", 9, [15]],
    ],
    [["r", 8, [1, 2]]],
  );
  const g0 = anomaliesOf("txn-list-append", history).filter(({ anomaly }) => anomaly === "G0");
  const terminal = explainAnomalies(g0, operationsOf(history)).join("\n");
  for (const text of [terminal, html`${renderAnomalies(g0, { history })}`.text]) {
    expect(text).toContain(
      "T1 appended 15 (key 9), T0 appended 1 after it, because T1 read 15 without 1, and a list grows only at its end",
    );
    expect(text).toContain(
      "T0 appended 1 (key 8), T1 appended 2 after it, because T2 read 1 before 2",
    );
  }
});
