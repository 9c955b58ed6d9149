/**
 * Register transactions that execute locally without coordination. Reads observe one snapshot plus
 * the transaction's own writes. Writes share one hybrid logical clock timestamp and replicate as a
 * unit (see txn_register.ts).
 *
 * The latest timestamp wins on every node, so writes are totally ordered, transactions read only
 * earlier writes, and there are no cycles (G0, G1c). Aborted and intermediate writes are never
 * visible (G1a, G1b), which gives read committed. Transactions are never partially visible, which
 * gives read atomic (Bailis, Fekete, Ghodsi, Hellerstein and Stoica 2014, "Scalable Atomic
 * Visibility with RAMP Transactions"). Lost updates are possible because replicas lag.
 *
 * @module
 */
import { TxnRegister } from "../../../crdt/types/txn_register.ts";
import { parseJson, stringifyJson } from "../../../lib/json.ts";

/** A read (with a `null` value) or a write. Keys may be any JSON value. */
export type TxnStep = readonly [f: "r" | "w", key: unknown, value: unknown];

export class TxnReplica {
  readonly registers: TxnRegister;

  /** @param name Writer name that is unique across nodes and restarts. */
  constructor(name: string) {
    this.registers = new TxnRegister(name);
  }

  /**
   * Executes and commits a transaction atomically.
   *
   * @returns The operations with read values filled in; `null` for registers that were never
   *   written.
   */
  execute(operations: readonly TxnStep[], nowMs: number): TxnStep[] {
    const written = new Map<string, Uint8Array>();
    const results = operations.map((operation): TxnStep => {
      const [f, key, value] = operation;
      const register = stringifyJson(key);
      if (f === "r") return [f, key, decode(written.get(register) ?? this.registers.get(register))];
      written.set(register, encode(value));
      return operation;
    });
    if (written.size > 0) this.registers.commit(written, nowMs);
    return results;
  }
}

/** Validates a request's operations. Returns `undefined` if they are malformed. */
export function parseTransaction(txn: unknown): readonly TxnStep[] | undefined {
  return Array.isArray(txn) && txn.every(isOperation) ? txn : undefined;
}

function isOperation(value: unknown): value is TxnStep {
  if (!Array.isArray(value) || value.length !== 3) return false;
  return value[0] === "r" || value[0] === "w";
}

function encode(value: unknown): Uint8Array {
  return new TextEncoder().encode(stringifyJson(value));
}

function decode(bytes: Uint8Array | undefined): unknown {
  return bytes === undefined ? null : parseJson(new TextDecoder().decode(bytes));
}
