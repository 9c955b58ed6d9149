/** Checks the isolation level, common names and cycles in the verdicts on transactions. */
import { describe, expect, test } from "vitest";
import { checkHistory, type HistoryEvent } from "../../../workbench/testing/mod.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { runs, seedFor } from "../../support/runs.ts";
import { satisfies } from "../checkers/transactions/definitions.ts";
import { randomTransactions, transactionEvents } from "../checkers/transactions/small_histories.ts";

const LEVELS = [
  "strict-serializable",
  "serializable",
  "snapshot-isolation",
  "read-committed",
  "read-uncommitted",
];

/** Builds concurrent transactions from steps such as `r x 1, w y 2`. */
function concurrent(...transactions: string[]): HistoryEvent[] {
  const events = (type: "invoke" | "ok") =>
    transactions.map((steps, process) => ({
      process,
      type,
      f: "txn",
      value: steps.split(", ").map((step) => {
        const [f = "", key = "", value = ""] = step.split(" ");
        return [f, key, f === "r" && type === "invoke" ? null : (JSON.parse(value) as number)];
      }),
    }));
  return [...events("invoke"), ...events("ok")];
}

const WRITE_SKEW = concurrent("r x null, w y 1", "r y null, w x 2");

describe("isolationLevel", () => {
  test.each([
    ["list-append", "append"],
    ["rw-register", "w"],
  ] as const)("is the strongest level of a %s history that brute force accepts", (model, write) => {
    const random = seededRandom(seedFor(`isolation ${model}`));
    for (let count = 0; count < runs(300, 5000); count++) {
      const transactions = randomTransactions(random, write, 3 + randomBelow(random, 3));
      const history = transactionEvents(transactions);
      const consistencyModels = [LEVELS[randomBelow(random, LEVELS.length)]!];
      const { isolationLevel } = checkHistory(history, { model, consistencyModels });
      const strongest = LEVELS.find((level) => satisfies(transactions, level, write === "append"));
      // A level needs evidence: a history that is valid at that level has no warning or gap.
      const atLevel =
        strongest === undefined
          ? undefined
          : checkHistory(history, { model, consistencyModels: [strongest] });
      const lacksEvidence =
        atLevel?.valid === "unknown" || atLevel?.warnings.some((text) => text.includes("has no"));
      const expected = lacksEvidence === true ? null : (strongest ?? null);
      expect(isolationLevel, JSON.stringify(history)).toBe(expected);
    }
  });

  test("is the same with compat, and absent for other models", () => {
    const { isolationLevel } = checkHistory(WRITE_SKEW, { model: "rw-register", compat: true });
    expect(isolationLevel).toBe("snapshot-isolation");
    expect(checkHistory([], { model: "register" })).not.toHaveProperty("isolationLevel");
  });
});

test.each<[string | undefined, HistoryEvent[]]>([
  ["write skew", WRITE_SKEW],
  ["write skew", concurrent("r x null, w y 1", "r y null, w z 2", "r z null, w x 3")],
  [undefined, concurrent("r x null, w y 1, w z 1", "r y null, w x 2, w z 2")],
  ["read skew", concurrent("w x 1, w y 1", "r x null, r y 1")],
  ["non-repeatable read", concurrent("w x 1", "r x null, r x 1")],
  ["dirty read", concurrent("w x 1, w x 2", "r x 1")],
  ["circular information flow", concurrent("w x 1, r y 2", "w y 2, r x 1")],
  ["long fork", concurrent("w x 1", "w y 1", "r x 1, r y null", "r y 1, r x null")],
  ["read-only transaction anomaly", concurrent("r y null, w x 1", "w y 1", "r y 1, r x null")],
  [undefined, concurrent("w x 1, w y 1", "r y 1, w z 1", "r z 1, r x null")],
])("gives the common name %s to a register anomaly of that shape (%#)", (name, history) => {
  const { valid, anomalies } = checkHistory(history, { model: "rw-register" });
  expect([valid, anomalies[0]!.commonName]).toEqual([false, name]);
});

test("names a lost update, and the read that shows the order of its appends", () => {
  const history = concurrent("r x [], append x 2", "append x 1", "r x [1,2]");
  const [anomaly] = checkHistory(history, { model: "list-append" }).anomalies;
  expect(anomaly).toMatchObject({ commonName: "lost update", events: [3, 4, 5] });
  expect(anomaly!.what).toContain("after it, because T2 read 1 before 2");
});

test("draws a cycle", () => {
  expect(checkHistory(WRITE_SKEW, { model: "rw-register" }).explanation).toContain(`
    +-> T1 r y null, w x 2
    |    |  rw: did not see 1 in key "y", written by
    |    v
    |   T0 r x null, w y 1
    |    |  rw: did not see 2 in key "x", written by
    +----+
`);
});

test("draws a long cycle of long keys within 80 columns", () => {
  const keys = Array.from({ length: 30 }, (_, at) => `${"k".repeat(40)}${at}`);
  const steps = keys.map((key, at) => `r ${key} null, w ${keys.at(at - 1)} 1`);
  const { explanation } = checkHistory(concurrent(...steps), { model: "rw-register" });
  const drawn = explanation.split("\n").filter((line) => /^ {4}[+|]/.test(line));
  expect(drawn.join("\n")).toContain("19 more transactions");
  expect(Math.max(...drawn.map(({ length }) => length))).toBeLessThanOrEqual(80);
});
