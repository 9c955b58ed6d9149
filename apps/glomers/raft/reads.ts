/**
 * Reads of a leader without a log entry (Ongaro's thesis, 6.4): it remembers the commit index, and
 * confirms that it is still the leader with a round of heartbeats that begins after the request.
 * The client may read once the entries up to this index are applied. Requests that arrive during a
 * round share the next one.
 *
 * @module
 */

/** What became readable: once everything up to `index` is applied. */
export interface Readable<Ticket> {
  readonly tickets: readonly Ticket[];
  readonly index: number;
}

export class RaftReads<Ticket> {
  #waiting: Ticket[] = [];
  #underWay: (Readable<Ticket> & { readonly round: number }) | undefined;

  add(ticket: Ticket): void {
    this.#waiting.push(ticket);
  }

  /** Whether a round should begin. */
  get areWaiting(): boolean {
    return this.#waiting.length > 0 && this.#underWay === undefined;
  }

  /**
   * A round begins.
   *
   * @param round The number of its first message: no answer to an earlier one counts.
   * @param index Up to where the log is settled.
   */
  begin(round: number, index: number): void {
    this.#underWay = { round, index, tickets: this.#waiting };
    this.#waiting = [];
  }

  /** @param round That a majority has answered, or a later one. */
  confirm(round: number): Readable<Ticket> | undefined {
    const done = this.#underWay;
    if (done === undefined || round < done.round) return undefined;
    this.#underWay = undefined;
    return done;
  }
}
