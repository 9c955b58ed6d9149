/**
 * The reference model of maps with expiring entries. It extends the rules of history.ts with time:
 * a write must be absent once the reader's mesh time reaches its deadline, and present before that
 * unless its TTL has really elapsed. No other node's clock appears in this rule.
 *
 * @module
 */
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { Fail } from "./guarantees.ts";
import { countContributions, includes, type Transaction, type Write } from "./history.ts";

/** The documented bound on the error of a deadline. Nodes store an expired write this much longer. */
export const SKEW_BOUND_MS = 1000;

export const EXPIRY_RULES = ["last", "sum", "max"] as const;

/** The way in which a map combines writes. `last` is a plain map. */
export type ExpiryRule = (typeof EXPIRY_RULES)[number];

/** A node's knowledge and time at one moment. */
export interface ExpiryView {
  readonly seen: VersionVector;
  readonly meshMs: number;
  /** The simulator's time, which clock faults do not affect. */
  readonly trueMs: number;
}

/** The expiry times of one write, or of all additions to one contribution. */
interface Lifetime {
  /** Mesh time from which reads omit the write. */
  readonly deadlineMs: number;
  /** True time from which any node may discard the write. */
  readonly reclaimAtMs: number;
}

interface TimedWrite extends Write {
  readonly lifetime: Lifetime;
  /** The deadline that the write would have had on its own. */
  readonly requestedDeadlineMs: number;
  readonly hasReplacedPermanent: boolean;
}

const FOREVER: Lifetime = { deadlineMs: Infinity, reclaimAtMs: Infinity };

/** All writes and deletes of one key. Values are positive integers. */
export class ExpiringKey {
  readonly rule: ExpiryRule;
  readonly key: string;
  readonly #writes: TimedWrite[] = [];

  constructor(rule: ExpiryRule, key: string) {
    this.rule = rule;
    this.key = key;
  }

  /** Number of writes that had a TTL. */
  get expiringWrites(): number {
    return this.#writes.filter((write) => !isPermanent(write)).length;
  }

  /** Returns false if a clock step has made it ambiguous which contribution an addition joins. */
  canWrite(writer: string, view: ExpiryView): boolean {
    const writes = this.#contributionOf(writer, view);
    return writes.every((each) => isRetained(each, view) && each.lifetime === writes[0]!.lifetime);
  }

  write(
    transaction: Transaction,
    view: ExpiryView,
    value: number,
    ttlMs: number | undefined,
  ): void {
    const requested = lifetimeOf(view, ttlMs);
    const contribution =
      ttlMs === undefined
        ? this.#live(view.seen).filter(isPermanent)
        : this.#contributionOf(transaction.writer, view);
    if (this.rule === "max" && value <= this.#merge(contribution)) return;
    const replaced = { last: this.#live(view.seen), max: contribution, sum: [] }[this.rule];
    remove(replaced, transaction, view);
    this.#writes.push({
      transaction,
      value,
      removedBy: [],
      lifetime: contribution[0]?.lifetime ?? requested,
      requestedDeadlineMs: requested.deadlineMs,
      hasReplacedPermanent: replaced.some(isPermanent),
    });
  }

