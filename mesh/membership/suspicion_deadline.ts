/**
 * Decides when a suspect is declared dead.
 *
 * A member becomes a suspect when it does not answer a probe. It refutes the suspicion by announcing
 * that it is alive. If no refutation has arrived by {@linkcode deadlineOf}, this node declares it
 * dead. With the default options in a mesh of 5 to 10 members, the deadline is:
 *
 * | situation                                       | time after the suspicion began |
 * |-------------------------------------------------|--------------------------------|
 * | one member suspects it                          | 24 s, the maximum timeout      |
 * | two members suspect it                          | 14 s                           |
 * | four members suspect it                         | 4 s, the minimum timeout       |
 * | four suspect it, and overload is seen meanwhile | 24 s                           |
 *
 * A sign of overload postpones the deadline until 30 s after that sign, up to the maximum timeout.
 * A delay above the minimum timeout, such as a pause of this node, can postpone it further.
 *
 * The shrinking timeout is from Dadgar, Phillips and Currey 2018, "Lifeguard: Local Health
 * Awareness for More Accurate Failure Detection". All times are on the local monotonic clock.
 *
 * @module
 */

/** Number of confirmations needed to reduce the suspicion timeout to its minimum. */
export const CONFIRMATIONS = 3;

/** Ratio of the maximum suspicion timeout to the minimum. */
const MAX_TIMEOUT_MULTIPLIER = 6;

/** How long a sign of overload affects deadlines. */
const OVERLOAD_MEMORY_MS = 30_000;

/** The evidence against one member. */
export interface Suspicion {
  /** Time at which this node learned of the suspicion. */
  readonly sinceMs: number;
  /** The members that suspect it or have declared it dead. Each one after the first is a confirmation. */
  readonly accusers: ReadonlySet<string>;
  /**
   * Earliest time at which the suspect may be declared dead, or 0. It is set when the deadline is
   * postponed, so that later confirmations cannot undo that. When round trips recover and the minimum
   * timeout shrinks, it gives the suspect up to one new minimum timeout in which to refute.
   */
  readonly graceEndMs: number;
  /** The latest {@linkcode extendedDeadlineOf} of the delays seen during this suspicion, or 0. */
  readonly extendedDeadlineMs: number;
}

/** This node's view of the conditions under which the suspect has to answer. */
export interface ClusterHealth {
  /**
   * The minimum timeout: `peerTimeoutMs`, by default 4 s. It is multiplied by log10(n) in a mesh of
   * n > 10 members, and by up to 16 while the round trips of probes are slow.
   */
  readonly minTimeoutMs: number;
  /**
   * Number of members that could confirm, up to `CONFIRMATIONS`. Suspects and the first accuser do
   * not count, so it is 0 in a mesh of two, where the minimum timeout applies.
   */
  readonly confirmerCount: number;
  /**
   * Time of the latest sign of overload, or `-Infinity`. A sign is an ack or a refutation that took
   * more than one probe interval (1 s), or a timer that fired that much too late. If the mesh formed
   * slowly, this node also treats its first peer as overloaded, because many nodes may be contacting
   * that seed.
   */
  readonly overloadSeenAtMs: number;
}

/** Returns the time at which the suspect is declared dead, unless it refutes the suspicion first. */
export function deadlineOf(suspicion: Suspicion, health: ClusterHealth): number {
  const timeoutEndMs = suspicion.sinceMs + timeoutOf(suspicion, health);
  // Under overload, many members miss the acks of a running peer, so confirmations prove little.
  // The maximum timeout applies for as long as the overload is remembered.
  const overloadEndMs = Math.min(
    suspicion.sinceMs + MAX_TIMEOUT_MULTIPLIER * health.minTimeoutMs,
    health.overloadSeenAtMs + OVERLOAD_MEMORY_MS,
  );
  return Math.max(timeoutEndMs, suspicion.graceEndMs, overloadEndMs, suspicion.extendedDeadlineMs);
}

/**
 * Returns the time until which one long delay extends a suspicion, even beyond the maximum timeout.
 * For example, if another member took 15 s to refute, or this node was paused for 15 s, a running
 * member can be silent for that long. The suspicion then lasts six times as long as the delay, but
 * this extension ends at most 30 s after `seenAtMs`.
 */
export function extendedDeadlineOf(sinceMs: number, delayMs: number, seenAtMs: number): number {
  return Math.min(sinceMs + MAX_TIMEOUT_MULTIPLIER * delayMs, seenAtMs + OVERLOAD_MEMORY_MS);
}

/** Returns Lifeguard's timeout, which falls from the maximum to the minimum as members confirm. */
export function timeoutOf(
  { accusers }: Suspicion,
  { minTimeoutMs, confirmerCount }: ClusterHealth,
): number {
  if (confirmerCount < 1) return minTimeoutMs;
  const confirmedFraction = Math.log(accusers.size) / Math.log(confirmerCount + 1);
  const multiplier = MAX_TIMEOUT_MULTIPLIER - (MAX_TIMEOUT_MULTIPLIER - 1) * confirmedFraction;
  return minTimeoutMs * Math.max(1, multiplier);
}
