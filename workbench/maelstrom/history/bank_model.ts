/**
 * The `bank` model: transfers between accounts, and reads of all balances.
 *
 * Jepsen checks each read on its own, so it accepts a bank that loses a transfer or applies one that
 * failed. Strict mode also checks that the transfers explain the balances.
 *
 * @module
 */
import { formatList } from "../../../lib/format.ts";
import { isNumber } from "../../../lib/json.ts";
import {
  type BankProgress,
  type BankRead,
  type BankTransfer,
  searchBank,
} from "../../checkers/bank_search.ts";
import {
  InvalidHistoryError,
  type Json,
  type Operation,
  operationsOf,
} from "../../checkers/history.ts";
import { isList, isRecord } from "../../checkers/json_values.ts";
import { STEP_LIMIT_ADVICE } from "../../checkers/search_limits.ts";
import { clipJson } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { keyOf, limitProblems } from "../workloads/verdicts.ts";
import type { HistoryModel, ModelResult, ModelSettings } from "./model.ts";
import { provingReads } from "./proving_reads.ts";
import { requireAgreement, requireValues } from "./validate.ts";

type Balances = Readonly<Record<string, number>>;

interface Transfer {
  readonly from: Json;
  readonly to: Json;
  readonly amount: number;
}

export const BANK: HistoryModel = {
  operations: ["transfer", "read"],
  options: ["totalAmount", "allowNegativeBalances"],
  check(history, settings) {
    const isStrict = settings.mode === "strict";
    const operations = operationsOf(history);
    const isBalance = isStrict ? isAmount : isNumber;
    requireValues(history, "ok", "read", "a map from accounts to integer balances", (value) =>
      isRecord(value)
        ? Object.values(value).every((balance) => balance === null || isBalance(balance))
        : value === null,
    );
    if (isStrict) for (const operation of operations) requireWellFormed(operation);
    const reads = operations
      .filter(({ f, type }) => f === "read" && type === "ok")
      .toSorted((a, b) => a.completedAt - b.completedAt);
    if (reads.length === 0) return isStrict ? NO_READS : { valid: true, problems: [] };
    const accounts = new Set(Object.keys(reads[0]!.value ?? {}));
    for (const { f, type, argument } of isStrict ? operations : []) {
      if (f !== "transfer" || type !== "ok") continue;
      const { from, to } = argument as unknown as Transfer;
      accounts.add(keyOf(from)).add(keyOf(to));
    }
    const problems = findBadReads(reads, accounts, settings);
    if (problems.length > 0 || !isStrict) return { valid: problems.length === 0, problems };
    return accounts.size === 0 ? NO_READS : checkTransfers(operations, [...accounts], settings);
  },
};

const NO_READS: ModelResult = {
  valid: "unknown",
  problems: [
    {
      anomaly: "never-read",
      what: "no read returned a balance, so nothing was checked",
      events: [],
    },
  ],
};

/** Maximum magnitude of a balance or transfer, so that sums of thousands of them stay exact. */
const AMOUNT_MAX = 2 ** 40;

function isAmount(value: Json | undefined): value is number {
  return typeof value === "number" && Number.isInteger(value) && Math.abs(value) <= AMOUNT_MAX;
}

function requireWellFormed(operation: Operation): void {
  const { f, type, argument, value, invokedAt } = operation;
  const { from = null, to = null, amount, ...others } = isRecord(argument) ? argument : {};
  const isTransfer = from !== null && to !== null && isAmount(amount) && amount >= 0;
  if (f === "transfer" && (!isTransfer || Object.keys(others).length > 0)) {
    const reason = `a transfer must be {from, to, amount} with a non-negative integer amount, got ${clipJson(argument)}`;
    throw new InvalidHistoryError(invokedAt, reason);
  }
  // Jepsen's clients replace the value of a refused transfer with a reason, such as [:negative 2 -1].
  if (type !== "fail" || !isList(value)) requireAgreement(operation);
}

/** Checks each read on its own. Without `totalAmount`, the first read determines the total. */
function findBadReads(
  reads: readonly Operation[],
  accounts: ReadonlySet<string>,
  { mode, totalAmount, allowNegativeBalances }: ModelSettings,
): Anomaly[] {
  const expected = totalAmount ?? totalOf(reads[0]!);
  const source = totalAmount === undefined ? "the first read's " : "";
  const problemOf = (read: Operation): readonly [anomaly: string, what: string] | undefined => {
    const balances = new Map(Object.entries(read.value ?? {}));
    for (const [account, balance] of balances) {
      if (!accounts.has(account))
        return ["unexpected-key", `account ${account}, which the first read does not have`];
      if (balance === null) return ["nil-balance", `no balance for account ${account}`];
    }
    const missing = [...accounts].find((account) => !balances.has(account));
    if (missing !== undefined && mode === "strict")
      return ["missing-account", `balances that omit account ${missing}`];
    if (totalOf(read) !== expected)
      return [
        "wrong-total",
        `balances that add up to ${totalOf(read)} instead of ${source}${expected}`,
      ];
    const negative = [...balances].find(([, balance]) => Number(balance) < 0);
    if (negative === undefined || allowNegativeBalances) return undefined;
    return ["negative-value", `the balance ${clipJson(negative[1])} for account ${negative[0]}`];
  };
  const all = reads.flatMap((read): Anomaly[] => {
    const [anomaly, what] = problemOf(read) ?? [];
    if (anomaly === undefined) return [];
    const isCompared =
      anomaly === "wrong-total"
        ? totalAmount === undefined
        : anomaly === "unexpected-key" || anomaly === "missing-account";
    const events = [...new Set([isCompared ? reads[0]! : read, read])].map(
      ({ completedAt }) => completedAt,
    );
    return [{ anomaly, what: `process ${read.process} read ${what}`, events }];
  });
  return [...Map.groupBy(all, ({ anomaly }) => anomaly)].flatMap(([anomaly, found]) =>
    limitProblems(anomaly, found.length, found),
  );
}

