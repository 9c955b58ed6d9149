/**
 * What a leader knows about its followers.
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
  /** The next entry to send. */
  next: number;
  /** The follower certainly has the leader's log up to here. */
  match = 0;
  /** The last round that it answered, and when it answered anything. */
  round = 0;
  heardMs: number;
  /** When the last message was sent. */
  sentMs = -Infinity;
  /** What it was sent that has to be answered before more is sent. */
  waiting: AppendBatch | undefined;

  /** It must be informed when this entry is committed and it has it; Infinity: none. */
  wants = Infinity;

  constructor(next: number, nowMs: number) {
    this.next = next;
    this.heardMs = nowMs;
  }

  /** It has the leader's log up to there. Answers may come late. */
  agree(index: number): void {
    this.match = Math.max(this.match, index);
    this.next = Math.max(this.next, this.match + 1);
  }

  /** It does not have what it was sent entries after, but perhaps this one. */
  retreat(index: number): void {
    this.next = Math.max(this.match + 1, Math.min(this.next - 1, index + 1));
  }
}

/** Members that are enough: any two such groups share one. */
export function majorityOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

/** The highest value that a majority has reached. Each member has one, the leader too. */
export function reachedByMajority(values: readonly number[]): number {
  return values.toSorted((a, b) => b - a)[majorityOf(values.length) - 1]!;
}
