/**
 * The interface of reconciliation strategies. Two replicas exchange opaque messages to find and
 * transfer the entries that each lacks.
 *
 * The protocol is symmetric, and either side may initiate. Messages may be dropped, duplicated,
 * delayed or reordered. Neither side blocks: each message is handled using only the state and a
 * small session, and the initiator retries on the next tick. Merged entries drop out of the
 * difference, so a large transfer resumes instead of restarting.
 *
 * @module
 */
import type { Reconcilable } from "./reconcilable.ts";

/**
 * Numeric code of each strategy, sent as the first byte of every message. Never reassign a code to
 * another strategy.
 */
export const STRATEGY_CODES = {
  auto: 1,
  full_state: 2,
  digest: 3,
  merkle: 5,
  range_based: 6,
  riblt: 7,
} as const;

/** Name of a reconciliation strategy. See docs/mesh/examples.md for a comparison. */
export type StrategyName = keyof typeof STRATEGY_CODES;

/** Names of all reconciliation strategies, starting with `auto`. */
export const STRATEGY_NAMES = Object.keys(STRATEGY_CODES) as readonly StrategyName[];

/** Limits on a session's outgoing messages. */
export interface Limits {
  /**
   * Maximum message size in bytes. Must be at least {@linkcode MESSAGE_BYTES_MIN} and must not
   * exceed the transport's limit.
   */
  readonly messageBytesMax: number;
  /** Maximum number of replies to one message. */
  readonly burstMessagesMax: number;
}

/**
 * Lowest allowed message size limit. Every strategy can make progress at this size, provided that
 * each entry fits in a message.
 */
export const MESSAGE_BYTES_MIN = 512;

/**
 * Default maximum number of replies per message. Kept small so that concurrent replies from many
 * peers fit in a 1,000-message inbox.
 */
export const BURST_MESSAGES_MAX = 16;

/** The outcome of a received message. */
export type ReceiveResult =
  | {
      readonly kind: "accepted";
      /** Replies to send, in order. Empty at the end of an exchange. */
      readonly replies: readonly Uint8Array[];
      readonly items: number;
    }
  /** The message was rejected. Nothing was merged, and no reply is sent. */
  | { readonly kind: "refused"; readonly reason: RefusalReason };

export type RefusalReason =
  /** The message cannot be decoded. */
  | "malformed"
  /** The message exceeds the size limit. */
  | "oversized"
  /** The message contradicts itself, an earlier message, or an immutable entry. */
  | "contradictory"
  /** The entries have timestamps impossibly far in the future. */
  | "ahead"
  /** The peer exceeded the message rate limit. */
  | "rate_limited";

/** Reconciliation state for one peer, reused across exchanges. */
export interface SyncSession {
  /**
   * Returns the messages that open an exchange. May be called at any time; an unfinished exchange
   * resumes or restarts.
   */
  begin(nowMs: number): readonly Uint8Array[];
  /**
   * Processes one message using a bounded amount of time and memory. Never throws on invalid input.
   */
  receive(message: Uint8Array, nowMs: number): ReceiveResult;
}

export interface Strategy {
  readonly name: StrategyName;
  /** Creates a session for one peer. Its memory use is bounded. */
  createSession(state: Reconcilable, limits: Limits): SyncSession;
}
