/**
 * Every copy's way from sender to receiver, in columns with an index by time: a million objects would take a
 * browser a second to make.
 *
 * @module
 */
import { type Fate, FATES } from "./fates.ts";

/** One copy's way from sender to receiver. */
export interface Way {
  readonly message: number;
  readonly fromS: number;
  readonly toS: number;
  readonly fate: Fate;
  /** Whether the network made this copy. */
  readonly isCopy: boolean;
}

/** Ways that share one entry of the index. */
const GROUP = 256;

const FIRST_LOSS = FATES.indexOf("loss");

/** Columns are longer than what is in them. Ways stand in the order in which they ended. */
export class Ways {
  count = 0;
  messages = new Uint32Array(GROUP);
  fromS = new Float64Array(GROUP);
  toS = new Float64Array(GROUP);
  /** Positions in {@linkcode FATES}. */
  #fates = new Uint8Array(GROUP);
  #copies = new Uint8Array(GROUP);
  /** When the first of each group began, and the last one ended. */
  readonly #beganS: number[] = [];
  readonly #endedS: number[] = [];

  add(message: number, fromS: number, toS: number, fate: number, isCopy: boolean): void {
    const way = this.count++;
    if (way === this.messages.length) this.#grow();
    this.messages[way] = message;
    this.fromS[way] = fromS;
    this.toS[way] = toS;
    this.#fates[way] = fate;
    this.#copies[way] = isCopy ? 1 : 0;
    if (way % GROUP === 0) {
      this.#beganS.push(fromS);
      this.#endedS.push(toS);
      return;
    }
    const group = this.#beganS.length - 1;
    if (fromS < this.#beganS[group]!) this.#beganS[group] = fromS;
    if (toS > this.#endedS[group]!) this.#endedS[group] = toS;
  }

  at(way: number): Way {
    return {
      message: this.messages[way]!,
      fromS: this.fromS[way]!,
      toS: this.toS[way]!,
      fate: FATES[this.#fates[way]!]!,
      isCopy: this.#copies[way] === 1,
    };
  }

  isLost(way: number): boolean {
    return this.#fates[way]! >= FIRST_LOSS;
  }

  /** Those that are under way at some moment from `fromS` to `toS`. */
  within(fromS: number, toS: number): number[] {
    const found: number[] = [];
    for (const [group, beganS] of this.#beganS.entries()) {
      if (beganS > toS || this.#endedS[group]! < fromS) continue;
      const last = Math.min(this.count, (group + 1) * GROUP);
      for (let way = group * GROUP; way < last; way++) {
        if (this.toS[way]! >= fromS && this.fromS[way]! <= toS) found.push(way);
      }
    }
    return found;
  }

  /** As {@linkcode within}, as objects. */
  listed(fromS = 0, toS = Infinity): Way[] {
    return this.within(fromS, toS).map((way) => this.at(way));
  }

  #grow(): void {
    const length = 2 * this.messages.length;
    this.messages = filled(new Uint32Array(length), this.messages);
    this.fromS = filled(new Float64Array(length), this.fromS);
    this.toS = filled(new Float64Array(length), this.toS);
    this.#fates = filled(new Uint8Array(length), this.#fates);
    this.#copies = filled(new Uint8Array(length), this.#copies);
  }
}

function filled<Column extends Float64Array | Uint32Array | Uint8Array>(
  column: Column,
  values: Column,
): Column {
  column.set(values);
  return column;
}
