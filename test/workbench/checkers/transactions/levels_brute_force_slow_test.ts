/**
 * Compares every consistency model of list-append and rw-register with a brute-force search.
 */
import { describe, expect, test } from "vitest";
import { LEVELS } from "../../../../workbench/checkers/transactions/levels.ts";
import { checkHistory } from "../../../../workbench/maelstrom/history/check_history.ts";
import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import { HAS_FIXED_SEEDS, runs, seedFor } from "../../../support/runs.ts";
import { allowingNoEvidence } from "../evidence.ts";
import { expectProofs } from "../proofs.ts";
import { DEFINITIONS, satisfies } from "./definitions.ts";
import { randomTransactions, transactionEvents } from "./small_histories.ts";

const HISTORY_COUNT = runs(60, 5000);

test("the brute-force search covers every supported consistency model", () => {
  expect(Object.keys(DEFINITIONS)).toEqual([...LEVELS.keys()]);
});

describe.each([
  ["list-append", "append"],
  ["rw-register", "w"],
] as const)("%s", (model, write) => {
  test.each(Object.keys(DEFINITIONS))("agrees with a brute-force search on %s", (level) => {
    const random = seededRandom(seedFor(`${model} ${level}`));
    const outcomes = new Set<string>();
    let invalidCount = 0;
    for (let checked = 0; checked < HISTORY_COUNT;) {
      // Half of the histories have clients that continue after an indeterminate transaction.
      const session = checked % 2 === 1;
      const transactions = randomTransactions(random, write, 3 + randomBelow(random, 3), session);
      const isValid = satisfies(transactions, level, write === "append");
      // Skip valid histories while fewer than a third are invalid.
      if (isValid && invalidCount <= checked / 3) continue;
      checked++;
      invalidCount += Number(!isValid);
      for (const { outcome } of transactions) outcomes.add(outcome);
      const history = transactionEvents(transactions).map((event) => ({
        ...event,
        ...(session && { session }),
      }));
      const verdict = checkHistory(history, { model, consistencyModels: [level] });
      const { valid } = verdict;
      const expected = history.some(({ type }) => type === "ok")
        ? allowingNoEvidence(isValid, verdict, history)
        : "unknown";
      if (valid !== expected) expect(valid, JSON.stringify(history)).toBe(expected);
      if (checked <= runs(20, 5000)) expectProofs(history, { model, consistencyModels: [level] });
    }
    if (!HAS_FIXED_SEEDS) return;
    expect(invalidCount / HISTORY_COUNT).toBeGreaterThan(0.25);
    expect(invalidCount / HISTORY_COUNT).toBeLessThan(0.75);
    expect(outcomes.size).toBe(3);
  });
});
