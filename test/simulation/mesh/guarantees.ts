/**
 * The invariants that the mesh oracle checks.
 *
 * @module
 */

/**
 * The name of a check in docs/contributing/mesh_simulation.md. The deployment runner adds `no_leak`:
 * no timer or socket remains after `close()`.
 */
export type Guarantee =
  /** Flushed writes and deletes survive unless a copy that `flush()` relied on was destroyed. */
  | "flush_durability"
  /** With a directory, a kill loses nothing that the process had seen in an earlier turn. */
  | "kill_durability"
  /** Without a directory, `close()` leaves the node's writes on a peer, or reports that it could not. */
  | "close_handoff"
  /** `drain()` reports a handoff to a staying peer, and gives up only if no such peer is live. */
  | "drain_handoff"
  /** `replicated()` confirms only peers that have the writes, and gives up only on reported ones. */
  | "read_your_writes"
  /** A value stays intact until a write or delete that has observed it removes it. */
  | "no_lost_write"
  /** A deleted or overwritten value never reappears on a node that has seen its removal. */
  | "no_resurrection"
  /** An increment is counted at most once. */
  | "at_most_once"
  /** A node sees a write only together with its causal past, and never forgets it while running. */
  | "causal_order"
  /** After faults end, all nodes find each other and read the same values. */
  | "convergence"
  /** Among concurrent writes to a key, reads return the newest. */
  | "last_write_wins"
  /** Sets ignore field order, and an add survives a concurrent delete. */
  | "add_wins"
  /** Deleting a sum subtracts exactly the increments that the node has seen. */
  | "observed_reset"
  /** A `max` or custom map returns the merge of all values that were not deleted. */
  | "merge_rule"
  /** A second merge rule for a map throws locally, and is reported if a peer uses it. */
  | "merge_rule_conflict"
  /** `joined()` waits for the data of a peer that has joined, or of every reachable seed. */
  | "joined_has_data"
  /** An empty node starts a mesh only once all its seeds have answered, or as `bootstrapExpect` allows. */
  | "readiness"
  /** A peer is reported as unreachable only while its link is broken. */
  | "reachability"
  /** Every waiting method completes despite continuous writes or departed writers. */
  | "prompt_completion"
  /** An aborted wait ends at once. All but `replicated()` reject with the signal's reason. */
  | "abort_signal"
  /** A log is ordered by entry ID, and an append goes after all entries that its node has seen. */
  | "log_order"
  /** A cursor follows arrival order and never skips. One from another generation replays the log. */
  | "log_cursor"
  /** `size` is the number of entries that a collection lists. */
  | "collection_size"
  /** Listeners receive every change in order, even if a listener writes. */
  | "listener_order"
  /** A node receives a message at most once, and none that was sent before its process started. */
  | "message_at_most_once"
  /** The messages of one sender arrive in order, across topics and restarts. */
  | "message_order"
  /** A message arrives unchanged, and only at its addressee. */
  | "message_integrity"
  /** Connected nodes receive every message, and a sender learns that a member is unreachable. */
  | "message_delivery"
  /** An ephemeral value is visible exactly while its owner is alive and has not removed it. */
  | "ephemeral_keys"
  /** A write is visible until its deadline, also after a restart. */
  | "no_early_expiry"
  /** A write is absent from its deadline on. A contribution keeps its first deadline. */
  | "no_late_expiry"
  /** Listeners receive a change when a write expires. */
  | "expiry_event"
  /** `touch()` extends a TTL and never shortens one. A node that missed it does not end the key. */
  | "renewal"
  /** A change says whether a key was set, was deleted or has expired. */
  | "change_kind"
  /** One fast clock does not move expiry on the other nodes by more than the skew bound. */
  | "expiry_clock_skew"
  /** Nodes report clock offsets. A correct majority sets the mesh time and names skewed nodes. */
  | "clock_skew"
  /** A full disk is reported, and writing resumes once there is space. */
  | "disk_errors"
  /** Methods reject unknown options. */
  | "unknown_options"
  /** `removeMember()` and the reap timeout remove failed members, but never healthy ones. */
  | "member_reaping"
  /** Isolating other nodes never makes two nodes that can reach each other report a failure. */
  | "no_false_death"
  /** A node with another ID at a dead member's address does not become a member. */
  | "address_reuse"
  /** An idle node's traffic, timers and sockets are bounded, whatever its history. */
  | "idle_cost"
  /** An idle node stores only live values, counter contributions and one record per writer. */
  | "bounded_storage";

/** Reports a violated guarantee. */
export type Fail = (guarantee: Guarantee, message: string) => void;
