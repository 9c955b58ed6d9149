/**
 * The messages that robots exchange.
 *
 * @module
 */
import type { Origin, RobotId } from "../../lib/ids.ts";

/** Number of stripes into which requests divide the items. Item `i` is in stripe `i % STRIPES`. */
export const STRIPES = 32;

/** The part of the missing items that a robot asks one peer for. */
export interface UpdateRequest {
  /** The requested stripes, as a bit mask. */
  readonly stripes: number;
  /** Index at which the peer starts to look for items. The search wraps around. */
  readonly start: number;
  /** Maximum size of the update in bytes. A single item may exceed it. */
  readonly bytesMax: number;
}

/** One gossip message: a summary, an update, or both. */
export interface GossipMessage<Summary, Update> extends Origin {
  /** The sender's Lamport timestamp. */
  readonly lamport: number;
  /** Whether the sender is requesting the items that are missing from its `summary`. */
  readonly wantsUpdate: boolean;
  /**
   * Whether the sender is offering to send its items. A receiver that is missing any of them
   * replies with its own summary.
   */
  readonly offersUpdate: boolean;
  /** Summary of the sender's state, if included. */
  readonly summary: Summary | undefined;
  /** Data for the receiver to merge, if included. */
  readonly update: Update | undefined;
  /** With flow control: limits the requested update, and requires an answer even if it is empty. */
  readonly request?: UpdateRequest | undefined;
  /** With flow control: the `seq` of the message whose request this one answers. */
  readonly replyTo?: number | undefined;
}

/** A mutable message, reused to avoid an allocation per send. */
export type Draft<Summary, Update> = {
  -readonly [K in keyof GossipMessage<Summary, Update>]: GossipMessage<Summary, Update>[K];
};

/** Creates a reusable message object for `Effects.draft`. */
export function emptyDraft<Summary, Update>(): Draft<Summary, Update> {
  return {
    from: "" as RobotId,
    generation: 0,
    seq: 0,
    lamport: 0,
    wantsUpdate: false,
    offersUpdate: false,
    summary: undefined,
    update: undefined,
    request: undefined,
    replyTo: undefined,
  };
}
