/**
 * The reference model of the durable collections. It records every update, and computes the exact
 * result of a read from the set of transactions that the reader has seen (Burckhardt et al. 2014,
 * "Replicated Data Types: Specification, Verification, Optimality").
 *
 * @module
 */
import { type VersionVector, versionOf } from "../../../lib/version_vector.ts";
import type { Fail, Guarantee } from "./guarantees.ts";

/** The updates that a client makes in one tick. The mesh replicates them atomically. */
export interface Transaction {
  /** Node ID and generation of the client, such as `r1#2`. */
  readonly writer: string;
  /** One-based position among the writer's transactions. */
  readonly seq: number;
  /** The transactions that the client had seen, including this one. */
  readonly seen: VersionVector;
}

export interface Write {
  readonly transaction: Transaction;
  readonly value: number;
  readonly removedBy: Transaction[];
}

interface Semantics {
  /** Whether a write is added to the values that it has observed, instead of replacing them. */
  readonly accumulates?: boolean;
  /** Combines the values of a key. Without it, a read returns all of them. */
  readonly merge?: (a: number, b: number) => number;
}

/** The collections that the workload uses. */
export const COLLECTION_NAMES = [
  "hot",
  "unique",
  "bulk",
  "counter",
  "sum",
  "max",
  "flags",
  "set",
  "log",
] as const;

export type CollectionName = (typeof COLLECTION_NAMES)[number];

const SUM: Semantics = { accumulates: true, merge: (a, b) => a + b };

const SEMANTICS: Readonly<Record<CollectionName, Semantics>> = {
  hot: {},
  unique: {},
  bulk: {},
  counter: SUM,
  sum: SUM,
  max: { merge: Math.max },
  flags: { merge: (a, b) => a | b },
  set: { merge: (a) => a },
  log: { accumulates: true },
};

/** Describes the first transaction of `required` that `seen` lacks, if there is one. */
export function findMissing(seen: VersionVector, required: VersionVector): string | undefined {
  for (const [writer, seq] of required)
    if (versionOf(seen, writer) < seq)
      return describe({ writer, seq: versionOf(seen, writer) + 1 });
  return undefined;
}

/** The transactions of all clients. */
export class History {
  readonly #byWriter = new Map<string, Transaction[]>();
  readonly #models = new Map(COLLECTION_NAMES.map((name) => [name, new CollectionModel(name)]));

  model(name: CollectionName): CollectionModel {
    return this.#models.get(name)!;
  }

  /** Starts the next transaction of a writer that has seen `past`. */
  begin(writer: string, past: VersionVector): Transaction {
    const earlier = this.#byWriter.get(writer) ?? [];
    const seq = earlier.length + 1;
    const transaction = { writer, seq, seen: new Map(past).set(writer, seq) };
    earlier.push(transaction);
    this.#byWriter.set(writer, earlier);
    return transaction;
  }

  /** Checks that a node's view has only grown, and includes the dependencies of all additions. */
  checkProgress(before: VersionVector, after: VersionVector, fail: Fail): void {
    const forgotten = findMissing(after, before);
    if (forgotten) return fail("causal_order", `no longer has ${forgotten}`);
    for (const [writer, seq] of after) {
      if (seq === versionOf(before, writer)) continue;
      const transaction = this.#byWriter.get(writer)?.[seq - 1];
      if (!transaction) return fail("no_lost_write", `has lost a progress marker of ${writer}`);
      const missing = findMissing(after, transaction.seen);
      if (missing)
        fail("causal_order", `has ${describe(transaction)} without the earlier ${missing}`);
    }
  }
}

/** All writes and deletes in one collection. Values are positive integers. */
class CollectionModel {
  readonly #name: CollectionName;
  readonly #semantics: Semantics;
  readonly #writes = new Map<string, Write[]>();

  constructor(name: CollectionName) {
    this.#name = name;
    this.#semantics = SEMANTICS[name];
  }

