/**
 * Types and helpers for reporting injected faults.
 *
 * @module
 */
import { InvalidTypeError } from "../errors.ts";
import type { RobotId } from "../ids.ts";
import type { MessageLabel } from "../transport/transport.ts";
import { isPartitionRule, type Rule, RULE_DEFINITIONS } from "./plan.ts";
import type { FaultKind } from "./rule_definition.ts";

export type { FaultKind };

/** Record of a fault injected into a message. */
export interface Fault {
  readonly kind: FaultKind;
  readonly to: RobotId;
  /** Number of message copies that the fault dropped, added or modified. */
  readonly count: number;
  /** Index of the rule in the active plan. */
  readonly rule: number;
  readonly label?: MessageLabel;
}

/**
 * Returns the kind of fault that `rule` causes.
 *
 * @throws InvalidTypeError if it is not a message or partition rule.
 */
export function faultOf(rule: Rule): FaultKind {
  const fault = isPartitionRule(rule) ? "lost" : RULE_DEFINITIONS[rule.kind].fault;
  if (fault !== undefined) return fault;
  throw new InvalidTypeError(
    `rule.kind must specify a message fault or a partition, got ${rule.kind}`,
  );
}
