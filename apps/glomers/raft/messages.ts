/**
 * Raft message types. Messages may be lost, duplicated or delayed, and each carries a term.
 *
 * @module
 */

import type { Json } from "../../../lib/json.ts";

/** A log entry. A `null` command is the no-op that a new leader appends. */
export interface RaftEntry {
  readonly term: number;
  readonly command: Json;
}

/** Snapshot of the state machine as of the log entry at `index` and `term`. */
export interface Snapshot {
  readonly index: number;
  readonly term: number;
  readonly state: Json;
}

/**
 * RequestVote message. The `raft_pre_vote` variant only asks whether the vote would be granted in
 * the next term and does not change the voter's state.
 */
export interface VoteRequest {
  readonly type: "raft_pre_vote" | "raft_vote";
  readonly term: number;
  /** Index of the candidate's last log entry. */
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/**
 * Response to a vote request. `term` is the term from the request if the vote was granted, and the
 * voter's own term otherwise.
 */
export interface VoteResponse {
  readonly type: "raft_pre_vote_answer" | "raft_vote_answer";
  readonly term: number;
  readonly granted: boolean;
}

/** AppendEntries request. With no entries, it is a heartbeat. */
export interface Append {
  readonly type: "raft_append";
  readonly term: number;
  /**
   * Sequence number that the follower echoes in its response. It tells the leader how recently its
   * leadership was confirmed.
   */
  readonly round: number;
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly RaftEntry[];
  /** The leader's commit index. */
  readonly commit: number;
}

/**
 * InstallSnapshot request. Sent when a follower needs entries that the leader has already
 * compacted.
 */
export interface Install {
  readonly type: "raft_install";
  readonly term: number;
  readonly round: number;
  readonly snapshot: Snapshot;
}

/** Response to {@linkcode Append} or {@linkcode Install}. */
export interface AppendResponse {
  readonly type: "raft_append_answer";
  readonly term: number;
  readonly round: number;
  /**
   * Whether the follower's log matches the leader's up to `index`. If not, `index` suggests where
   * the leader should retry.
   */
  readonly agreed: boolean;
  readonly index: number;
}

export type RaftMessage = VoteRequest | VoteResponse | Append | Install | AppendResponse;

export const RAFT_TYPES: readonly RaftMessage["type"][] = [
  "raft_pre_vote",
  "raft_pre_vote_answer",
  "raft_vote",
  "raft_vote_answer",
  "raft_append",
  "raft_append_answer",
  "raft_install",
];
