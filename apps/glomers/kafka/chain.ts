/**
 * A shared log of blocks from which every node derives the same per-key logs (Balakrishnan et al.
 * 2012, "CORFU: A Shared Log Design for Flash Clusters"). Each block is a batch of one node's
 * requests, and nodes compete to create the next block in the store. Offsets are derived from the
 * block order rather than stored.
 *
 * @module
 */
import { KeyLogs } from "./logs.ts";

/** A batch of requests appended to the chain atomically. */
export interface Block {
  /**
   * Unique block id, which lets a node recognize its own block even if the response to its write
   * was lost.
   */
  readonly id: string;
  readonly records: readonly (readonly [key: string, message: unknown])[];
  /** The commit requests in this block. Each maps keys to the offsets to commit. */
  readonly commits: readonly Readonly<Record<string, number>>[];
}

/** Results of the send and commit requests in one block, in request order. */
export interface Outcome {
  readonly offsets: readonly number[];
  /** Whether each commit request succeeded. Commits are all-or-nothing. */
  readonly committed: readonly boolean[];
}

export class Chain {
  readonly logs = new KeyLogs();
  #length = 0;

  /** Number of blocks applied so far, which is also the index of the next block. */
  get length(): number {
    return this.#length;
  }

  /**
   * Applies the next block: appends its records, then commits its offsets. A commit is rejected if
   * an offset is past the end of its log.
   */
  apply({ records, commits }: Block): Outcome {
    this.#length += 1;
    const offsets = records.map(([key, message]) => this.logs.append(key, message));
    const committed = commits.map((each) => this.logs.commitAll(new Map(Object.entries(each))));
    return { offsets, committed };
  }
}
