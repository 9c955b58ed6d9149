/**
 * Event kinds scheduled on the simulator's timing wheel.
 *
 * @module
 */

/** Event kinds. Parentheses give each event's subject and detail fields. */
export const EVENT = {
  /** A gossip tick is due (robot, generation). */
  tick: 1,
  /** A tick delayed by a fault is due (robot, generation). */
  lateTick: 2,
  /** A message reaches its receiver's inbox (slot). */
  arrive: 3,
  /** A robot handles the next message in its inbox (robot, generation). */
  serve: 4,
  /** A robot starts or restarts (robot, previous generation). */
  begin: 5,
  /** A scheduled process or store fault is injected (fault index). */
  fault: 6,
  /** A paused robot resumes (robot, generation). */
  resume: 7,
  /** A robot in a crash loop crashes again (robot, generation). */
  die: 8,
  /** All faults end. */
  heal: 9,
  /** The convergence deadline expires. */
  end: 10,
  /** A robot takes the next step in publishing its result (robot, generation). */
  publish: 11,
  /** A claim reaches the store (robot, generation). */
  claim: 12,
  /** The reply to a claim reaches its robot (robot, generation). */
  claimReply: 13,
  /** A write of the output file completes (robot, generation). */
  written: 14,
  /** A claimant notices that the store has lost its data, and repeats its claim (robot, generation). */
  reassert: 15,
  /** A node's timer fires (timer ID). */
  timer: 16,
} as const;

/**
 * Minimum delay between an event and any event it schedules. Events closer together than this can
 * safely be dequeued as a batch.
 */
export const LOOKAHEAD_US = 100;
