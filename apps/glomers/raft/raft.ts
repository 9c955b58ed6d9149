/**
 * A Raft member (Ongaro and Ousterhout 2014, "In Search of an Understandable Consensus Algorithm"),
 * with pre-vote, leader step-down and ReadIndex from Ongaro's 2014 thesis (sections 9.6, 6.2 and
 * 6.4). Members agree on one log despite lost, duplicated or delayed messages and restarts.
 *
 * The class is deterministic: the caller supplies time, randomness and I/O. State is persisted
 * before any message that depends on it is sent.
 *
 * @module
 */
import type { Json } from "../../../lib/json.ts";
import { Leadership } from "./leadership.ts";
import type {
  Append,
  AppendResponse,
  Install,
  RaftMessage,
  VoteResponse,
  VoteRequest,
} from "./messages.ts";
import { majorityOf } from "./progress.ts";
import { RaftState, type RaftStateOptions, type StateMachine } from "./state.ts";

/**
 * Maximum number of uncommitted entries. An isolated leader normally steps down before it reaches
 * this limit.
 */
export const UNCOMMITTED_MAX = 10_000;

export interface RaftTiming {
  /** Heartbeat interval. A round trip should take less than two intervals. */
  readonly heartbeatMs: number;
  /** Base election timeout. The actual timeout is random, from one to two times this value. */
  readonly electionMs: number;
}

/** Callbacks that a Raft member uses to send messages and to signal that reads may proceed. */
export interface RaftWorld<Ticket> {
  /** Sends a message without any delivery guarantee. */
  send(to: string, message: RaftMessage): void;
  /** Signals that a read may proceed once the entries up to `index` have been applied. */
  readable(ticket: Ticket, index: number): void;
}

export interface RaftOptions<Ticket> extends RaftStateOptions {
  readonly id: string;
  /** All member ids, including this member's. */
  readonly ids: readonly string[];
  readonly timing: RaftTiming;
  readonly machine: StateMachine;
  readonly world: RaftWorld<Ticket>;
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number;
}

type Role = "follower" | "pre-candidate" | "candidate" | "leader";

export class Raft<Ticket> {
  readonly #options: RaftOptions<Ticket>;
  readonly #peers: readonly string[];
  readonly #state: RaftState;
  #role: Role = "follower";
  #leader: string | undefined;
  #leadership: Leadership<Ticket> | undefined;
  /** Members that granted their vote. */
  #voters = new Set<string>();
  /** Time of the last message from a leader. */
  #leaderContactMs = -Infinity;
  /** Time at which the next election begins. */
  #electionDeadlineMs: number;

  constructor(options: RaftOptions<Ticket>, nowMs: number) {
    const { id, ids, random, timing } = options;
    this.#options = options;
    this.#state = new RaftState(options);
    this.#peers = ids.filter((each) => each !== id);
    // Use a shorter first timeout, since a new cluster has no leader to wait for.
    this.#electionDeadlineMs = nowMs + random() * timing.electionMs;
  }

  get role(): Role {
    return this.#role;
  }

  get term(): number {
    return this.#state.ballot.term;
  }

  /** The current leader, if known. */
  get leader(): string | undefined {
    return this.#leader;
  }

  get state(): Pick<RaftState, "applied" | "commit" | "log" | "snapshot"> {
    return this.#state;
  }

