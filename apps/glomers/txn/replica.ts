/**
 * Transactions on registers that a node carries out at once, without asking other nodes. All reads
 * see one state and the transaction's own writes. The writes are committed together with one
 * timestamp of a hybrid clock, later than all that was seen here, and they reach other nodes
 * together (txn_register.ts).
 *
 * The write with the latest timestamp wins at every node. So writes have one order, a transaction
 * only reads writes that are earlier in it, and there are no cycles (G0, G1c). Writes that were not
 * committed, or that the same transaction replaced, are never visible (G1a, G1b): this is read
 * committed. Transactions are also never visible in part: read atomic (Bailis, Fekete, Ghodsi,
 * Hellerstein and Stoica 2014, "Scalable Atomic Visibility with RAMP Transactions"). Lost updates
 * are possible: two transactions may both read the same value and write, because nodes lag behind.
 *
 * @module
 */
import { TxnRegister } from "../../../robots/crdt/txn_register.ts";
import { parseJson, stringifyJson } from "../../../robots/engine/json.ts";

/** A read with `null`, or a write. Keys are any JSON, mostly numbers. */
export type TxnStep = readonly [f: "r" | "w", key: unknown, value: unknown];

export class TxnReplica {
  readonly registers: TxnRegister;

  /** @param name Of this incarnation of the node, which must be the only one to use it. */
  constructor(name: string) {
    this.registers = new TxnRegister(name);
  }

  /**
   * Carries out a transaction, as a whole and for good.
   *
   * @returns Its operations; reads have their values, `null` for registers that were never written.
   */
  perform(operations: readonly TxnStep[], nowMs: number): TxnStep[] {
    const written = new Map<string, Uint8Array>();
    const performed = operations.map((operation): TxnStep => {
      const [f, key, value] = operation;
      const register = stringifyJson(key);
      if (f === "r")
        return [f, key, decoded(written.get(register) ?? this.registers.get(register))];
      written.set(register, encoded(value));
      return operation;
    });
    if (written.size > 0) this.registers.commit(written, nowMs);
    return performed;
  }
}

/** The operations of a request; `undefined` when it is no transaction. */
export function parseTransaction(txn: unknown): readonly TxnStep[] | undefined {
  return Array.isArray(txn) && txn.every(isOperation) ? txn : undefined;
}

function isOperation(value: unknown): value is TxnStep {
  if (!Array.isArray(value) || value.length !== 3) return false;
  return value[0] === "r" || value[0] === "w";
}

function encoded(value: unknown): Uint8Array {
  return new TextEncoder().encode(stringifyJson(value));
}

function decoded(bytes: Uint8Array | undefined): unknown {
  return bytes === undefined ? null : parseJson(new TextDecoder().decode(bytes));
}
