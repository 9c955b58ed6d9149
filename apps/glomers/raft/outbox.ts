/**
 * Tracks a node's pending client requests and when to forward them to the leader.
 *
 * @module
 */

/**
 * Identifies a leader. The term matters because a re-elected leader may have lost earlier requests.
 */
export interface LeaderRef {
  readonly id: string;
  readonly term: number;
}

interface Item<T> {
  readonly value: T;
  sentTo: LeaderRef | undefined;
  sentMs: number;
}

export class RaftOutbox<T> {
  readonly #items = new Map<number, Item<T>>();
  #lastNumber = 0;

  get size(): number {
    return this.#items.size;
  }

  /** Sequence number of the oldest unfinished request. */
  get firstOpen(): number {
    const [first = this.#lastNumber + 1] = this.#items.keys();
    return first;
  }

  /** Queues a request and returns its sequence number, starting at 1. */
  add(value: T): number {
    this.#items.set(++this.#lastNumber, { value, sentTo: undefined, sentMs: -Infinity });
    return this.#lastNumber;
  }

  /**
   * Returns the requests to send now and marks them as sent. A request is due if it has never been
   * sent to this leader or has gone unanswered for `resendMs`.
   */
  due(leader: LeaderRef, resendMs: number, nowMs: number): [number: number, value: T][] {
    const due: [number, T][] = [];
    for (const [number, item] of this.#items) {
      const { sentTo, sentMs } = item;
      const isSameLeader = sentTo?.id === leader.id && sentTo.term === leader.term;
      if (isSameLeader && nowMs - sentMs < resendMs) continue;
      item.sentTo = leader;
      item.sentMs = nowMs;
      due.push([number, item.value]);
    }
    return due;
  }

  /** Removes a finished request and reports whether it was ever sent. */
  take(number: number): { readonly value: T; readonly wasSent: boolean } | undefined {
    const item = this.#items.get(number);
    if (item === undefined) return undefined;
    this.#items.delete(number);
    return { value: item.value, wasSent: item.sentTo !== undefined };
  }
}