  /** Runs the election and heartbeat timers. Call this every few milliseconds. */
  tick(nowMs: number): void {
    if (this.#leadership === undefined) {
      if (nowMs >= this.#electionDeadlineMs) this.#requestPreVotes(nowMs);
    } else if (this.#leadership.hasMajoritySince(nowMs - this.#options.timing.electionMs)) {
      this.#leadership.tick(nowMs);
    } else {
      this.#becomeFollower(this.term, undefined);
      this.#resetElectionTimer(nowMs);
    }
  }

  /** Handles a message from another member. */
  receive(from: string, message: RaftMessage, nowMs: number): void {
    // Pre-votes carry a prospective term and must not advance the current one.
    const isPreVote =
      message.type === "raft_pre_vote" ||
      (message.type === "raft_pre_vote_answer" && message.granted);
    if (!isPreVote && message.term > this.term) this.#becomeFollower(message.term, undefined);
    switch (message.type) {
      case "raft_pre_vote":
        return this.#onPreVote(from, message, nowMs);
      case "raft_pre_vote_answer":
        return this.#onPreVoteResponse(from, message, nowMs);
      case "raft_vote":
        return this.#onVote(from, message, nowMs);
      case "raft_vote_answer":
        return this.#onVoteResponse(from, message, nowMs);
      case "raft_append":
        return this.#onAppend(from, message, nowMs);
      case "raft_install":
        return this.#onInstall(from, message, nowMs);
      case "raft_append_answer":
        return this.#onAppendResponse(from, message, nowMs);
    }
  }

  /**
   * Appends non-null commands to the log. They are applied eventually, unless leadership changes
   * before they commit.
   *
   * @returns False, without appending, if this member is not the leader or too many entries are
   *   uncommitted.
   */
  propose(commands: readonly Json[], nowMs: number): boolean {
    const leadership = this.#leadership;
    if (leadership === undefined) return false;
    const { commit, log } = this.#state;
    if (log.lastIndex - commit + commands.length > UNCOMMITTED_MAX) return false;
    const { term } = this;
    const entries = commands.map((command) => ({ term, command }));
    this.#state.append(log.lastIndex + 1, entries);
    leadership.replicate(nowMs);
    this.#advanceCommit(nowMs);
    return true;
  }

  /**
   * Starts a linearizable read (ReadIndex). Calls {@linkcode RaftWorld.readable} with the read
   * index unless this member loses leadership first.
   *
   * @returns False if this member is not the leader.
   */
  read(ticket: Ticket, nowMs: number): boolean {
    this.#leadership?.read(ticket, nowMs);
    return this.#leadership !== undefined;
  }

  /** Sends the commit index to a follower without waiting for the next heartbeat. */
  notifyCommit(peer: string, nowMs: number): void {
    this.#leadership?.notifyCommit(peer, nowMs);
  }

  /** Starts a pre-vote after the election timeout. */
  #requestPreVotes(nowMs: number): void {
    this.#role = "pre-candidate";
    this.#leader = undefined;
    this.#voters = new Set([this.#options.id]);
    this.#resetElectionTimer(nowMs);
    this.#requestVotes("raft_pre_vote", this.term + 1);
    if (this.#isElected()) this.#becomeCandidate(nowMs);
  }

  #becomeCandidate(nowMs: number): void {
    this.#role = "candidate";
    this.#leader = undefined;
    this.#voters = new Set([this.#options.id]);
    this.#state.setBallot({ term: this.term + 1, vote: this.#options.id });
    this.#resetElectionTimer(nowMs);
    this.#requestVotes("raft_vote", this.term);
    if (this.#isElected()) this.#becomeLeader(nowMs);
  }

  #becomeLeader(nowMs: number): void {
    const { id, timing, world } = this.#options;
    this.#role = "leader";
    this.#leader = id;
    const options = {
      term: this.term,
      peers: this.#peers,
      state: this.#state,
      heartbeatMs: timing.heartbeatMs,
      silentMs: timing.electionMs,
      send: (to: string, message: RaftMessage) => world.send(to, message),
      readable: (ticket: Ticket, index: number) => world.readable(ticket, index),
    };
    this.#leadership = new Leadership(options, nowMs);
    // A leader can commit entries from earlier terms only by committing an entry from its own term.
    // Append a no-op for that purpose.
    this.propose([null], nowMs);
  }

