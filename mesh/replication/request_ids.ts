/**
 * Ascending request IDs. They start at a random number, so that a node ignores replies to requests
 * that it sent before a restart.
 *
 * @module
 */
import { type Random, randomBelow } from "../../lib/random.ts";

export class RequestIds {
  readonly #first: number;
  #next: number;

  constructor(random: Random) {
    this.#first = this.#next = randomBelow(random, 2 ** 32) * 2 ** 20;
  }

  next(): number {
    return this.#next++;
  }

  /** Returns whether this instance issued `id`. */
  has(id: number): boolean {
    return id >= this.#first && id < this.#next;
  }
}
