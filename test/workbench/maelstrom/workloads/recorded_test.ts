/**
 * Tests the echo, unique-ids, set and counter verdicts against Maelstrom's, using recorded runs and
 * standalone histories.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import { canonical } from "../../../../workbench/checkers/json_values.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { WorkloadFactory } from "../../../../workbench/maelstrom/workload.ts";
import { broadcast } from "../../../../workbench/maelstrom/workloads/broadcast.ts";
import { gCounter, pnCounter } from "../../../../workbench/maelstrom/workloads/counters.ts";
import { echo } from "../../../../workbench/maelstrom/workloads/echo.ts";
import { gSet } from "../../../../workbench/maelstrom/workloads/g_set.ts";
import { uniqueIds } from "../../../../workbench/maelstrom/workloads/unique_ids.ts";
import { loadCases } from "../../checkers/oracle.ts";
import { recordedRuns } from "../oracle_runs.ts";

type Results = { readonly [key: string]: Json };

const FACTORIES: Readonly<Record<string, WorkloadFactory>> = {
  bc: broadcast,
  echo,
  gc: gCounter,
  gset: gSet,
  ids: uniqueIds,
  pn: pnCounter,
};

const runs = recordedRuns().flatMap(({ name, history, results }) => {
  const factory = FACTORIES[name.split("-")[0]!];
  return factory === undefined
    ? []
    : [{ name, factory, history, recorded: results.workload as Results }];
});

test("loads at least 20 recorded runs", () => {
  expect(runs.length).toBeGreaterThanOrEqual(20);
});

describe.each(runs)("$name", ({ factory, history, recorded }) => {
  const { valid, results, problems } = check(factory, history);

  test("matches Maelstrom's results", () => {
    expect(normalizeResults(results)).toEqual(normalizeResults(recorded));
  });

  test("problems are well-formed and are reported if and only if the run did not pass", () => {
    expect(valid).toBe(recorded["valid?"]);
    expect(problems.length > 0).toBe(valid !== true);
    for (const { what, events } of problems) {
      expect(what).not.toMatch(/undefined|NaN|\n/);
      expect(events).toEqual(events.toSorted((a, b) => a - b));
      for (const at of events) expect(history[at]).toBeDefined();
    }
  });
});

test.each<[string, (of: string | undefined) => WorkloadFactory]>([
  ["set_full", () => broadcast],
  ["unique_ids", () => uniqueIds],
  ["counter", (of) => (of === "g-counter" ? gCounter : pnCounter)],
])("matches Maelstrom's results for the %s histories", (file, factoryOf) => {
  for (const { id, workload, history, results } of loadCases<Results>(file)) {
    const actual = check(factoryOf(workload), history).results;
    const same = Object.fromEntries(Object.keys(results).map((key) => [key, actual[key]!]));
    expect({ id, ...same }).toEqual({ id, ...results });
  }
});

function check(factory: WorkloadFactory, history: readonly HistoryEvent[]) {
  const { results, ...rest } = factory({ ...DEFAULT_PLAN, checkMode: "compat" }).check(history);
  return { ...rest, results: results as Results };
}

/**
 * Normalizes results for comparison with Maelstrom's. Removes history indexes, which differ because
 * Maelstrom also numbers fault events. Also ignores the order of echo errors and of set elements
 * with equal latency.
 */
function normalizeResults({ "worst-stale": worstStale, errors, ...rest }: Results): object {
  const stale = (worstStale ?? []) as readonly Results[];
  const wrong = errors as readonly Results[] | null | undefined;
  return {
    ...rest,
    latencies: stale.map((entry) => entry["stable-latency"]),
    keys: stale.map((entry) => Object.keys(entry).toSorted()),
    worst: stale
      .filter((entry) => entry["stable-latency"] !== stale.at(-1)!["stable-latency"])
      .map(withoutIndexes)
      .toSorted(),
    errors: wrong?.map(withoutIndexes).toSorted() ?? wrong,
  };
}

function withoutIndexes(value: Json): string {
  return canonical(value).replaceAll(/"index":\d+,/g, "");
}
