import { describe, expect, test } from "vitest";
import { checkListAppend } from "../../../../workbench/checkers/transactions/list_append.ts";
import { checkRwRegister } from "../../../../workbench/checkers/transactions/rw_register.ts";
import { ORACLE_MODELS, loadCases } from "./oracle.ts";
import { LONG } from "../../../support/runs.ts";

const WORKLOADS = [
  ["txn_list_append", checkListAppend],
  ["txn_rw_register", checkRwRegister],
] as const;

/**
 * IDs of the histories that crash Elle, Jepsen's transaction checker. In each, the longest list
 * read from some key contains an element that was never written.
 */
const ELLE_THREW = [74, 182, 218, 524, 710, 989, 1049, 1173];

describe.each(WORKLOADS)("%s", (name, check) => {
  const cases = loadCases(name);

  test("matches Elle's verdict, anomalies and weakest violated models", () => {
    let compared = 0;
    for (const { id, history, results } of cases) {
      for (const model of ORACLE_MODELS) {
        const recorded = results[model]!;
        if (recorded.valid === "error") continue;
        const { valid, anomalies, not } = check(history, { models: [model] });
        expect(
          { id, model, valid, anomalies: Object.keys(anomalies), not },
          `history ${id}, ${model}`,
        ).toEqual({
          id,
          model,
          valid: recorded.maelstrom_valid ?? recorded.valid,
          anomalies: recorded.anomalies!.toSorted(),
          not: recorded.not ?? [],
        });
        compared++;
      }
    }
    expect(compared).toBe(name === "txn_list_append" ? 1768 : 1800);
  });

  test("reports 'unwritten-value' for histories that crash Jepsen's Elle checker", () => {
    const threw = cases.filter(({ results }) =>
      Object.values(results).some(({ valid }) => valid === "error"),
    );
    expect(threw.map(({ id }) => id)).toEqual(name === "txn_list_append" ? ELLE_THREW : []);
    for (const { history } of threw) {
      for (const model of ORACLE_MODELS) {
        const { valid, anomalies } = check(history, { models: [model] });
        expect(valid).toBe(false);
        expect(anomalies["unwritten-value"]![0]!.sentence).toMatch(
          /no transaction wrote that value/,
        );
      }
    }
  });

  test("strict mode differs from compat mode only in the expected ways", LONG, () => {
    const differences: Record<string, number> = {};
    for (const { history } of cases) {
      for (const model of ORACLE_MODELS) {
        const compat = check(history, { models: [model] });
        const strict = check(history, { models: [model], mode: "strict" });
        const lost = Object.keys(compat.anomalies).filter(
          (anomaly) => !(anomaly in strict.anomalies),
        );
        const gained = Object.keys(strict.anomalies).filter(
          (anomaly) => !(anomaly in compat.anomalies),
        );
        const changes = [
          ...lost.map((anomaly) => `-${anomaly}`),
          ...gained.map((anomaly) => `+${anomaly}`),
        ];
        for (const change of changes) differences[change] = (differences[change] ?? 0) + 1;
        if (compat.valid === strict.valid) continue;
        const verdictChange = `${compat.valid} to ${strict.valid}`;
        differences[verdictChange] = (differences[verdictChange] ?? 0) + 1;
      }
    }
    expect(differences).toEqual(DIFFERENCES[name]);
  });
});

/**
 * Expected differences in strict mode: anomalies added or removed, and verdicts changed. Each
 * difference is counted once per history and consistency model.
 */
const DIFFERENCES = {
  txn_list_append: {
    // Strict mode treats a read of null as an empty list, so it may also follow a read of [].
    "+internal": 4,
    "-internal": 28,
    "false to true": 12,
    "+lost-update": 4,
    // Strict mode requires one order of the committed appends even under read uncommitted.
    "+incompatible-order": 50,
    "+misordered-appends": 1,
    "+unseen-own-write": 104,
    "+unwritten-value": 68,
    "true to false": 83,
  },
  txn_rw_register: {
    // Elle's inference misses these violations.
    "+future-read": 14,
    "+no-commit-order": 2,
    "+no-serial-order": 15,
    // Strict mode rejects a transaction that reads null and then a different value from the same
    // key.
    "+internal": 20,
    "+unseen-own-write": 172,
    "+unwritten-value": 52,
    // Strict mode omits these generic anomalies when a more specific anomaly already violates the
    // same consistency model.
    "-PL-1-cycle-exists": 8,
    "-strong-PL-1-cycle-exists": 2,
    // In this history, no transaction depends on another, so every order explains it.
    "-empty-transaction-graph": 3,
    "false to true": 3,
    "true to false": 104,
  },
};
