/**
 * Messages between the members of a Raft cluster: bodies that may be lost, duplicated or late. Each
 * has the term of its sender.
 *
 * @module
 */

import type { Json } from "../../../robots/engine/json.ts";

/** An element of the log. The command null is the first word of a leader: it does nothing. */
export interface RaftEntry {
  readonly term: number;
  readonly command: Json;
}

/** The state after all entries up to `index`, the last of which is of `term`. */
export interface Snapshot {
  readonly index: number;
  readonly term: number;
  readonly state: Json;
}

/**
 * Requests a vote. `raft_pre_vote` asks whether the vote would be granted in the next term, and
 * changes nothing.
 */
export interface VoteRequest {
  readonly type: "raft_pre_vote" | "raft_vote";
  readonly term: number;
  /** The end of the sender's log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** A granted vote has the requested term, a refusal that of the sender. */
export interface VoteAnswer {
  readonly type: "raft_pre_vote_answer" | "raft_vote_answer";
  readonly term: number;
  readonly granted: boolean;
}

/** From a leader: entries after one that its follower should have; none is a heartbeat. */
export interface Append {
  readonly type: "raft_append";
  readonly term: number;
  /**
   * Numbers the messages of a leader: a follower that answers one still followed the leader then.
   */
  readonly round: number;
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly RaftEntry[];
  /** Up to where the leader knows the log to be settled. */
  readonly commit: number;
}

/** From a leader to a follower that lacks entries which the leader no longer has. */
export interface Install {
  readonly type: "raft_install";
  readonly term: number;
  readonly round: number;
  readonly snapshot: Snapshot;
}

/** Answers {@linkcode Append} and {@linkcode Install}. */
export interface AppendAnswer {
  readonly type: "raft_append_answer";
  readonly term: number;
  readonly round: number;
  /** Whether the logs agree up to `index`; if not, they can be compared there. */
  readonly agreed: boolean;
  readonly index: number;
}

export type RaftMessage = VoteRequest | VoteAnswer | Append | Install | AppendAnswer;

export const RAFT_TYPES: readonly RaftMessage["type"][] = [
  "raft_pre_vote",
  "raft_pre_vote_answer",
  "raft_vote",
  "raft_vote_answer",
  "raft_append",
  "raft_append_answer",
  "raft_install",
];
