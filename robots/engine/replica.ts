/**
 * The interface between the gossip engine and replicated data. To gossip a new kind of payload,
 * implement `Replica`. The engine, transports and fault injection treat payloads as opaque.
 *
 * @module
 */
import type { MessageId, Origin, RobotId } from "../../lib/ids.ts";

/**
 * Result of {@linkcode Replica.merge}.
 *
 * @typeParam Update Type of the replies, which are sent back to the peer immediately.
 */
export type MergeOutcome<Update = never> =
  /** The update contained new data. `items` is the number of items added. */
  | { readonly kind: "applied"; readonly items: number; readonly replies?: readonly Update[] }
  /** The update contained nothing new. */
  | { readonly kind: "known"; readonly replies?: readonly Update[] }
  /** The update is invalid. The state is unchanged. */
  | { readonly kind: "refused"; readonly reason: string };

/** A replica's progress toward the complete state. */
export interface Progress {
  /** Number of items stored. */
  readonly known: number;
  /** Number of items in the complete state, or `undefined` if unknown. */
  readonly total?: number;
}

/**
 * One robot's copy of the replicated state. Remote updates are applied only through
 * {@linkcode merge}, which must be monotonic, idempotent and commutative.
 *
 * @typeParam Summary Compact description of a state, from which a peer computes what is missing.
 *
 * @typeParam Update Items sent to a peer that lacks them.
 */
export interface Replica<Summary, Update> {
  /** Returns a summary of the current state. Later merges do not affect the returned summary. */
  summarize(): Summary;
  /**
   * Returns the items that `remote` is missing, limited to what fits in one message. Returns
   * `undefined` if `remote` is up to date.
   */
  missing(remote: Summary): Update | undefined;
  /** Returns whether `remote` has items that this replica lacks. */
  lacks(remote: Summary): boolean;
  /**
   * Returns the messages that open a sync session with `peer`. If implemented, this replaces the
   * summary exchange, and {@linkcode merge} returns the replies.
   */
  begin?(peer: RobotId, nowMs: number): readonly Update[];
  /**
   * Atomically joins `update` into the state.
   *
   * @param source The message that carried the update.
   * @param nowMs Local time in milliseconds.
   * @throws InvariantViolation if the update conflicts with the stored state.
   */
  merge(update: Update, source: Origin, nowMs: number): MergeOutcome<Update>;
  /** Returns the stored and expected item counts. */
  progress(): Progress;
}

/** Serializer for a replica's summaries and updates. */
export interface ReplicaCodec<Summary, Update> {
  /** Encodes a summary. */
  encodeSummary(summary: Summary): Uint8Array;
  /** Decodes a summary. Returns `undefined` for malformed input. */
  decodeSummary(bytes: Uint8Array): Summary | undefined;
  /** Encodes an update. */
  encodeUpdate(update: Update): Uint8Array;
  /** Decodes an update. Returns `undefined` for malformed input. */
  decodeUpdate(bytes: Uint8Array): Update | undefined;
}

/** Details of an invariant violation and the message that caused it. */
export interface ViolationEvidence {
  readonly what: string;
  readonly robot: RobotId;
  readonly index: number;
  readonly knownValue: Uint8Array;
  readonly givenValue: Uint8Array;
  readonly messageId: MessageId;
}

/**
 * Error that indicates corrupt state. It is the only error that `merge` throws. The process saves
 * the evidence and exits, and a supervisor restarts the robot.
 */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
  /** Stable identifier of this error. */
  readonly code = "ERR_INVARIANT_VIOLATION";
  /** The conflicting values and their source. */
  readonly evidence: ViolationEvidence;

  /** Creates an error whose message summarizes `evidence`. */
  constructor(evidence: ViolationEvidence) {
    super(
      `${evidence.what}: robot ${evidence.robot}, index ${evidence.index}, message ${evidence.messageId}`,
    );
    this.evidence = evidence;
  }
}