  /** Every key that was ever written. */
  get keys(): string[] {
    return [...this.#writes.keys()];
  }

  write(transaction: Transaction, key: string, value: number): void {
    const { accumulates, merge } = this.#semantics;
    let stored = value;
    if (!accumulates) {
      const [current] = this.read(transaction.seen, key);
      if (merge && current !== undefined) stored = merge(current, value);
      // Only a set writes an unchanged value again, which protects it from concurrent deletes.
      if (stored === current && this.#name !== "set") return;
      this.delete(transaction, key);
    }
    const writes = this.#writes.get(key) ?? [];
    writes.push({ transaction, value: stored, removedBy: [] });
    this.#writes.set(key, writes);
  }

  /** Removes the values of `key` that the transaction has seen, except those in `kept`. */
  delete(transaction: Transaction, key: string, kept: readonly number[] = []): void {
    for (const write of this.#live(transaction.seen, key))
      if (!kept.includes(write.value)) write.removedBy.push(transaction);
  }

  /** Returns the values that a node must read after seeing exactly the given transactions. */
  read(seen: VersionVector, key: string): number[] {
    const { merge } = this.#semantics;
    const values = this.#live(seen, key).map(({ value }) => value);
    return merge && values.length > 0 ? [values.reduce((a, b) => merge(a, b))] : values;
  }

  /** Compares a node's values, in any order, with the result of {@linkcode read}. */
  checkRead(seen: VersionVector, key: string, actual: readonly number[], fail: Fail): void {
    const expected = this.read(seen, key);
    if (actual.length === expected.length && expected.every((each) => actual.includes(each)))
      return;
    fail(
      this.#classify(seen, key, actual, expected),
      `reads [${actual.join(", ")}] at ${this.#name}/${key}, expected [${expected.join(", ")}]`,
    );
  }

  /** Returns the number of entries that a node may store for this collection. */
  entriesMax(seen: VersionVector): number {
    let count = 0;
    for (const [key, writes] of this.#writes)
      count += this.#semantics === SUM ? countContributions(writes) : this.#live(seen, key).length;
    return count;
  }

  #live(seen: VersionVector, key: string): Write[] {
    return this.#observed(seen, key).filter(
      ({ removedBy }) => !removedBy.some((removal) => includes(seen, removal)),
    );
  }

  #observed(seen: VersionVector, key: string): Write[] {
    return this.#writes.get(key)?.filter(({ transaction }) => includes(seen, transaction)) ?? [];
  }

  /** Returns the guarantee that best explains a wrong read. */
  #classify(
    seen: VersionVector,
    key: string,
    actual: readonly number[],
    expected: readonly number[],
  ): Guarantee {
    const observed = this.#observed(seen, key).map(({ value }) => value);
    if (this.#semantics === SUM) {
      const total = observed.reduce((a, b) => a + b, 0);
      if ((actual[0] ?? 0) > total) return "at_most_once";
      return expected[0] === total ? "no_lost_write" : "observed_reset";
    }
    if (this.#name === "set") return "add_wins";
    if (this.#semantics.merge) return "merge_rule";
    if (actual.some((value) => observed.includes(value) && !expected.includes(value)))
      return "no_resurrection";
    if (expected.some((value) => !actual.includes(value))) return "no_lost_write";
    return new Set(actual).size < actual.length ? "at_most_once" : "causal_order";
  }
}

/** Counts one contribution per writer, plus one baseline for each client that has reset it. */
export function countContributions(writes: readonly Write[]): number {
  const pairs = writes.flatMap(({ transaction, removedBy }) =>
    [transaction, ...removedBy].map(({ writer }) => `${transaction.writer} ${writer}`),
  );
  return new Set(pairs).size;
}

/** Returns whether a node has seen a transaction. */
export function includes(seen: VersionVector, { writer, seq }: Transaction): boolean {
  return seq <= versionOf(seen, writer);
}

function describe({ writer, seq }: Pick<Transaction, "writer" | "seq">): string {
  return `transaction ${seq} of ${writer}`;
}
