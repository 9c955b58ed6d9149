/**
 * Lets the coordinator check that the survivors in each component of a disconnected graph know the
 * same words, from one number per process.
 *
 * The survivors of a component form a cycle. Each hashes its words once with its own index, and once
 * with that of its successor. If all agree, every hash occurs twice, so the XOR of all is zero.
 * Otherwise, it is zero with a probability of 2⁻³².
 *
 * @module
 */
import type { SurvivorComponents } from "../../lib/faults/permanent_crashes.ts";
import { KeyedRandom } from "../../lib/random.ts";
import type { Bitset } from "../secret/bitset.ts";

export class AgreementChecksum {
  readonly components: number;
  readonly #successors: Int32Array;
  readonly #draws = new KeyedRandom("agreement");

  constructor({ count, labels }: SurvivorComponents) {
    const successors = Int32Array.from(labels.keys());
    const firsts = new Map<number, number>();
    for (const [robot, label] of labels.entries()) {
      const first = firsts.getOrInsert(label, robot);
      successors[robot] = successors[first]!;
      successors[first] = robot;
    }
    this.components = count;
    this.#successors = successors;
  }

  /** Returns the part of the checksum that the survivor with this zero-based index contributes. */
  of(robot: number, known: Bitset): number {
    const words = known.toBytes().reduce((hash, byte) => this.#hash(hash, byte), 0);
    return this.#hash(words, robot) ^ this.#hash(words, this.#successors[robot]!);
  }

  #hash(a: number, b: number): number {
    this.#draws.select(a, b);
    return (this.#draws.next() * 2 ** 32) | 0;
  }
}
