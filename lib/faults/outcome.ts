/**
 * Input and output types of the fault injector.
 *
 * @module
 */

/** An outgoing message. The object may be reused for the next message, so do not retain it. */
export interface MessageContext {
  readonly from: string;
  readonly to: string;
  /** `hash32` of the sender's name. */
  readonly fromKey: number;
  /** `hash32` of the receiver's name. */
  readonly toKey: number;
  /** A 32-bit sequence number, unique among the messages from this sender to this receiver. */
  readonly seq: number;
  /** Whether rules must not allocate state for this link. @default false */
  readonly isUntracked?: boolean;
  readonly sinceStartMs: number;
  readonly carriesUpdate: boolean;
  /** The size that a protocol has declared for the message, which replaces the encoded size. */
  readonly sizeBytes?: number | undefined;
  /** Returns the encoded message, which must not be modified. May be called any number of times. */
  bytes(): Uint8Array;
}

/** One copy of a message that is to be delivered. */
export interface Copy {
  readonly delayMs: number;
  /** The corrupted bytes in a new array, or `undefined` to deliver the original. */
  readonly bytes: Uint8Array | undefined;
  /** Whether this copy goes back to the sender instead of to the receiver. */
  readonly toSender: boolean;
}

/** Records that a rule fired on a message and how many copies of the message it affected. */
export interface Firing {
  readonly rule: number;
  readonly count: number;
}

/** The result of applying a fault plan to a message. `rule` is an index into the plan. */
export type MessageOutcome =
  /** The message is delivered unchanged. */
  | { readonly kind: "pass" }
  /** The message is silently dropped. */
  | { readonly kind: "drop"; readonly rule: number }
  /** The receiver rejects the message, and the sender is notified. */
  | { readonly kind: "reject"; readonly rule: number }
  /** The message is delivered, but duplicated, delayed or corrupted. */
  | {
      readonly kind: "deliver";
      readonly copies: readonly Copy[];
      readonly firings: readonly Firing[];
    };

/** Shared outcome for unaffected messages, which avoids an allocation per message. */
export const PASS: MessageOutcome = { kind: "pass" };

/** Records rule firings. Takes the rule's index and the number of times it fired. */
export type RecordFiring = (rule: number, count?: number) => void;
