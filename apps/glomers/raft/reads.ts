/**
 * Linearizable reads using ReadIndex (Ongaro's thesis, section 6.4). The leader records its commit
 * index and confirms its leadership with a new round of heartbeats. The read proceeds once the log
 * has been applied up to that index. Reads that arrive during a round are batched into the next
 * round.
 *
 * @module
 */

/** Reads that may proceed once the entries up to `index` are applied. */
export interface Readable<Ticket> {
  readonly tickets: readonly Ticket[];
  readonly index: number;
}

export class RaftReads<Ticket> {
  #waiting: Ticket[] = [];
  #inFlight: (Readable<Ticket> & { readonly round: number }) | undefined;

  add(ticket: Ticket): void {
    this.#waiting.push(ticket);
  }

  /** Whether reads are queued and no leadership confirmation is in progress. */
  get areWaiting(): boolean {
    return this.#waiting.length > 0 && this.#inFlight === undefined;
  }

  /**
   * Starts a round of heartbeats to confirm leadership for the queued reads.
   *
   * @param round Sequence number of the first heartbeat. Responses to earlier messages do not
   *   count.
   * @param index Current commit index.
   */
  begin(round: number, index: number): void {
    this.#inFlight = { round, index, tickets: this.#waiting };
    this.#waiting = [];
  }

  /**
   * Returns the reads that are now confirmed, if any.
   *
   * @param round Highest round acknowledged by a majority.
   */
  confirm(round: number): Readable<Ticket> | undefined {
    const done = this.#inFlight;
    if (done === undefined || round < done.round) return undefined;
    this.#inFlight = undefined;
    return done;
  }
}
