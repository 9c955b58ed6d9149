/**
 * The leader's replication state for each follower.
 *
 * @module
 */

/** Entries in flight to a follower. */
export interface AppendBatch {
  readonly round: number;
  readonly sentMs: number;
  readonly upTo: number;
}

export class FollowerProgress {
  /** Index of the next log entry to send. */
  next: number;
  /** Highest index known to be replicated on the follower. */
  match = 0;
  /** Sequence number of the latest message that the follower has acknowledged. */
  round = 0;
  lastResponseMs: number;
  /** Time at which the last message was sent to the follower. */
  sentMs = -Infinity;
  /** The in-flight batch, which must be acknowledged before another is sent. */
  inFlight: AppendBatch | undefined;

  /**
   * Commit index to send once the follower has stored that entry, or Infinity if none is pending.
   */
  notifyIndex = Infinity;

  constructor(next: number, nowMs: number) {
    this.next = next;
    this.lastResponseMs = nowMs;
  }

  /** Records that the follower's log matches up to `index`. Stale responses have no effect. */
  advance(index: number): void {
    this.match = Math.max(this.match, index);
    this.next = Math.max(this.next, this.match + 1);
  }

  /** Moves `next` back after a rejected append, using the follower's hint. */
  retreat(index: number): void {
    this.next = Math.max(this.match + 1, Math.min(this.next - 1, index + 1));
  }
}

/** Returns the quorum size. Any two quorums overlap. */
export function majorityOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

/**
 * Returns the highest value that a majority has reached. `values` has one entry per member,
 * including the leader.
 */
export function reachedByMajority(values: readonly number[]): number {
  return values.toSorted((a, b) => b - a)[majorityOf(values.length) - 1]!;
}
