/**
 * The steps of a simulated run, for traces and to compare two runs.
 *
 * @module
 */

/** Robots are numbered from 0; times are milliseconds of true time since the run began. */
export type SimulationStep = { readonly atMs: number } & (
  | ({ readonly kind: "life-began"; readonly robot: number; readonly generation: number } & Knows)
  /** `rule`: the one that ended it, if one did. */
  | {
      readonly kind: "life-ended";
      readonly robot: number;
      readonly why: string;
      readonly rule?: number;
    }
  | { readonly kind: "ticked"; readonly robot: number }
  | { readonly kind: "tick-lost"; readonly robot: number }
  | ({ readonly kind: "sent" } & Passed)
  /** The fault layer dropped it. `rule`: index into the plan. */
  | ({ readonly kind: "lost"; readonly rule: number } & Passed)
  /** A rule simulated a full inbox. */
  | ({ readonly kind: "rejected"; readonly rule: number } & Passed)
  /** A message from `robot` found the inbox of `peer` full. */
  | ({ readonly kind: "overflowed" } & Refused)
  /** A rule delayed, duplicated or damaged it. */
  | ({ readonly kind: "altered"; readonly rule: number; readonly count: number } & Passed)
  /** `robot` takes in what `peer` has sent; what it sends in answer follows. */
  | ({ readonly kind: "received" } & Passed)
  | ({ readonly kind: "learned"; readonly robot: number } & Knows)
  /** `robot` could not decode a message of `peer`. */
  | ({ readonly kind: "refused"; readonly reason: string } & Refused)
  | {
      readonly kind: "operated";
      readonly robot: number;
      readonly operation: unknown;
      readonly result: unknown;
    }
  | { readonly kind: "converged"; readonly robot: number }
  | { readonly kind: "done"; readonly robot: number }
  | { readonly kind: "claimed"; readonly robot: number; readonly result: string }
  | { readonly kind: "wrote"; readonly robot: number; readonly bytes: number }
  | { readonly kind: "forgot-share"; readonly robot: number }
  | { readonly kind: "store-forgot" }
  | { readonly kind: "paused"; readonly robot: number; readonly rule: number }
  | { readonly kind: "resumed"; readonly robot: number }
  | { readonly kind: "healed" }
  | {
      readonly kind: "violated";
      readonly robot: number;
      readonly checker: string;
      readonly what: string;
    }
);

export interface Refused {
  readonly robot: number;
  readonly peer: number;
  readonly messageId: string;
}

/** What a robot knows after the step: indexes of words, ascending. */
export interface Knows {
  /** Absent for systems without words. */
  readonly knows?: readonly number[];
}

export type Passed = {
  readonly robot: number;
  readonly peer: number;
  readonly messageId: string;
} & MessageContent;

export type MessageContent = SecretContent | { readonly content: unknown };

export interface SecretContent {
  readonly lamport: number;
  readonly wantsUpdate: boolean;
  readonly offersUpdate: boolean;
  /** Words that the sender knows. */
  readonly summary: readonly number[] | undefined;
  readonly update: readonly number[] | undefined;
}

export type Recorder = (step: SimulationStep) => void;
