/**
 * Types that describe the steps of a simulated run. Steps are used to print traces and to compare
 * runs.
 *
 * @module
 */
import type { ObservedValues } from "../../lib/gossip/observation.ts";

/** One step of a run. Robot indexes are zero-based; `atMs` is the virtual time since the start. */
export type SimulationStep = { readonly atMs: number } & (
  | ({
      readonly kind: "generation-started";
      readonly robot: number;
      readonly generation: number;
      /** Its durable state, as JSON text. */
      readonly state?: string;
    } & KnownWords)
  /** A robot crashed. `rule` is the index of the responsible fault rule, if any. */
  | {
      readonly kind: "generation-ended";
      readonly robot: number;
      readonly reason: string;
      readonly rule?: number;
    }
  /** A robot will never run again. If it was up, this follows its `generation-ended`. */
  | { readonly kind: "crash-stopped"; readonly robot: number; readonly rule: number }
  | { readonly kind: "ticked"; readonly robot: number }
  | { readonly kind: "tick-lost"; readonly robot: number }
  | { readonly kind: "timer-fired"; readonly robot: number; readonly delayMs: number }
  /** `state` is JSON text. It is absent if a fault has erased the state. */
  | { readonly kind: "persisted"; readonly robot: number; readonly state?: string }
  /** The robot's report, as JSON text, differs from its last one. See `recordsReports`. */
  | { readonly kind: "reported"; readonly robot: number; readonly report: string }
  /** `bytes` is the declared or else the encoded size. Present only when simulating the `secret` system. */
  | ({
      readonly kind: "sent";
      readonly bytes?: number;
      readonly isSizeDeclared?: true;
    } & MessageStep)
  /** A message was dropped by the fault rule at index `rule`, or else by the observer's partition. */
  | ({ readonly kind: "lost"; readonly rule?: number } & MessageStep)
  /** A message was rejected by a fault rule that simulates a full inbox. */
  | ({ readonly kind: "rejected"; readonly rule: number } & MessageStep)
  /** A message from `robot` was dropped because the inbox of `peer` was full. */
  | ({ readonly kind: "overflowed" } & MessageRoute)
  /** A message from `robot` was lost because `peer` was down, or crashed before reading it. */
  | ({ readonly kind: "undelivered" } & MessageRoute)
  /** A message never left `robot`, because its upload queue was full or it crashed. */
  | ({ readonly kind: "unsent"; readonly reason: string } & MessageRoute)
  /** A fault rule delayed, duplicated or corrupted a message. */
  | ({ readonly kind: "altered"; readonly rule: number; readonly count: number } & MessageStep)
  /** `robot` received a message from `peer`. A reply, if any, is recorded as a separate step. */
  | ({ readonly kind: "received" } & MessageStep)
  /** `robot` published a word of a stream. A `learned` step follows, unless it knew the word. */
  | { readonly kind: "published"; readonly robot: number; readonly word: number }
  | ({ readonly kind: "learned"; readonly robot: number } & KnownWords)
  /** `robot` could not decode a message from `peer`. */
  | ({ readonly kind: "refused"; readonly reason: string } & MessageRoute)
  /** A free-form description of something that `robot` did, or the cluster if it is -1. */
  | { readonly kind: "noted"; readonly robot: number; readonly text: string }
  | { readonly kind: "stopped"; readonly robot: number }
  | { readonly kind: "converged"; readonly robot: number }
  | { readonly kind: "done"; readonly robot: number }
  | { readonly kind: "claimed"; readonly robot: number; readonly result: string }
  | { readonly kind: "wrote"; readonly robot: number; readonly bytes: number }
  | { readonly kind: "forgot-share"; readonly robot: number }
  | { readonly kind: "store-forgot" }
  | { readonly kind: "paused"; readonly robot: number; readonly rule?: number }
  | { readonly kind: "resumed"; readonly robot: number }
  | { readonly kind: "healed" }
  | { readonly kind: "observed"; readonly round: number; readonly values: ObservedValues }
  | {
      readonly kind: "violated";
      readonly robot: number;
      readonly checker: string;
      readonly what: string;
    }
);

export interface MessageRoute {
  readonly robot: number;
  readonly peer: number;
  readonly messageId: string;
}

/** Indexes of the words that a robot knows after the step, in ascending order. */
export interface KnownWords {
  /** Indexes of the known words. Present only when simulating the `secret` system. */
  readonly knows?: readonly number[];
}

export type MessageStep = {
  readonly robot: number;
  readonly peer: number;
  readonly messageId: string;
} & MessageContent;

export type MessageContent = SecretContent | { readonly content: unknown };

export interface SecretContent {
  readonly lamport: number;
  readonly wantsUpdate: boolean;
  readonly offersUpdate: boolean;
  /** The name that a protocol other than anti-entropy gave the message. */
  readonly name?: string;
  /** The data of a named message, as JSON text. */
  readonly data?: string;
  /** Words that the sender knows, or the `indexes` of a named message. */
  readonly summary: readonly number[] | undefined;
  readonly update: readonly number[] | undefined;
}

export type Recorder = (step: SimulationStep) => void;
