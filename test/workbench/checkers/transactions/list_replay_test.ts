import { expect, test } from "vitest";
import { LEVELS } from "../../../../workbench/checkers/transactions/levels.ts";
import { checkListAppend } from "../../../../workbench/checkers/transactions/list_append.ts";
import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import { runs, seedFor } from "../../../support/runs.ts";
import { satisfies } from "./definitions.ts";
import { concurrently, type Micro, serially } from "./histories.ts";
import { randomTransactions, transactionEvents } from "./small_histories.ts";

const append = (element: number): Micro => ["append", "x", element];
const read = (...list: number[]): Micro => ["r", "x", list];

test("proves only models that brute force accepts, and every strictly serializable history", () => {
  const random = seededRandom(seedFor("list replay"));
  for (let run = 0; run < runs(400, 20_000); run++) {
    const session = run % 2 === 1;
    const transactions = randomTransactions(random, "append", 3 + randomBelow(random, 3), session);
    const history = transactionEvents(transactions).map((event) => ({ ...event, session }));
    const { proven = [] } = checkListAppend(history, { mode: "strict", models: ["serializable"] });
    const expected = satisfies(transactions, "strict-serializable", true)
      ? [...LEVELS.keys()]
      : proven;
    expect(proven, JSON.stringify(history)).toEqual(
      expected.filter((model) => satisfies(transactions, model, true)),
    );
  }
});

test.each([
  [
    "reorders a transaction's appends",
    serially([append(1), append(2), append(3)], [read(2, 1, 3)]),
  ],
  ["omits a transaction's last append", serially([append(1), append(2)], [read(1)])],
  ["returns its own later append", serially([read(1), append(1)])],
  ["returns a failed append", concurrently([[append(1)], [read(1)]], [0])],
  ["misses a completed append", serially([append(1)], [read()])],
])("rejects a read that %s, although the data dependencies have no cycle", (_, history) => {
  expect(checkListAppend(history, { mode: "strict" }).valid).toBe(false);
});

test("proves a history whose graph connects many readers and writers through hubs", () => {
  const transactions = Array.from({ length: 200 }, (_, t) => [t % 2 === 0 ? append(t) : read()]);
  const { proven } = checkListAppend(concurrently(transactions), { mode: "strict" });
  expect(proven).toContain("strict-serializable");
});
