/**
 * Matches responses to queries using a query ID, which the peer includes in the last message of its
 * response. Without the ID, a duplicated or late response would trigger the next query twice, and
 * traffic would double on every round trip.
 *
 * @module
 */

/**
 * Number of distinct query IDs. One byte is enough, because far fewer than 256 responses are ever
 * in flight.
 */
const ID_COUNT = 256;

export class QueryTracker {
  #id = 0;
  #waiting = false;

  /** Starts a query and returns its ID. Responses to earlier queries no longer match. */
  start(): number {
    this.#waiting = true;
    this.#id = (this.#id + 1) % ID_COUNT;
    return this.#id;
  }

  /** Completes the current query. Returns false for a stale or duplicate response. */
  complete(id: number): boolean {
    if (!this.#waiting || id !== this.#id) return false;
    this.#waiting = false;
    return true;
  }
}
