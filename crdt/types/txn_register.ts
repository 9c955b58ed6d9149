/**
 * Transactional last-writer-wins registers. Each transaction is a single entry and is joined
 * atomically, so readers never see a partial transaction.
 *
 * ```text
 * key     node, "/", number of the transaction, from 1 (ordered_number.ts)
 * entry   key, time (hybrid_logical_clock.ts), write count, each with its register and
 *         value, by ascending register
 * ```
 *
 * A transaction is retained while it is the latest for at least one register. States still form a
 * join-semilattice: a state maps each register to its latest transaction, transactions are totally
 * ordered, the join is the per-register maximum, and a product of chains is a lattice. Dropping a
 * fully superseded transaction changes no maximum.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { type ByteReader, type ByteWriter, equalBytes } from "../../lib/bytes.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";
import {
  compareStamps,
  HybridLogicalClock,
  isAhead,
  readTime,
  type HlcTimestamp,
  writeTime,
} from "../../lib/hybrid_logical_clock.ts";
import { numberedKey, parseNumberedKey } from "./ordered_number.ts";

interface Transaction {
  readonly stamp: HlcTimestamp;
  /** Per-node sequence number. */
  readonly number: number;
  /** Written values, sorted by register name. */
  readonly writes: ReadonlyMap<string, Uint8Array>;
}

/** Minimum encoded size of a write: the length prefixes of the register name and the value. */
const WRITE_BYTES_MIN = 2;

/**
 * Last-writer-wins registers with atomic multi-register writes. Any replica can commit without
 * coordination (Bailis, Davidson, Fekete, Ghodsi, Hellerstein and Stoica 2013, "Highly Available
 * Transactions").
 *
 * After a restart, a node must restore all of its transactions or use a new name. Replicas reject a
 * reused sequence number as a conflict.
 *
 * @example
 * ```ts
 * import { TxnRegister } from "./txn_register.ts";
 * const registers = new TxnRegister("a");
 * registers.commit(new Map([["x", Uint8Array.of(1)], ["y", Uint8Array.of(2)]]), 0);
 * registers.commit(new Map([["x", Uint8Array.of(3)]]), 0);
 * console.log(registers.get("x"), registers.size); // Uint8Array(1) [ 3 ] 2
 * registers.commit(new Map([["y", Uint8Array.of(4)]]), 0);
 * console.log([...registers.keys()]); // [ 'a/a2', 'a/a3' ]
 * ```
 */
export class TxnRegister extends EntryMap<Transaction> {
  /** Name of this replica. */
  readonly node: string;
  readonly #clock: HybridLogicalClock;
  /** The latest transaction that wrote each register. */
  readonly #latest = new Map<string, Transaction>();
  /** Reference count per transaction: the number of registers that still hold its writes. */
  readonly #refCounts = new Map<Transaction, number>();
  /** The highest sequence number of this node's transactions, including restored ones. */
  #lastNumber = 0;

  /**
   * Creates an empty replica.
   *
   * @param node Unique name of this replica.
   * @throws InvalidValueError if `node` is empty.
   */
  constructor(node: string) {
    super();
    this.#clock = new HybridLogicalClock(node);
    this.node = this.#clock.node;
    if (node === "") throw new InvalidValueError("node name must not be empty");
  }

  /**
   * Applies `writes` atomically, superseding all locally known writes to those registers.
   *
   * @param writes Values by register name. The values are copied.
   * @param nowMs Local time in Unix milliseconds.
   * @returns The timestamp of the transaction.
   * @throws InvalidValueError if `writes` is empty, `nowMs` is not finite, or this node has
   *   committed 2^53 - 1 transactions.
   */
  commit(writes: ReadonlyMap<string, Uint8Array>, nowMs: number): HlcTimestamp {
    if (writes.size === 0) {
      throw new InvalidValueError("cannot commit transaction: it has no writes");
    }
    if (this.#lastNumber === Number.MAX_SAFE_INTEGER) {
      throw new InvalidValueError(
        `cannot commit transaction: node "${this.node}" has used all 2^53 - 1 sequence numbers`,
      );
    }
    const number = this.#lastNumber + 1;
    const stamp = this.#clock.next(nowMs);
    // Replace lone surrogates in register names, as UTF-8 encoding does, so that names with the
    // same encoding refer to the same register.
    const normalized = new Map(
      [...writes].map(([register, value]) => [register.toWellFormed(), value]),
    );
    const ascending = new Map([...normalized].sort(([a], [b]) => (a < b ? -1 : 1)));
    this.put(numberedKey(this.node, number), { stamp, number, writes: ascending });
    return stamp;
  }

