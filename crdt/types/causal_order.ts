/**
 * Delivers events in causal order, using an incremental form of Kahn's topological sort (1962).
 * Blocked events are indexed by their missing dependency. After each delivery, only the events that
 * it could have unblocked are checked again.
 *
 * Events in a dependency cycle are never delivered. Only a faulty author can create such a cycle.
 *
 * @module
 */
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";

export interface Ordered {
  readonly author: string;
  /** Position of this event among its author's events, starting at 1. */
  readonly seq: number;
  /**
   * The events that must be delivered before this one, as a map from author to sequence number. The
   * event's own author is not listed.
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
  /** Authors blocked on a missing event, keyed by the author of that event. */
  readonly #waiting = new Map<string, Waiting[]>();

  constructor(find: (author: string, seq: number) => Event | undefined) {
    this.#find = find;
  }

  get ready(): boolean {
    return this.#ready.length > 0;
  }

  /** The causal frontier: delivered events with no delivered successor. Keyed by author. */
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

  /**
   * Checks the dependencies of the next event from `author`, if there is one. Marks the author as
   * ready if they have all been delivered, and as blocked otherwise.
   */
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