  delete(transaction: Transaction, view: ExpiryView): void {
    remove(this.rule === "sum" ? this.#unexpired(view) : this.#live(view.seen), transaction, view);
  }

  /** Checks the siblings of a plain key, or the single value of a merged one. */
  checkRead(view: ExpiryView, actual: readonly number[], fail: Fail): void {
    const allowed = [...new Set([...this.#unexpired(view), ...this.#overdueAdditions(view)])];
    const required = allowed.filter((write) => isRetained(write, view));
    const read = `reads [${actual.join(", ")}] at expiring ${this.rule}/${this.key}`;
    if (!this.#covers(actual, this.#read(required)))
      fail("no_early_expiry", `${read}, expected at least [${this.#read(required).join(", ")}]`);
    else if (!this.#covers(this.#read(allowed), actual))
      fail(
        this.#covers(this.#read(this.#live(view.seen)), actual)
          ? "no_late_expiry"
          : "no_resurrection",
        `${read}, expected at most [${this.#read(allowed).join(", ")}]`,
      );
  }

  /** Yields each expiring write that a read tests, with a description of the case. */
  *casesOf(view: ExpiryView): Generator<[write: Write, description: string]> {
    for (const write of this.#live(view.seen)) {
      if (isPermanent(write)) continue;
      if (!isExpired(write, view)) {
        yield [write, isRetained(write, view) ? "present" : "undecidable"];
        continue;
      }
      yield [write, "absent"];
      if (write.hasReplacedPermanent) yield [write, "absent, replaced value not revived"];
      if (view.meshMs < write.requestedDeadlineMs) yield [write, "absent at the first deadline"];
    }
  }

  /** Returns whether any write has a deadline in the given range of mesh time. */
  hasDeadlineBetween(startMs: number, endMs: number): boolean {
    return this.#writes.some(
      ({ lifetime: { deadlineMs } }) => startMs <= deadlineMs && deadlineMs <= endMs,
    );
  }

  /** Returns the number of entries that a node may store once every TTL has elapsed. */
  entriesMax(seen: VersionVector): number {
    return this.rule === "sum"
      ? countContributions(this.#writes.filter(isPermanent))
      : this.#live(seen).filter(isPermanent).length;
  }

  #live(seen: VersionVector): TimedWrite[] {
    return this.#writes.filter(
      ({ transaction, removedBy }) =>
        includes(seen, transaction) && !removedBy.some((removal) => includes(seen, removal)),
    );
  }

  #unexpired(view: ExpiryView): TimedWrite[] {
    return this.#live(view.seen).filter((write) => !isExpired(write, view));
  }

  /**
   * Returns the additions to a sum that have outlived their TTL because of a wrong clock. They may
   * count even if they were deleted, because the record of the delete has the same TTL.
   */
  #overdueAdditions(view: ExpiryView): TimedWrite[] {
    if (this.rule !== "sum") return [];
    return this.#writes.filter(
      (write) =>
        includes(view.seen, write.transaction) &&
        !isExpired(write, view) &&
        !isRetained(write, view),
    );
  }

  /** Returns a writer's expiring additions that have not reached their deadline. */
  #contributionOf(writer: string, view: ExpiryView): TimedWrite[] {
    if (this.rule === "last") return [];
    return this.#unexpired(view).filter(
      (write) => write.transaction.writer === writer && !isPermanent(write),
    );
  }

  #read(writes: readonly Write[]): number[] {
    if (this.rule === "last") return writes.map(({ value }) => value);
    return writes.length === 0 ? [] : [this.#merge(writes)];
  }

  #merge(writes: readonly Write[]): number {
    const values = writes.map(({ value }) => value);
    return this.rule === "sum" ? values.reduce((a, b) => a + b, 0) : Math.max(0, ...values);
  }

  /** Returns whether one read contains everything that another one does. */
  #covers(larger: readonly number[], smaller: readonly number[]): boolean {
    return smaller.every((value) =>
      larger.some((other) => (this.rule === "last" ? other === value : other >= value)),
    );
  }
}

function lifetimeOf({ meshMs, trueMs }: ExpiryView, ttlMs: number | undefined): Lifetime {
  if (ttlMs === undefined) return FOREVER;
  return { deadlineMs: Math.ceil(meshMs + ttlMs), reclaimAtMs: trueMs + ttlMs + SKEW_BOUND_MS };
}

/** Records a removal, except of writes that the removing node may have discarded already. */
function remove(writes: readonly TimedWrite[], transaction: Transaction, view: ExpiryView): void {
  for (const write of writes) if (isRetained(write, view)) write.removedBy.push(transaction);
}

function isPermanent({ lifetime }: TimedWrite): boolean {
  return lifetime === FOREVER;
}

function isExpired({ lifetime }: TimedWrite, { meshMs }: ExpiryView): boolean {
  return meshMs >= lifetime.deadlineMs;
}

function isRetained({ lifetime }: TimedWrite, { trueMs }: ExpiryView): boolean {
  return trueMs < lifetime.reclaimAtMs;
}