function totalOf({ value }: Operation): number {
  return Object.values(value ?? {}).reduce((sum: number, balance) => sum + Number(balance), 0);
}

/** Maximum number of transfers shown beside the two reads that they do not explain. */
const TRANSFERS_SHOWN_MAX = 8;

/** Checks that the transfers explain the reads, all of which must have every account. */
function checkTransfers(
  operations: readonly Operation[],
  accounts: readonly string[],
  { hasTimeout }: ModelSettings,
): ModelResult {
  const numberOf = new Map(accounts.map((account, at) => [account, at]));
  const possible = operations.flatMap((operation): (BankRead | BankTransfer)[] => {
    const { f, type, argument, value, invokedAt } = operation;
    const times = { invokedAt, completedAt: type === "ok" ? operation.completedAt : Infinity };
    if (type === "fail" || (f === "read" && type !== "ok")) return [];
    if (f === "read")
      return [{ ...times, balances: accounts.map((account) => (value as Balances)[account]!) }];
    const transfer = argument as unknown as Transfer;
    const from = numberOf.get(keyOf(transfer.from));
    const to = numberOf.get(keyOf(transfer.to));
    if (from === undefined || to === undefined || from === to) return [];
    return [{ ...times, from, to, amount: transfer.amount }];
  });
  const { valid, furthest } = searchBank(possible, hasTimeout ? Infinity : undefined);
  if (valid === true) return { valid, problems: [] };
  const lead = "every read has the right total, but";
  const note =
    "If the database may serve stale snapshots, note that --compat checks only Jepsen's invariant, which holds here.";
  if (valid === "unknown") {
    const { where, events } = describeGap(furthest, accounts);
    const what = `${lead} the search for an order of the transfers reached its limit on the way ${where}. ${hasTimeout ? "Use fewer clients." : STEP_LIMIT_ADVICE} ${note}`;
    return { valid, problems: [{ anomaly: "undecided", what, events }] };
  }
  const { finding, events } = explainViolation(possible, furthest, accounts);
  const what = `${lead} no order of the transfers that respects real time ${finding}. ${note}`;
  return { valid, problems: [{ anomaly: "unexplained-balances", what, events }] };
}

/** Step limit for checking a few of the reads. */
const PROOF_STEPS = 2_000_000;

/** Finds reads that the transfers do not explain. There are usually two. */
function explainViolation(
  operations: readonly (BankRead | BankTransfer)[],
  furthest: BankProgress,
  accounts: readonly string[],
): { finding: string; events: number[] } {
  const transfers = operations.filter((operation) => "amount" in operation);
  let progress = furthest;
  const reads = provingReads<BankRead | BankTransfer, BankRead>(
    operations.filter((operation) => "balances" in operation),
    transfers,
    furthest.reads[0]!.completedAt,
    (part) => {
      const result = searchBank(part, PROOF_STEPS);
      if (result.valid === false) progress = result.furthest;
      return result.valid === false;
    },
  );
  const positions = reads.map(({ invokedAt }) => invokedAt);
  if (reads.length > 2)
    return { finding: `explains the reads at events ${formatList(positions)}`, events: positions };
  const { where, deadlines, events } = describeGap(progress, accounts);
  return { finding: `leads ${where}${deadlines}`, events: [...new Set([...positions, ...events])] };
}

/** Describes the two reads between which a search stopped, and the transfers between them. */
function describeGap(
  { lastRead, reads, transfers }: BankProgress,
  accounts: readonly string[],
): { where: string; deadlines: string; events: number[] } {
  const before = lastRead ?? reads[0]!;
  const after = reads[0]!;
  const changes = accounts.flatMap((account, at) => {
    const old = before.balances[at]!;
    const now = after.balances[at]!;
    return old === now ? [] : [`account ${account} went from ${old} to ${now}`];
  });
  const where = `from the read at event ${before.invokedAt} to the read at event ${after.invokedAt} (${changes.join(", ") || "no balance changed"})`;
  // These transfers must have taken effect, so the limit must not hide them behind old timeouts.
  const overdue = transfers.filter(({ completedAt }) => completedAt < after.invokedAt);
  const others = transfers.filter((transfer) => !overdue.includes(transfer));
  const shown = [...others, ...overdue].slice(-TRANSFERS_SHOWN_MAX);
  const events = [before, after, ...shown].map(({ invokedAt }) => invokedAt);
  const deadlines = overdue
    .slice(-TRANSFERS_SHOWN_MAX)
    .map(
      ({ invokedAt }) =>
        `; the transfer at event ${invokedAt} completed before the second read began`,
    );
  return { where, deadlines: deadlines.join(""), events };
}
