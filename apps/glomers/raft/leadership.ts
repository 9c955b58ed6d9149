/**
 * Leader state: follower progress, replication and pending reads. Each follower has at most one
 * batch in flight, and new entries wait for the next batch.
 *
 * @module
 */
import type { AppendResponse, RaftMessage } from "./messages.ts";
import { FollowerProgress, reachedByMajority } from "./progress.ts";
import { RaftReads } from "./reads.ts";
import type { RaftState } from "./state.ts";

/**
 * Maximum number of entries per message (about 100 kB). It lets a lagging follower catch up in a
 * few round trips.
 */
const BATCH_MAX = 1000;

/**
 * Number of heartbeat intervals after which an unacknowledged batch is considered lost. The
 * resulting timeout must exceed the round-trip time.
 */
const RESEND_HEARTBEATS = 2;

export interface LeadershipOptions<Ticket> {
  readonly term: number;
  readonly peers: readonly string[];
  readonly state: Pick<RaftState, "commit" | "log" | "snapshot">;
  readonly heartbeatMs: number;
  /** A follower that has been unresponsive for this long receives only heartbeats. */
  readonly silentMs: number;
  readonly send: (to: string, message: RaftMessage) => void;
  readonly readable: (ticket: Ticket, index: number) => void;
}

export class Leadership<Ticket> {
  readonly #options: LeadershipOptions<Ticket>;
  readonly #followers: ReadonlyMap<string, FollowerProgress>;
  readonly #reads = new RaftReads<Ticket>();
  #round = 0;

  constructor(options: LeadershipOptions<Ticket>, nowMs: number) {
    this.#options = options;
    const next = options.state.log.lastIndex + 1;
    this.#followers = new Map(
      options.peers.map((peer) => [peer, new FollowerProgress(next, nowMs)]),
    );
  }

  /**
   * Returns whether a majority of members has responded since the given time. A leader steps down
   * if not.
   */
  hasMajoritySince(ms: number): boolean {
    return this.#majority(Infinity, ({ lastResponseMs }) => lastResponseMs) >= ms;
  }

  /** Highest log index stored by a majority. */
  get writtenByMajority(): number {
    return this.#majority(this.#options.state.log.lastIndex, ({ match }) => match);
  }

  /** Sends heartbeats and retransmits lost batches. */
  tick(nowMs: number): void {
    for (const [peer, { sentMs }] of this.#followers)
      if (nowMs - sentMs >= this.#options.heartbeatMs) this.send(peer, nowMs);
  }

  replicate(nowMs: number): void {
    for (const [peer, follower] of this.#followers)
      if (!this.#isWaiting(follower, nowMs)) this.send(peer, nowMs);
  }

  /**
   * Sends the commit index to a follower as soon as that follower has stored the committed entry.
   */
  notifyCommit(peer: string, nowMs: number): void {
    const follower = this.#followers.get(peer);
    if (follower === undefined) return;
    const { commit } = this.#options.state;
    follower.notifyIndex = commit;
    // If the follower is still waiting for the batch with the committed entry, it cannot use the
    // commit index yet.
    if (follower.match >= commit || !this.#isWaiting(follower, nowMs)) this.send(peer, nowMs);
  }

  /** Sends a follower its missing entries, a snapshot or a heartbeat. */
  send(peer: string, nowMs: number): void {
    const { term, silentMs, send } = this.#options;
    const { log, commit, snapshot } = this.#options.state;
    const follower = this.#followers.get(peer);
    if (follower === undefined) return;
    const round = ++this.#round;
    follower.sentMs = nowMs;
    const isFree = !this.#isWaiting(follower, nowMs);
    const canSend = isFree && nowMs - follower.lastResponseMs <= silentMs;
    if (canSend && follower.next <= log.base.index && snapshot !== undefined) {
      follower.inFlight = { round, sentMs: nowMs, upTo: snapshot.index };
      send(peer, { type: "raft_install", term, round, snapshot });
      return;
    }
    const prevIndex = Math.max(follower.next - 1, log.base.index);
    const prevTerm = log.termAt(prevIndex)!;
    const entries = canSend ? log.from(prevIndex + 1, BATCH_MAX) : [];
    if (isFree && (entries.length > 0 || prevIndex !== follower.match))
      follower.inFlight = { round, sentMs: nowMs, upTo: prevIndex + entries.length };
    if (Math.min(commit, prevIndex + entries.length) >= follower.notifyIndex)
      follower.notifyIndex = Infinity;
    const fields = { round, prevIndex, prevTerm, entries, commit };
    send(peer, { type: "raft_append", term, ...fields });
  }

  /** Handles an AppendEntries response from the current term. */
  receive(peer: string, response: AppendResponse, nowMs: number): void {
    const follower = this.#followers.get(peer);
    if (follower === undefined) return;
    follower.lastResponseMs = nowMs;
    follower.round = Math.max(follower.round, response.round);
    const isAwaited = follower.inFlight?.round === response.round;
    if (response.agreed) follower.advance(response.index);
    // Only handle a rejection of the in-flight batch. Earlier rejections are stale.
    else if (isAwaited) follower.retreat(response.index);
    if (isAwaited || follower.match >= (follower.inFlight?.upTo ?? Infinity))
      follower.inFlight = undefined;
    this.#confirmReads(nowMs);
    const isBehind = follower.next <= this.#options.state.log.lastIndex;
    const isFree = !this.#isWaiting(follower, nowMs);
    if (follower.match >= follower.notifyIndex || (isBehind && isFree)) this.send(peer, nowMs);
  }

  /**
   * Queues a read. The `readable` callback fires once a majority confirms that this node is still
   * the leader.
   */
  read(ticket: Ticket, nowMs: number): void {
    this.#reads.add(ticket);
    this.beginReads(nowMs);
  }

  /**
   * Starts a round of heartbeats that confirms leadership for the queued reads. Call this whenever
   * the commit index advances.
   */
  beginReads(nowMs: number): void {
    const { term, state } = this.#options;
    const index = state.commit;
    // The commit index may be stale until the leader has committed an entry of its own term.
    if (!this.#reads.areWaiting || state.log.termAt(index) !== term) return;
    this.#reads.begin(this.#round + 1, index);
    for (const peer of this.#followers.keys()) this.send(peer, nowMs);
    this.#confirmReads(nowMs);
  }

  #confirmReads(nowMs: number): void {
    const done = this.#reads.confirm(this.#majority(Infinity, ({ round }) => round));
    if (done === undefined) return;
    for (const ticket of done.tickets) this.#options.readable(ticket, done.index);
    this.beginReads(nowMs);
  }

  #isWaiting({ inFlight }: FollowerProgress, nowMs: number): boolean {
    if (inFlight === undefined) return false;
    return nowMs - inFlight.sentMs < RESEND_HEARTBEATS * this.#options.heartbeatMs;
  }

  #majority(leaderValue: number, of: (follower: FollowerProgress) => number): number {
    return reachedByMajority([leaderValue, ...[...this.#followers.values()].map(of)]);
  }
}
