/**
 * Test suites and helpers shared by the two transaction workloads.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { CheckMode, HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import type { WorkloadFactory } from "../../../../workbench/maelstrom/workload.ts";
import { perform, type PerformResult, workerOf } from "../../../support/perform.ts";
import { execute, type Operation } from "../parts/transactions.ts";
import { play } from "./play.ts";
import type { StubNode } from "./play.ts";
import { expectWellFormed, runsOf } from "./recorded.ts";
import type { Results } from "./recorded.ts";

/** One step of a transaction, as it appears in a request or response. */
type Step = readonly [f: string, key: number, value: Json];

/** Defines tests that compare the workload's verdicts with Maelstrom's on recorded runs. */
export function testRecorded(
  factory: WorkloadFactory,
  prefix: string,
  modelsOf: (name: string) => readonly ConsistencyModel[],
): void {
  describe.each(runsOf(prefix))("$name", ({ name, run, expected }) => {
    const plan = {
      ...DEFAULT_PLAN,
      consistencyModels: modelsOf(name),
      checkMode: "compat" as const,
    };
    const { valid, results, problems } = factory(plan).check(run.history);
    const actual = results as Results;

    test("reports the same verdict, anomalies and violated consistency models as Maelstrom", () => {
      expect(valid).toBe(expected["valid?"]);
      for (const field of ["anomaly-types", "not", "also-not"])
        expect({ [field]: actual[field] }).toEqual({ [field]: expected[field] ?? [] });
      const counts = Object.entries((expected["anomalies"] ?? {}) as Record<string, Json[]>)
        // Skip cycle anomaly counts, because each checker reports only a sample of the cycles.
        .filter(([anomaly]) => !/^G(-|0|1c|2)/.test(anomaly))
        .map(([anomaly, cases]) => [anomaly, cases.length]);
      expect(actual["anomaly-counts"]).toMatchObject(Object.fromEntries(counts));
    });

    test("reports well-formed problems for every anomaly type", () => {
      const named = new Set(problems.map(({ anomaly }) => anomaly));
      expect([...named].toSorted()).toEqual(actual["anomaly-types"]);
      expectWellFormed(problems, run.history);
    });
  });
}

/** Defines tests that check generated transactions against the plan's limits. */
export function testOperations(factory: WorkloadFactory, write: string): void {
  const plans = ["1", "2", "3", "4"].flatMap((seed): Partial<TestPlan>[] => [
    { seed },
    { seed, keyCount: 1, maxTxnLength: 1, maxWritesPerKey: 1 },
    { seed, keyCount: 3, maxTxnLength: 9, maxWritesPerKey: 5 },
    { seed, keyCount: 100, maxWritesPerKey: 300 },
  ]);
  test.each(plans)("generates transactions within the configured limits: %o", (more) => {
    const plan: TestPlan = { ...DEFAULT_PLAN, ...more };
    const workload = factory(plan);
    const { history } = play(workload, plan, 1000, serialNode());
    expect(workload.check(history)).toMatchObject({ valid: true, problems: [] });
    const requested = history.filter(({ type }) => type === "invoke").map(stepsOf);
    const { keyCount = 10, maxTxnLength, maxWritesPerKey } = plan;
    const lengths = new Set(requested.map(({ length }) => length));
    expect([Math.min(...lengths), Math.max(...lengths)]).toEqual([1, maxTxnLength]);
    const steps = requested.flat();
    expect(new Set(steps.map(([f]) => f))).toEqual(new Set(["r", write]));
    expect(steps.every(([f, , value]) => f === write || value === null)).toBe(true);
    const written = new Map<number, number>();
    let retired = 0;
    for (const [f, key, value] of steps) {
      if (f !== write) continue;
      // Each key's values are 1, 2, 3 and so on.
      expect(value).toBe((written.get(key) ?? 0) + 1);
      written.set(key, value as number);
      if (value === maxWritesPerKey) retired++;
    }
    expect(Math.max(...written.values())).toBeLessThanOrEqual(maxWritesPerKey);
    // Only `keyCount` keys are in use at a time, and a new key appears only when an old one reaches
    // its write limit.
    const newest = Math.max(...steps.map(([, key]) => key));
    expect(newest).toBeLessThan(keyCount + retired);
    expect(newest).toBeGreaterThanOrEqual(keyCount - 1);
  });

  test("picks keys with a geometric distribution that favors the last key", () => {
    const plan = { ...DEFAULT_PLAN, maxWritesPerKey: 1_000_000 };
    const { history } = play(factory(plan), plan, 2000, serialNode());
    const keys = history.filter(({ type }) => type === "invoke").flatMap(stepsOf);
    const frequencyOf = (target: number) =>
      keys.filter(([, key]) => key === target).length / keys.length;
    expect(frequencyOf(9)).toBeCloseTo(1 / 2, 1);
    expect(frequencyOf(8)).toBeCloseTo(1 / 4, 1);
  });
}

/**
 * Returns a function that runs the given transaction on a new client with a stubbed node response.
 */
export function responderFor(factory: WorkloadFactory, requested: Json) {
  return (txn: Json, checkMode: CheckMode = "compat"): PerformResult => {
    const client = factory({ ...DEFAULT_PLAN, checkMode }).newClient(workerOf());
    return perform(client, { f: "txn", value: requested }, () => ({ type: "txn_ok", txn }));
  };
}

/** Creates an in-memory node that executes transactions one at a time. */
function serialNode(): StubNode {
  const state = {};
  return (request) => {
    const { txn, writes } = execute(request["txn"] as Operation[], state);
    Object.assign(state, writes);
    return { type: "txn_ok", txn };
  };
}

function stepsOf({ value }: HistoryEvent): readonly Step[] {
  return value as unknown as readonly Step[];
}
