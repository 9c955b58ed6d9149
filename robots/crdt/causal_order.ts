/**
 * Causal delivery, using an incremental form of Kahn's topological sort (1962). Each blocked author
 * is indexed by the dependency it is waiting for, so a delivery rechecks only the authors it may
 * unblock.
 *
 * Events in a dependency cycle, which only a faulty author can create, are never delivered.
 *
 * @module
 */
import { type VersionVector, versionOf } from "./version_vector.ts";

export interface Ordered {
  readonly author: string;
  /** Position of this event among its author's events, starting at 1. */
  readonly seq: number;
  /**
   * The event's dependencies. Maps each other author to the sequence number of the last event that
   * must be delivered before this one.
   */
  readonly after: VersionVector;
}

interface Waiting {
  /** The author whose next event is blocked. */
  readonly author: string;
  /** Sequence number of the missing dependency. */
  readonly seq: number;
}

/** Queue that releases each event once its dependencies have been delivered. */
export class CausalOrder<Event extends Ordered> {
  readonly #find: (author: string, seq: number) => Event | undefined;
  readonly #delivered = new Map<string, number>();
  readonly #frontier = new Map<string, number>();
  /**
   * Authors whose next event can be delivered. Sorted in descending order so that `pop()` returns
   * the lowest name.
   */
  readonly #ready: string[] = [];
  /**
   * Authors whose next event is waiting for another event, grouped by the author of the awaited
   * event.
   */
  readonly #waiting = new Map<string, Waiting[]>();

  constructor(find: (author: string, seq: number) => Event | undefined) {
    this.#find = find;
  }

  get ready(): boolean {
    return this.#ready.length > 0;
  }

  /** Delivered events that no other delivered event depends on, by author. */
  get frontier(): VersionVector {
    return this.#frontier;
  }

  /** Returns the last delivered sequence number of each author. */
  delivered(): VersionVector {
    return new Map(this.#delivered);
  }

  /** Registers a newly stored event. Must be called exactly once per event. */
  register(author: string, seq: number): void {
    if (seq === versionOf(this.#delivered, author) + 1) this.#schedule(author);
  }

  take(limit: number): Event[] {
    const taken: Event[] = [];
    while (taken.length < limit && this.ready) {
      const event = this.#next(this.#ready.pop()!)!;
      taken.push(event);
      this.#deliver(event);
    }
    return taken;
  }

  #next(author: string): Event | undefined {
    return this.#find(author, versionOf(this.#delivered, author) + 1);
  }

  #deliver({ author, seq, after }: Ordered): void {
    this.#delivered.set(author, seq);
    for (const [other, last] of after) {
      if (versionOf(this.#frontier, other) <= last) this.#frontier.delete(other);
    }
    this.#frontier.set(author, seq);
    const waiting = this.#waiting.get(author) ?? [];
    this.#waiting.delete(author);
    const stillWaiting = waiting.filter((waiter) => waiter.seq > seq);
    if (stillWaiting.length > 0) this.#waiting.set(author, stillWaiting);
    for (const waiter of waiting) if (waiter.seq <= seq) this.#schedule(waiter.author);
    this.#schedule(author);
  }

  /** Marks the next event of `author`, if any, as ready or as blocked on a dependency. */
  #schedule(author: string): void {
    const event = this.#next(author);
    if (event === undefined) return;
    for (const [other, seq] of event.after) {
      if (versionOf(this.#delivered, other) >= seq) continue;
      const waiting = this.#waiting.get(other);
      if (waiting === undefined) this.#waiting.set(other, [{ author, seq }]);
      else waiting.push({ author, seq });
      return;
    }
    insertDescending(this.#ready, author);
  }
}

function insertDescending(names: string[], name: string): void {
  let low = 0;
  let high = names.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (names[middle]! > name) low = middle + 1;
    else high = middle;
  }
  names.splice(low, 0, name);
}
