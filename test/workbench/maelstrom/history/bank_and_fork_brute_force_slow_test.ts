/**
 * Compares the `bank` and `long-fork` models with searches that try every order of the operations.
 * The searches follow docs/workbench/models.md and share no code with the models.
 */
import { expect, test } from "vitest";
import type { HistoryEvent, Verdict } from "../../../../workbench/checkers/history.ts";
import { checkHistory } from "../../../../workbench/maelstrom/history/check_history.ts";
import type { CheckOptions } from "../../../../workbench/maelstrom/history/options.ts";
import { type Random, randomBelow, seededRandom } from "../../../../lib/random.ts";
import { HAS_FIXED_SEEDS, runs, seedFor } from "../../../support/runs.ts";
import { allowingNoEvidence } from "../../checkers/evidence.ts";
import { expectProofs } from "../../checkers/proofs.ts";
import { satisfies, type Step, type Txn } from "../../checkers/transactions/definitions.ts";
import {
  eventsOf,
  randomTimings,
  type Timing,
  transactionEvents,
} from "../../checkers/transactions/small_histories.ts";

const HISTORY_COUNT = runs(300, 5000);

/** Compares the verdicts of generated histories with those that `generate` returns with them. */
function expectAgreement(
  options: CheckOptions,
  generate: (random: Random) => readonly [HistoryEvent[], Verdict],
): void {
  const random = seededRandom(seedFor(JSON.stringify(options)));
  const verdicts: Verdict[] = [];
  const types = new Set<string>();
  while (verdicts.length < HISTORY_COUNT) {
    const [history, found] = generate(random);
    const verdict = checkHistory(history, options);
    const { valid } = verdict;
    const expected = allowingNoEvidence(found, verdict, history);
    if (valid !== expected) expect(valid, JSON.stringify(history)).toBe(expected);
    expectProofs(history, options);
    verdicts.push(valid);
    for (const { type } of history) types.add(type);
  }
  if (!HAS_FIXED_SEEDS) return;
  for (const verdict of [true, false])
    expect(verdicts.filter((each) => each === verdict).length).toBeGreaterThan(HISTORY_COUNT / 4);
  expect(types.size).toBe(4);
}

interface BankOperation extends Timing {
  readonly transfer?: { readonly from: number; readonly to: number; readonly amount: number };
  readonly balances?: readonly number[];
}

const TOTAL = 4;

test.each([
  { totalAmount: TOTAL, allowNegativeBalances: false },
  { allowNegativeBalances: false },
  { totalAmount: TOTAL, allowNegativeBalances: true },
])("bank agrees with a brute-force search with the options %o", (options) => {
  expectAgreement({ model: "bank", ...options }, (random) => {
    const operations = randomBank(random, options.allowNegativeBalances);
    const history = eventsOf(operations, ({ transfer, balances }, type) =>
      transfer === undefined
        ? { f: "read", value: type === "ok" ? Object.fromEntries(balances!.entries()) : null }
        : { f: "transfer", value: transfer },
    );
    return [history, bankVerdict(operations, options.totalAmount, options.allowNegativeBalances)];
  });
});

/** Simulates a bank with three accounts that sometimes misreports an outcome or a balance. */
function randomBank(random: Random, allowsNegative: boolean): BankOperation[] {
  let balances = [2, 1, 1];
  const drawTransfer = () => ({
    from: randomBelow(random, 3),
    to: randomBelow(random, 3),
    amount: 1 + randomBelow(random, 2),
  });
  return randomTimings(random, 5 + randomBelow(random, 5))
    .map((timing) => ({ ...timing, at: timing.end - random() * (timing.end - timing.start) * 1.5 }))
    .toSorted((a, b) => a.at - b.at)
    .map((timing, index) => {
      // A history without a transfer has no evidence.
      if (index > 0 && random() < 0.55) {
        const drawn = random();
        const wrong = drawn < 0.03 ? balances.with(0, 3) : moved(balances, drawTransfer());
        return { ...timing, balances: drawn < 0.25 ? wrong : balances };
      }
      const transfer = drawTransfer();
      const next = moved(balances, transfer);
      const isRefused = !allowsNegative && Math.min(...next) < 0 && random() < 0.7;
      const outcome = isRefused && timing.outcome === "ok" ? "fail" : timing.outcome;
      if (!isRefused && random() < { ok: 0.75, info: 0.5, fail: 0.3 }[outcome]) balances = next;
      return { ...timing, outcome, transfer };
    });
}

function moved(
  balances: readonly number[],
  { from, to, amount }: NonNullable<BankOperation["transfer"]>,
): number[] {
  return balances.map((old, at) => old + amount * (Number(at === to) - Number(at === from)));
}

/** Tries every order, with each opening state from which some transfers lead to the first read. */
function bankVerdict(
  all: readonly BankOperation[],
  total: number | undefined,
  allowsNegative: boolean,
): Verdict {
  const possible = all.filter(({ outcome, transfer }) =>
    transfer === undefined ? outcome === "ok" : outcome !== "fail",
  );
  const read = possible.find(({ transfer }) => transfer === undefined)?.balances;
  if (read === undefined) return "unknown";
  if (total !== undefined && read.reduce((a, b) => a + b) !== total) return false;
  if (!allowsNegative && possible.some(({ balances = [] }) => balances.some((each) => each < 0)))
    return false;
  const explains = (balances: readonly number[], rest: readonly BankOperation[]): boolean => {
    const required = rest.filter(({ outcome }) => outcome === "ok");
    if (required.length === 0) return true;
    return rest.some((next) => {
      if (required.some(({ end }) => end < next.start)) return false;
      const others = rest.filter((other) => other !== next);
      if (next.transfer !== undefined) return explains(moved(balances, next.transfer), others);
      return String(next.balances) === String(balances) && explains(balances, others);
    });
  };
  let openings = [read];
  for (const { transfer } of possible) {
    if (transfer === undefined) continue;
    const undo = { ...transfer, amount: -transfer.amount };
    openings = openings.flatMap((balances) => [balances, moved(balances, undo)]);
  }
  return openings.some((opening) => explains(opening, possible));
}

test("long-fork agrees with a brute-force search", () => {
  const keys = ["x", "y", "z"];
  expectAgreement({ model: "long-fork" }, (random) => {
    const timings = randomTimings(random, 6);
    const transactions = timings.map((timing, at): Txn => {
      if (at < keys.length) return { ...timing, steps: [["w", keys[at]!, 1]] };
      const steps = keys
        .toSpliced(randomBelow(random, 2 * keys.length), 1)
        .map((key): Step => ["r", key, random() < 0.5 ? null : random() < 0.99 ? 1 : 2]);
      return { ...timing, steps: random() < 0.5 ? steps : steps.toReversed() };
    });
    const hasEvidence = timings.some(({ outcome }) => outcome === "ok");
    const expected = hasEvidence ? satisfies(transactions, "serializable", false) : "unknown";
    return [transactionEvents(transactions), expected];
  });
});