  #becomeFollower(term: number, leader: string | undefined): void {
    if (term > this.term) this.#state.setBallot({ term });
    this.#role = "follower";
    this.#leader = leader;
    this.#leadership = undefined;
  }

  #onPreVote(from: string, { term, lastIndex, lastTerm }: VoteRequest, nowMs: number): void {
    const { timing, world } = this.#options;
    const hasLeader =
      this.#role === "leader" ||
      (this.#leader !== undefined && nowMs - this.#leaderContactMs < timing.electionMs);
    const granted =
      term > this.term && !hasLeader && this.#state.log.isCoveredBy(lastIndex, lastTerm);
    const response = { granted, term: granted ? term : this.term };
    world.send(from, { type: "raft_pre_vote_answer", ...response });
  }

  #onPreVoteResponse(from: string, { term, granted }: VoteResponse, nowMs: number): void {
    if (this.#role !== "pre-candidate" || !granted || term !== this.term + 1) return;
    this.#voters.add(from);
    if (this.#isElected()) this.#becomeCandidate(nowMs);
  }

  #onVote(from: string, { term, lastIndex, lastTerm }: VoteRequest, nowMs: number): void {
    const { vote } = this.#state.ballot;
    const isFree = vote === undefined || vote === from;
    const granted =
      term === this.term && isFree && this.#state.log.isCoveredBy(lastIndex, lastTerm);
    if (granted && vote === undefined) this.#state.setBallot({ term, vote: from });
    if (granted) this.#resetElectionTimer(nowMs);
    this.#options.world.send(from, { type: "raft_vote_answer", term: this.term, granted });
  }

  #onVoteResponse(from: string, { term, granted }: VoteResponse, nowMs: number): void {
    if (this.#role !== "candidate" || !granted || term !== this.term) return;
    this.#voters.add(from);
    if (this.#isElected()) this.#becomeLeader(nowMs);
  }

  #onAppend(from: string, append: Append, nowMs: number): void {
    if (append.term < this.term) return this.#rejectAppend(from, append, 0);
    this.#acceptLeader(from, nowMs);
    // Skip compacted entries: they are committed, so they match the leader's log.
    const { log, commit } = this.#state;
    const known = Math.max(0, log.base.index - append.prevIndex);
    const prevIndex = append.prevIndex + known;
    const prevTerm = known === 0 ? append.prevTerm : log.base.term;
    if (log.termAt(prevIndex) !== prevTerm) {
      // On a conflict, tell the leader to retry from the commit index, because the logs must match
      // up to there.
      this.#rejectAppend(from, append, prevIndex > log.lastIndex ? log.lastIndex : commit);
      return;
    }
    const match = append.prevIndex + append.entries.length;
    this.#state.append(prevIndex + 1, append.entries.slice(known));
    this.#state.commitTo(Math.min(append.commit, match));
    this.#acceptAppend(from, append, match);
  }

  #onInstall(from: string, install: Install, nowMs: number): void {
    if (install.term < this.term) return this.#rejectAppend(from, install, 0);
    this.#acceptLeader(from, nowMs);
    this.#state.install(install.snapshot);
    this.#acceptAppend(from, install, this.#state.commit);
  }

  #onAppendResponse(from: string, response: AppendResponse, nowMs: number): void {
    if (this.#leadership === undefined || response.term !== this.term) return;
    this.#leadership.receive(from, response, nowMs);
    this.#advanceCommit(nowMs);
  }

  /** Recognizes the sender as leader of the current term and resets the election timer. */
  #acceptLeader(leader: string, nowMs: number): void {
    this.#becomeFollower(this.term, leader);
    this.#leaderContactMs = nowMs;
    this.#resetElectionTimer(nowMs);
  }

  /**
   * Commits the latest entry that a majority has stored, provided that it is from the current term.
   * An entry from an earlier term could still be overwritten (Raft paper, section 5.4.2, figure 8).
   */
  #advanceCommit(nowMs: number): void {
    const leadership = this.#leadership;
    if (leadership === undefined) return;
    const index = leadership.writtenByMajority;
    if (index <= this.#state.commit || this.#state.log.termAt(index) !== this.term) return;
    this.#state.commitTo(index);
    leadership.beginReads(nowMs);
  }

  #acceptAppend(leader: string, { round }: Append | Install, index: number): void {
    const response = { term: this.term, round, agreed: true, index };
    this.#options.world.send(leader, { type: "raft_append_answer", ...response });
  }

  #rejectAppend(leader: string, { round }: Append | Install, index: number): void {
    const response = { term: this.term, round, agreed: false, index };
    this.#options.world.send(leader, { type: "raft_append_answer", ...response });
  }

  #requestVotes(type: VoteRequest["type"], term: number): void {
    const { lastIndex, lastTerm } = this.#state.log;
    for (const peer of this.#peers)
      this.#options.world.send(peer, { type, term, lastIndex, lastTerm });
  }

  #isElected(): boolean {
    return this.#voters.size >= majorityOf(this.#options.ids.length);
  }

  /** Restarts the election timer with a random timeout to avoid split votes. */
  #resetElectionTimer(nowMs: number): void {
    const { random, timing } = this.#options;
    this.#electionDeadlineMs = nowMs + timing.electionMs * (1 + random());
  }
}
