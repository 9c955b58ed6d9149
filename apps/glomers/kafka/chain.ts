/**
 * One chain of blocks for all keys, from which every node computes the same logs. A block holds the
 * requests of one node in a short period; the node that creates block n in the store decides the
 * next part of the order. Offsets are not stored: they follow from the order of the blocks. It is a
 * shared log (Balakrishnan et al. 2012, "CORFU: A Shared Log Design for Flash Clusters").
 *
 * @module
 */
import { KeyLogs } from "./logs.ts";

/** The requests that a node adds to the chain at once. */
export interface Block {
  /** Unique, so that a node recognizes its own block even if the reply to its write was lost. */
  readonly id: string;
  readonly records: readonly (readonly [key: string, message: unknown])[];
  /** One for each request. */
  readonly commits: readonly Readonly<Record<string, number>>[];
}

/** The results of the requests in a block, in its order. */
export interface Outcome {
  readonly offsets: readonly number[];
  /** Whether a commit was carried out: all of it, or nothing. */
  readonly committed: readonly boolean[];
}

export class Chain {
  readonly logs = new KeyLogs();
  #length = 0;

  /** The number of the next block. */
  get length(): number {
    return this.#length;
  }

  /** Takes the next block. Commits come after its records; one beyond what was sent is refused. */
  apply({ records, commits }: Block): Outcome {
    this.#length += 1;
    const offsets = records.map(([key, message]) => this.logs.append(key, message));
    const committed = commits.map((asked) => {
      const all = Object.entries(asked);
      const isRight = all.every(([key, offset]) => this.logs.reaches(key, offset));
      if (isRight) for (const [key, offset] of all) this.logs.commit(key, offset);
      return isRight;
    });
    return { offsets, committed };
  }
}
