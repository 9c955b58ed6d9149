/**
 * Finds the reads that reveal the order of appends. An anomaly that relies on that order is proved
 * only together with such a read.
 *
 * @module
 */
import type { Json } from "../history.ts";
import { formatValue } from "./format.ts";
import { type ListOrders, same } from "./list_orders.ts";
import type { Transactions } from "./transactions.ts";

/** A read that shows one element of a list to precede another. */
export interface OrderProof {
  readonly witness: number;
  /** A clause that says what the witness read. */
  readonly because: string;
}

interface PrefixRead {
  readonly reader: number;
  readonly length: number;
}

export class ListWitnesses {
  readonly #transactions: Transactions;
  readonly #orders: ListOrders;
  /** The reads that agree with each key's longest read. Only a history with an anomaly needs them. */
  #reads: PrefixRead[][] | undefined;

  constructor(transactions: Transactions, orders: ListOrders) {
    this.#transactions = transactions;
    this.#orders = orders;
  }

  /**
   * Cites the shortest read that shows the order of two elements.
   *
   * @param earlier An element of the key's longest read.
   * @param later An element that follows it there, or is missing there.
   * @param preferred The transactions that the explanation names anyway.
   */
  prove(key: number, earlier: Json, later: Json, preferred: readonly number[]): OrderProof {
    const longest = this.#orders.longest[key]!;
    const laterAt = longest.findIndex((element) => same(element, later));
    const lengthMin = laterAt === -1 ? longest.length : laterAt + 1;
    const reads = this.#readsOf(key).filter(({ length }) => length >= lengthMin);
    const { reader } =
      reads.find((read) => preferred.includes(read.reader)) ??
      reads.reduce((shortest, read) => (read.length < shortest.length ? read : shortest));
    const order =
      laterAt === -1
        ? `without ${formatValue(later)}, and a list grows only at its end`
        : `before ${formatValue(later)}`;
    return { witness: reader, because: `T${reader} read ${formatValue(earlier)} ${order}` };
  }

  #readsOf(name: number): readonly PrefixRead[] {
    if (this.#reads === undefined) {
      const { count, start, key, keys } = this.#transactions;
      this.#reads = keys.map(() => []);
      for (let reader = 0; reader < count; reader++) {
        for (let m = start[reader]!; m < start[reader + 1]!; m++) {
          const length = this.#orders.prefix[m]!;
          if (length > 0) this.#reads[key[m]!]!.push({ reader, length });
        }
      }
    }
    return this.#reads[name]!;
  }
}
