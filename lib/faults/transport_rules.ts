/**
 * Rejects valid fault rules that a transport can never apply. Accepting them would let a test pass
 * without the faults that it asked for.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { SHAPE_RULES } from "./partition_rules.ts";
import {
  familyOf,
  type FaultPlan,
  isMessageRule,
  isPartitionRule,
  type Rule,
  type ShapeRule,
} from "./plan.ts";

/** Information that some rules need from a transport. */
interface TransportContext {
  /** The robots among which random partitions are chosen. */
  readonly robots: readonly string[];
  /** Whether messages have the labels that `carrying` filters read. */
  readonly hasLabels: boolean;
}

/**
 * Checks that a transport can apply every rule of a valid plan.
 *
 * @throws InvalidValueError for the first rule that it cannot apply.
 */
export function checkTransportRules(plan: FaultPlan, context: TransportContext): void {
  for (const [index, rule] of plan.rules.entries()) {
    const problem = findProblem(rule, context);
    if (problem !== undefined)
      throw new InvalidValueError(`cannot apply plan.rules[${index}] (${rule.kind}): ${problem}`);
  }
}

function findProblem(rule: Rule, { robots, hasLabels }: TransportContext): string | undefined {
  if (!isMessageRule(rule) && !isPartitionRule(rule))
    return `a transport applies only message and partition rules; ${familyOf(rule.kind)} rules work with hearsay run and hearsay sim`;
  if ("carrying" in rule && !hasLabels)
    return '"carrying" needs labeled messages; it works with hearsay run, hearsay sim and a FaultyTransport with the hasLabels option';
  if (!isShapeRule(rule) || rule.robots !== undefined) return undefined;
  const { distinctMin } = SHAPE_RULES[rule.kind].fields.robots;
  if (new Set(robots).size >= distinctMin) return undefined;
  return `a random partition needs at least ${distinctMin} robots to choose from; list them in the rule's "robots" field`;
}

function isShapeRule(rule: Rule): rule is ShapeRule {
  return rule.kind in SHAPE_RULES;
}
