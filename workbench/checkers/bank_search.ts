/**
 * Decides whether a bank's transfers and reads are linearizable from some opening balances.
 *
 * The general linearizability search tries every order of concurrent transfers, which is too slow
 * for realistic histories. Transfers commute, so this search moves from read to read and only asks
 * which transfers account for the difference. That is a subset sum problem, so it has a step limit.
 *
 * @module
 */
import type { Verdict } from "./history.ts";
import { VisitedStates } from "./search_limits.ts";

interface Timed {
  readonly invokedAt: number;
  /** Index of the `ok` event, or Infinity if the outcome is unknown. */
  readonly completedAt: number;
}

export interface BankRead extends Timed {
  /** The balance of each account, by account number. */
  readonly balances: readonly number[];
}

export interface BankTransfer extends Timed {
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

/** A partial linearization that ends with a read, or that has no read yet. */
export interface BankProgress {
  readonly lastRead: BankRead | undefined;
  readonly readCount: number;
  /** The reads that real-time order allows to be linearized next, starting with the earliest to complete. */
  readonly reads: readonly BankRead[];
  /** The transfers that may come before the next read. */
  readonly transfers: readonly BankTransfer[];
  /** Index of the first operation that is neither linearized nor listed here. */
  readonly next: number;
}

/** Default step limit. Reaching it takes a few seconds. */
const STEPS_MAX = 200_000_000;
/** The cost of remembering one operation of a partial linearization. */
const STEPS_PER_STORED = 10;
/** Memory limit on the transfers that the ways to reach the first read list, in total. */
const OPENING_TRANSFERS_MAX = 40_000_000;

/**
 * Searches for a linearization, and returns the verdict with the longest partial one.
 *
 * @param operations The successful reads and the transfers that did not fail, in invocation order.
 */
export function searchBank(
  operations: readonly (BankRead | BankTransfer)[],
  stepsMax: number = STEPS_MAX,
): { readonly valid: Verdict; readonly furthest: BankProgress } {
  // Enough indeterminate transfers explain almost anything, so first allow few between two reads.
  for (let indeterminateMax = 1, steps = stepsMax; ; indeterminateMax *= 2) {
    const search = new BankSearch(operations, indeterminateMax, steps);
    const isFound = search.run();
    const { furthest, isExhaustive } = search;
    steps = search.steps;
    if (isFound || steps <= 0) return { valid: isFound || "unknown", furthest };
    if (isExhaustive) return { valid: false, furthest };
  }
}

/** A read and the transfers that lead to it. */
type Move = readonly [read: BankRead | undefined, transfers: readonly BankTransfer[]];

class BankSearch {
  steps: number;
  furthest: BankProgress;
  /** Whether the limit on indeterminate transfers has not excluded anything. */
  isExhaustive = true;
  readonly #operations: readonly (BankRead | BankTransfer)[];
  readonly #indeterminateMax: number;

  constructor(
    operations: readonly (BankRead | BankTransfer)[],
    indeterminateMax: number,
    steps: number,
  ) {
    this.#operations = operations;
    this.#indeterminateMax = indeterminateMax;
    this.steps = steps;
    const empty = { lastRead: undefined, readCount: 0, reads: [], transfers: [], next: 0 };
    const start = this.#after(empty, [undefined, []]);
    const firstAt = Math.min(...start.reads.map(({ invokedAt }) => invokedAt));
    this.furthest = this.#after(start, [undefined, completedBefore(start.transfers, firstAt)]);
  }

