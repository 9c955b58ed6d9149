/**
 * The reference model of maps with expiring entries. It extends the rules of history.ts with time:
 * a write must be absent once the reader's mesh time reaches its deadline, and present before that
 * unless its TTL has really elapsed. No other node's clock appears in this rule.
 *
 * A renewal moves both times for the nodes that have seen it, and a node that has missed it must keep
 * the write. A write has *lapsed*, and may disappear everywhere, only if its TTL ended before any node
 * renewed it, or in the documented case of a writer that took a running node for dead.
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

interface Renewal extends Lifetime {
  readonly transaction: Transaction;
}

interface TimedWrite extends Write {
  readonly lifetime: Lifetime;
  /** The renewals that are known to have extended the write. */
  readonly renewals: Renewal[];
  /** The latest deadline that any node may use. A value can carry it ahead of the renewal. */
  deadlineMsMax: number;
  hasLapsed: boolean;
  /** Whether the write may reach a node that its writer does not ask before evicting it. */
  readonly isUnprotected: boolean;
  /** Whether a node has tried to delete or overwrite the write. */
  isTargeted: boolean;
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
  readonly #deadlinesMs: number[] = [];
  /** The transactions that each running generation had seen at its last observation. */
  readonly #seenBy = new Map<string, VersionVector>();
  /** The generations that have seen a write that can be renewed. Each may write a roster entry. */
  readonly witnesses = new Set<string>();

  constructor(rule: ExpiryRule, key: string) {
    this.rule = rule;
    this.key = key;
  }

  /** Number of writes that had a TTL. */
  get expiringWrites(): number {
    return this.#writes.filter((write) => !isPermanent(write)).length;
  }

  /** Adds `writer` to the witnesses if `seen` includes a write that can be renewed. */
  recordWitness(writer: string, seen: VersionVector): void {
    if (this.rule !== "last" || this.witnesses.has(writer)) return;
    if (this.#writes.some((write) => !isPermanent(write) && includes(seen, write.transaction)))
      this.witnesses.add(writer);
  }

  /** Records a node's view, and finds the writes that any node may have evicted by now. */
  observe(writer: string, { seen, trueMs }: ExpiryView): void {
    if (this.rule !== "last") return;
    this.recordWitness(writer, seen);
    const views = [...this.#seenBy.values(), seen];
    for (const write of this.#writes) {
      if (write.hasLapsed || trueMs < write.lifetime.reclaimAtMs) continue;
      write.hasLapsed =
        write.renewals.every(({ reclaimAtMs }) => trueMs >= reclaimAtMs) ||
        (write.isUnprotected &&
          views.some((each) => isLive(write, each) && trueMs >= renewed(write, each).reclaimAtMs));
    }
    this.#seenBy.set(writer, seen);
  }

  /** Records that a generation has ended, and so evicts nothing after `trueMs`. */
  forget(writer: string, trueMs: number): void {
    this.observe(writer, { seen: new Map(), meshMs: 0, trueMs });
    this.#seenBy.delete(writer);
  }

  touch(transaction: Transaction, view: ExpiryView, ttlMs: number): void {
    const lifetime = lifetimeOf(view, ttlMs);
    this.#deadlinesMs.push(lifetime.deadlineMs);
    for (const write of this.#live(view.seen)) {
      if (view.meshMs >= write.deadlineMsMax || lifetime.deadlineMs <= write.deadlineMsMax)
        continue;
      write.deadlineMsMax = lifetime.deadlineMs;
      if (!isExpired(write, view)) write.renewals.push({ ...lifetime, transaction });
    }
  }

  /** Returns false if a clock step has made it ambiguous which contribution an addition joins. */
  canWrite(writer: string, view: ExpiryView): boolean {
    const writes = this.#contributionOf(writer, view);
    return writes.every((each) => isRetained(each, view) && each.lifetime === writes[0]!.lifetime);
  }

  /** @param isUnprotected Whether a node is running that the writer does not list as live. */
  write(
    transaction: Transaction,
    view: ExpiryView,
    value: number,
    ttlMs: number | undefined,
    isUnprotected = false,
  ): void {
    const requested = lifetimeOf(view, ttlMs);
    const contribution =
      ttlMs === undefined
        ? this.#live(view.seen).filter(isPermanent)
        : this.#contributionOf(transaction.writer, view);
    if (this.rule === "max" && value <= this.#merge(contribution)) return;
    const replaced = { last: this.#live(view.seen), max: contribution, sum: [] }[this.rule];
    remove(replaced, transaction, view);
    if (this.rule === "last" && ttlMs !== undefined) this.witnesses.add(transaction.writer);
    const lifetime = contribution[0]?.lifetime ?? requested;
    this.#deadlinesMs.push(lifetime.deadlineMs);
    this.#writes.push({
      transaction,
      value,
      removedBy: [],
      lifetime,
      renewals: [],
      deadlineMsMax: lifetime.deadlineMs,
      hasLapsed: false,
      isUnprotected,
      isTargeted: false,
      requestedDeadlineMs: requested.deadlineMs,
      hasReplacedPermanent: replaced.some(isPermanent),
    });
  }

  delete(transaction: Transaction, view: ExpiryView): void {
    remove(this.rule === "sum" ? this.#unexpired(view) : this.#live(view.seen), transaction, view);
  }

  /** Checks the siblings of a plain key, or the single value of a merged one. */
  checkRead(view: ExpiryView, actual: readonly number[], fail: Fail): void {
    const allowed = this.#possible(view);
    const required = this.#unexpired(view).filter((write) => isRetained(write, view));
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

  /** Returns whether the key can have disappeared for the given reason between two views. */
  explains(kind: "delete" | "expire", before: ExpiryView, after: ExpiryView): boolean {
    const arrived = this.#writes.filter(
      ({ transaction }) => includes(after.seen, transaction) && !includes(before.seen, transaction),
    );
    return [...this.#possible(before), ...arrived].some((write) => {
      // A node cannot always tell a peer's eviction from a delete.
      if (!isRetained(write, after)) return true;
      if (kind === "delete") return write.isTargeted;
      const { deadlineMs, reclaimAtMs } = renewed(write, before.seen);
      return after.meshMs >= deadlineMs || after.trueMs >= reclaimAtMs - SKEW_BOUND_MS;
    });
  }

  /** Yields each expiring write that a read tests, with a description of the case. */
  *casesOf(view: ExpiryView): Generator<[write: Write, description: string]> {
    for (const write of this.#live(view.seen)) {
      if (isPermanent(write)) continue;
      if (!isExpired(write, view)) {
        const isPresent = isRetained(write, view);
        yield [write, isPresent ? "present" : "undecidable"];
        if (isPresent && view.trueMs >= write.lifetime.reclaimAtMs)
          yield [write, "present because of a renewal"];
        continue;
      }
      yield [write, "absent"];
      if (write.hasReplacedPermanent) yield [write, "absent, replaced value not revived"];
      if (view.meshMs < write.requestedDeadlineMs) yield [write, "absent at the first deadline"];
    }
  }

  /** Returns whether any write has a deadline in the given range of mesh time. */
  hasDeadlineBetween(startMs: number, endMs: number): boolean {
    return this.#deadlinesMs.some((deadlineMs) => startMs <= deadlineMs && deadlineMs <= endMs);
  }

  /**
   * Returns the number of entries that a node may store once every TTL has elapsed.
   *
   * @param mayHold Whether the node may be waiting for the renewals of an absent node.
   */
  entriesMax(seen: VersionVector, mayHold = false): number {
    if (mayHold && this.rule === "last")
      return this.#live(seen).reduce((sum, { renewals }) => sum + 1 + renewals.length, 0);
    return this.rule === "sum"
      ? countContributions(this.#writes.filter(isPermanent))
      : this.#live(seen).filter(isPermanent).length;
  }

  #live(seen: VersionVector): TimedWrite[] {
    return this.#writes.filter((write) => isLive(write, seen));
  }

  /** Returns the writes that a read may include. */
  #possible(view: ExpiryView): TimedWrite[] {
    const unexpired = this.#live(view.seen).filter((write) => view.meshMs < write.deadlineMsMax);
    return [...new Set([...unexpired, ...this.#overdueAdditions(view)])];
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

/** Records a removal. If the removing node may have discarded a write already, either outcome is right. */
function remove(writes: readonly TimedWrite[], transaction: Transaction, view: ExpiryView): void {
  for (const write of writes) {
    write.isTargeted = true;
    if (isRetained(write, view)) write.removedBy.push(transaction);
    else write.hasLapsed = true;
  }
}

function isLive({ transaction, removedBy }: TimedWrite, seen: VersionVector): boolean {
  return includes(seen, transaction) && !removedBy.some((removal) => includes(seen, removal));
}

/** Returns the lifetime of a write on a node that has seen the given transactions. */
function renewed({ lifetime, renewals }: TimedWrite, seen: VersionVector): Lifetime {
  return renewals.reduce(
    (latest: Lifetime, { transaction, deadlineMs, reclaimAtMs }) =>
      includes(seen, transaction)
        ? { deadlineMs, reclaimAtMs: Math.max(reclaimAtMs, latest.reclaimAtMs) }
        : latest,
    lifetime,
  );
}

function isPermanent({ lifetime }: TimedWrite): boolean {
  return lifetime === FOREVER;
}

function isExpired(write: TimedWrite, { seen, meshMs }: ExpiryView): boolean {
  return meshMs >= renewed(write, seen).deadlineMs;
}

function isRetained(write: TimedWrite, { seen, trueMs }: ExpiryView): boolean {
  return !write.hasLapsed && trueMs < renewed(write, seen).reclaimAtMs;
}