  /**
   * Returns the value of `register`, or `undefined` if it was never written. Do not modify the
   * returned bytes.
   */
  get(register: string): Uint8Array | undefined {
    const name = register.toWellFormed();
    return this.#latest.get(name)?.writes.get(name);
  }

  /** Returns the timestamp of the latest transaction that wrote `register`, if any. */
  stampOf(register: string): HlcTimestamp | undefined {
    return this.#latest.get(register.toWellFormed())?.stamp;
  }

  /** Returns the names of all written registers, sorted by UTF-16 code units. */
  registers(): string[] {
    return [...this.#latest.keys()].sort();
  }

  protected override joinValues(
    local: Transaction | undefined,
    remote: Transaction,
    nowMs: number,
  ): JoinResult<Transaction> {
    if (local !== undefined) {
      return equalTransactions(local, remote) ? { value: local } : { refused: "conflict" };
    }
    let isLatest = false;
    for (const register of remote.writes.keys()) {
      const latest = this.#latest.get(register);
      isLatest ||= latest === undefined || compareTransactions(remote, latest) > 0;
    }
    if (!isLatest) return { value: undefined };
    return isAhead(remote.stamp, nowMs) ? { refused: "ahead" } : { value: remote };
  }

  protected override put(key: string, { stamp, number, writes: borrowed }: Transaction): void {
    const writes = new Map<string, Uint8Array>();
    for (const [register, value] of borrowed) writes.set(register, new Uint8Array(value));
    const transaction = { stamp, number, writes };
    this.#clock.observe(stamp);
    super.put(key, transaction);
    if (stamp.node === this.node) this.#lastNumber = Math.max(this.#lastNumber, number);
    for (const register of writes.keys()) {
      const before = this.#latest.get(register);
      if (before !== undefined && compareTransactions(transaction, before) < 0) continue;
      this.#latest.set(register, transaction);
      this.#refCounts.set(transaction, (this.#refCounts.get(transaction) ?? 0) + 1);
      if (before !== undefined) this.#release(before);
    }
  }

  protected override writeValue(writer: ByteWriter, { stamp, writes }: Transaction): void {
    writeTime(writer, stamp);
    writer.number(writes.size);
    for (const [register, value] of writes) writer.text(register).bytes(value);
  }

  protected override readValue(reader: ByteReader, key: string): Transaction {
    const { name: node = "", number = 0 } = parseNumberedKey(key) ?? {};
    const stamp = { ...readTime(reader), node };
    const writes = new Map<string, Uint8Array>();
    let last: string | undefined;
    for (let left = reader.count(WRITE_BYTES_MIN); left > 0 && reader.ok; left--) {
      const register = reader.text();
      if (last !== undefined && register <= last) reader.fail();
      writes.set(register, reader.bytes());
      last = register;
    }
    if (node === "" || number === 0 || writes.size === 0) reader.fail();
    return { stamp, number, writes };
  }

  /**
   * Decrements the reference count of `transaction`, and removes the transaction when the count
   * reaches zero.
   */
  #release(transaction: Transaction): void {
    const left = this.#refCounts.get(transaction)! - 1;
    this.#refCounts.set(transaction, left);
    if (left > 0) return;
    this.#refCounts.delete(transaction);
    this.drop(numberedKey(transaction.stamp.node, transaction.number));
  }
}

/**
 * Compares by timestamp. On a tie, which only a faulty node can cause, the higher sequence number
 * wins.
 */
function compareTransactions(a: Transaction, b: Transaction): number {
  return compareStamps(a.stamp, b.stamp) || a.number - b.number;
}

function equalTransactions(a: Transaction, b: Transaction): boolean {
  if (compareStamps(a.stamp, b.stamp) !== 0 || a.writes.size !== b.writes.size) return false;
  for (const [register, value] of a.writes) {
    const other = b.writes.get(register);
    if (other === undefined || !equalBytes(value, other)) return false;
  }
  return true;
}
