/**
 * The messages that robots exchange.
 *
 * @module
 */
import type { Origin, RobotId } from "./ids.ts";

/** One gossip message: a summary, an update, or both. */
export interface Message<Summary, Update> extends Origin {
  readonly lamport: number;
  /** Requests what the sender lacks according to `summary`. */
  readonly wantsUpdate: boolean;
  /** Offers what the sender holds: a receiver that lacks any of it answers with its own summary. */
  readonly offersUpdate: boolean;
  readonly summary: Summary | undefined;
  readonly update: Update | undefined;
}

/** A message object that is reused, because a new one for each send would be garbage at once. */
export type Draft<Summary, Update> = {
  -readonly [K in keyof Message<Summary, Update>]: Message<Summary, Update>[K];
};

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
  };
}
