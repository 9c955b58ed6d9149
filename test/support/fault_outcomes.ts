/**
 * Helpers that send messages through a fault injector and inspect the outcomes.
 *
 * @module
 */
import type { FaultPlan, Rule } from "../../lib/faults/plan.ts";
import { type Copy, type MessageOutcome, FaultInjector } from "../../lib/faults/fault_injector.ts";

/** The payload of every test message. */
export const BYTES = Uint8Array.from({ length: 32 }, (_, i) => i);

/** A test message. */
export interface TestMessage {
  readonly from: string;
  readonly to: string;
  readonly atMs: number;
  readonly carriesUpdate?: boolean;
}

/**
 * Passes `traffic` through a new fault injector configured with `plan` and returns each message's
 * outcome.
 */
export function applyPlan(
  plan: FaultPlan,
  seed: string,
  traffic: readonly TestMessage[],
  robots?: readonly string[],
): MessageOutcome[] {
  const injector = new FaultInjector(plan, seed, robots);
  return traffic.map(({ from, to, atMs, carriesUpdate }) =>
    injector.decide(from, to, atMs, BYTES, carriesUpdate),
  );
}

/**
 * Sends `count` messages from robot a to robot b under the given fault rules and returns their
 * outcomes.
 */
export function series(count: number, ...rules: Rule[]): MessageOutcome[] {
  const sent = { from: "a", to: "b", atMs: 0 };
  return applyPlan(
    { rules },
    "7",
    Array.from({ length: count }, () => sent),
  );
}

/** Returns the outcome of a single message. Intended for rules that always fire. */
export function singleOutcome(...rules: Rule[]): MessageOutcome {
  return series(1, ...rules)[0]!;
}

/** Returns the copies of a message that are delivered, given its outcome. */
export function copiesOf(outcome: MessageOutcome): readonly Copy[] {
  if (outcome.kind === "pass") return [{ delayMs: 0, bytes: undefined, toSender: false }];
  return outcome.kind === "deliver" ? outcome.copies : [];
}

/** Returns the delay of each message's first copy, in milliseconds. */
export function delaysOf(outcomes: readonly MessageOutcome[]): number[] {
  return outcomes.map((outcome) => copiesOf(outcome)[0]!.delayMs);
}

/** Returns whether each message was dropped. */
export function lostOf(outcomes: readonly MessageOutcome[]): boolean[] {
  return outcomes.map(({ kind }) => kind === "drop");
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
