/**
 * Lamport logical clocks (Lamport 1978, "Time, Clocks, and the Ordering of Events in a Distributed
 * System"). If one event happened before another, its timestamp is smaller. A clock is represented
 * by the timestamp of the robot's last event.
 *
 * @module
 */

/** The value of a Lamport clock before the first event. */
export const LAMPORT_START = 0;

/**
 * Timestamps are uint32 on the wire. At 1,000 messages per second, the clock saturates after 49
 * days.
 */
const LAMPORT_MAX = 0xffff_ffff;

/** Returns the timestamp of the next local event, such as a send. */
export function tickLamport(clock: number): number {
  return clock < LAMPORT_MAX ? clock + 1 : LAMPORT_MAX;
}

/** Returns the clock after receiving a message with timestamp `remote`. */
export function afterReceiving(clock: number, remote: number): number {
  return tickLamport(clock > remote ? clock : remote);
}
