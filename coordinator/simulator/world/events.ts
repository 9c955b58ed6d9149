/**
 * The kinds of events in a world, for the timing wheel.
 *
 * @module
 */

/** Kinds of events; in brackets what their subject and detail are. */
export const EVENT = {
  /** A gossip tick is due (robot, generation). */
  tick: 1,
  /** A tick that a fault has delayed (robot, generation). */
  lateTick: 2,
  /** A message reaches its receiver's inbox (slot). */
  arrive: 3,
  /** A slow robot gets to the next message of its inbox (robot, generation). */
  serve: 4,
  /** A robot's next life begins (robot, the generation of the last one). */
  begin: 5,
  /** A fault hits a process or the store (number of the strike). */
  strike: 6,
  /** A paused robot continues (robot, generation). */
  resume: 7,
  /** A robot that must not live long dies (robot, generation). */
  die: 8,
  /** All faults end. */
  heal: 9,
  /** The time for convergence is over. */
  end: 10,
  /** A done robot takes its next step to victory (robot, generation). */
  victory: 11,
  /** A claim reaches the winner channel (robot, generation). */
  claim: 12,
  /** The reply to a claim reaches its robot (robot, generation). */
  claimReply: 13,
  /** The file is written (robot, generation). */
  written: 14,
  /** A claimant notices that the store has lost its data, and repeats its claim (robot, generation). */
  reassert: 15,
  /** A timer of a node is due (its number). */
  timer: 16,
} as const;

/**
 * Whatever one event causes happens at least this much later, so that events which are closer
 * together can be taken from the wheel at once.
 */
export const SOON_US = 100;
