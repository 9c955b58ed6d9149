import { describe, expect, test } from "vitest";
import { checkListAppend } from "../../../../workbench/checkers/transactions/list_append.ts";
import { checkRwRegister } from "../../../../workbench/checkers/transactions/rw_register.ts";
import { LEVELS } from "../../../../workbench/checkers/transactions/levels.ts";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";
import { seededRandom } from "../../../../lib/random.ts";
import { generateHistory } from "./histories.ts";
import type { Isolation } from "./histories.ts";

const GUARANTEES: readonly [Isolation, readonly ConsistencyModel[], ConsistencyModel][] = [
  ["serializable", [...LEVELS.keys()], "strict-serializable"],
  [
    "snapshot",
    [
      "snapshot-isolation",
      "strong-session-snapshot-isolation",
      "strong-snapshot-isolation",
      "read-committed",
    ],
    "serializable",
  ],
  [
    "read-committed",
    ["read-committed", "strong-read-committed", "read-uncommitted"],
    "snapshot-isolation",
  ],
];

describe.each([
  ["append", checkListAppend],
  ["w", checkRwRegister],
] as const)("generated %s histories", (write, check) => {
  test.each(GUARANTEES)(
    "reports no forbidden anomalies for a simulated database with %s isolation",
    (isolation, models, stronger) => {
      let violations = 0;
      for (let seed = 0; seed < 20; seed++) {
        const history = generateHistory(write, isolation, 60, seededRandom(`${isolation}:${seed}`));
        for (const model of models) {
          const { anomalies, valid } = check(history, { models: [model], mode: "strict" });
          expect({ seed, model, valid, anomalies }).toEqual({
            seed,
            model,
            valid: true,
            anomalies: {},
          });
        }
        if (check(history, { models: [stronger] }).valid === false) violations++;
      }
      if (isolation === "serializable") expect(violations).toBe(0);
      else expect(violations).toBeGreaterThan(0);
    },
  );

  test("returns the same result for the same history", () => {
    const history = generateHistory(write, "read-committed", 100, seededRandom("again"));
    expect(check(history)).toEqual(check(history));
  });
});