  run(): boolean {
    const seen = new VisitedStates();
    const isNew = ({ lastRead, reads, transfers, next }: BankProgress): boolean => {
      const pending = [...reads, ...transfers].map(({ invokedAt }) => invokedAt);
      this.steps -= STEPS_PER_STORED * (1 + pending.length);
      return seen.add([lastRead?.invokedAt, next, pending].join());
    };
    // Any transfers may precede the first read, because the opening balances are unknown.
    const openings = [this.furthest];
    for (const opening of openings) {
      const { reads, transfers } = opening;
      const stack = reads
        .toReversed()
        .map((read) => this.#after(opening, [read, completedBefore(transfers, read.invokedAt)]));
      while (stack.length > 0) {
        const progress = stack.pop()!;
        if (progress.reads.length === 0) return true;
        if (this.steps <= 0) return false;
        if (!isNew(progress)) continue;
        if (progress.readCount > this.furthest.readCount) this.furthest = progress;
        for (const move of this.#moves(progress).toReversed())
          stack.push(this.#after(progress, move));
      }
      for (const transfer of transfers) {
        const applied = [transfer, ...completedBefore(transfers, transfer.invokedAt)];
        const other = this.#after(opening, [undefined, applied]);
        if (isNew(other)) openings.push(other);
      }
      if (openings.length * transfers.length > OPENING_TRANSFERS_MAX) {
        this.steps = 0;
        return false;
      }
    }
    return false;
  }

  /** Applies a move, and admits the operations that began before a remaining read completed. */
  #after(progress: BankProgress, [read, applied]: Move): BankProgress {
    const isApplied = new Set(applied);
    const reads = progress.reads.filter((other) => other !== read);
    const transfers = progress.transfers.filter((transfer) => !isApplied.has(transfer));
    let { next } = progress;
    for (let limit = reads[0]?.completedAt ?? Infinity; next < this.#operations.length; next++) {
      const operation = this.#operations[next]!;
      if (operation.invokedAt > limit) break;
      if ("amount" in operation) transfers.push(operation);
      else {
        reads.push(operation);
        limit = Math.min(limit, operation.completedAt);
      }
    }
    reads.sort((a, b) => a.completedAt - b.completedAt);
    this.steps -= reads.length + transfers.length;
    const readCount = progress.readCount + Number(read !== undefined);
    return { lastRead: read, readCount, reads, transfers, next };
  }

  /**
   * Returns the moves to a next read, most likely first. A move is omitted if it includes all
   * transfers of another, because its additional transfers could as well follow the other's read.
   */
  #moves({ lastRead, reads, transfers }: BankProgress): Move[] {
    let moves: Move[] = [];
    const extend = (
      read: BankRead,
      chosen: readonly BankTransfer[],
      skipped: readonly BankTransfer[],
    ): void => {
      this.steps -= 1 + transfers.length + chosen.length * moves.length;
      const lastAt = Math.max(read.invokedAt, ...chosen.map(({ invokedAt }) => invokedAt));
      const applied = new Set([...chosen, ...completedBefore(transfers, lastAt)]);
      if (this.steps <= 0 || skipped.some((transfer) => applied.has(transfer))) return;
      if (moves.some(([, other]) => other.every((transfer) => applied.has(transfer)))) return;
      const missing = read.balances.map((balance, at) => balance - lastRead!.balances[at]!);
      for (const { from, to, amount } of applied) {
        missing[from]! += amount;
        missing[to]! -= amount;
      }
      let unused = transfers.filter((each) => !applied.has(each) && !skipped.includes(each));
      if (indeterminateCount(chosen) >= this.#indeterminateMax && indeterminateCount(unused) > 0) {
        this.isExhaustive = false;
        unused = unused.filter(({ completedAt }) => completedAt < Infinity);
      }
      const options = fewestOptions(missing, unused);
      if (options === undefined) {
        moves = moves.filter(([, other]) => ![...applied].every((each) => other.includes(each)));
        moves.push([read, [...applied]]);
      }
      for (const [at, option] of options?.entries() ?? [])
        extend(read, [...chosen, option], [...skipped, ...options!.slice(0, at)]);
    };
    for (const read of reads) extend(read, [], []);
    return moves.sort(
      ([, a], [, b]) => indeterminateCount(a) - indeterminateCount(b) || a.length - b.length,
    );
  }
}

/**
 * Returns a short list of transfers of which at least one is needed to supply the `missing` change
 * of each account. It is empty if the change is impossible, and undefined if nothing is missing.
 */
function fewestOptions(
  missing: readonly number[],
  transfers: readonly BankTransfer[],
): BankTransfer[] | undefined {
  let fewest: BankTransfer[] | undefined;
  for (const [account, change] of missing.entries()) {
    if (change === 0) continue;
    const options = transfers.filter(({ from, to }) => (change > 0 ? to : from) === account);
    if (options.reduce((sum, { amount }) => sum + amount, 0) < Math.abs(change)) return [];
    if (options.length < (fewest?.length ?? Infinity)) fewest = options;
  }
  return fewest;
}

function completedBefore(transfers: readonly BankTransfer[], at: number): BankTransfer[] {
  return transfers.filter(({ completedAt }) => completedAt < at);
}

function indeterminateCount(transfers: readonly BankTransfer[]): number {
  return transfers.reduce((count, { completedAt }) => count + Number(completedAt === Infinity), 0);
}
