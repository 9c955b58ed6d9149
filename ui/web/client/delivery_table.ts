/**
 * Stores message deliveries in typed arrays with a time index. Allocating a million objects instead
 * would take about a second.
 *
 * @module
 */
import { type DeliveryOutcome, DELIVERY_OUTCOMES } from "./delivery_outcome.ts";

/** Transmission of one copy of a message from sender to receiver. */
export interface Delivery {
  readonly message: number;
  readonly fromS: number;
  readonly toS: number;
  readonly outcome: DeliveryOutcome;
  /** Whether this copy is a duplicate created by the network. */
  readonly isCopy: boolean;
}

/**
 * Number of consecutive deliveries per group. Time range queries skip whole groups that lie outside
 * the range.
 */
const GROUP_SIZE = 256;

const FIRST_LOSS = DELIVERY_OUTCOMES.indexOf("loss");

/** Deliveries in order of completion. Only the first `count` entries of each column are valid. */
export class DeliveryTable {
  count = 0;
  messages = new Uint32Array(GROUP_SIZE);
  fromS = new Float64Array(GROUP_SIZE);
  toS = new Float64Array(GROUP_SIZE);
  /** Outcome of each delivery, as an index into {@linkcode DELIVERY_OUTCOMES}. */
  #outcomes = new Uint8Array(GROUP_SIZE);
  #copies = new Uint8Array(GROUP_SIZE);
  /** Earliest send time in each block of `GROUP_SIZE` consecutive deliveries. */
  readonly #startedS: number[] = [];
  /** Latest arrival time in each block of `GROUP_SIZE` consecutive deliveries. */
  readonly #endedS: number[] = [];

  add(message: number, fromS: number, toS: number, outcome: number, isCopy: boolean): void {
    const delivery = this.count++;
    if (delivery === this.messages.length) this.#grow();
    this.messages[delivery] = message;
    this.fromS[delivery] = fromS;
    this.toS[delivery] = toS;
    this.#outcomes[delivery] = outcome;
    this.#copies[delivery] = isCopy ? 1 : 0;
    if (delivery % GROUP_SIZE === 0) {
      this.#startedS.push(fromS);
      this.#endedS.push(toS);
      return;
    }
    const group = this.#startedS.length - 1;
    if (fromS < this.#startedS[group]!) this.#startedS[group] = fromS;
    if (toS > this.#endedS[group]!) this.#endedS[group] = toS;
  }

  at(delivery: number): Delivery {
    return {
      message: this.messages[delivery]!,
      fromS: this.fromS[delivery]!,
      toS: this.toS[delivery]!,
      outcome: DELIVERY_OUTCOMES[this.#outcomes[delivery]!]!,
      isCopy: this.#copies[delivery] === 1,
    };
  }

  isLost(delivery: number): boolean {
    return this.#outcomes[delivery]! >= FIRST_LOSS;
  }

  /** Returns the indexes of the deliveries that overlap the time range. */
  within(fromS: number, toS: number): number[] {
    const found: number[] = [];
    for (const [group, startedS] of this.#startedS.entries()) {
      if (startedS > toS || this.#endedS[group]! < fromS) continue;
      const last = Math.min(this.count, (group + 1) * GROUP_SIZE);
      for (let delivery = group * GROUP_SIZE; delivery < last; delivery++) {
        if (this.toS[delivery]! >= fromS && this.fromS[delivery]! <= toS) found.push(delivery);
      }
    }
    return found;
  }

  /** Returns a `Delivery` object for each delivery that overlaps the time range. */
  list(fromS = 0, toS = Infinity): Delivery[] {
    return this.within(fromS, toS).map((delivery) => this.at(delivery));
  }

  #grow(): void {
    const length = 2 * this.messages.length;
    this.messages = copyInto(new Uint32Array(length), this.messages);
    this.fromS = copyInto(new Float64Array(length), this.fromS);
    this.toS = copyInto(new Float64Array(length), this.toS);
    this.#outcomes = copyInto(new Uint8Array(length), this.#outcomes);
    this.#copies = copyInto(new Uint8Array(length), this.#copies);
  }
}

function copyInto<Column extends Float64Array | Uint32Array | Uint8Array>(
  column: Column,
  values: Column,
): Column {
  column.set(values);
  return column;
}
