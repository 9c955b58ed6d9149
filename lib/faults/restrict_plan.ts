/**
 * Restricts fault rules to some of the robots that they name.
 *
 * @module
 */
import { overlapOf, rangeName } from "../robot_list.ts";
import { tryParsePlan } from "./parse_plan.ts";
import { type FaultPlan, PROGRAM_RULE_KINDS, type Rule } from "./plan.ts";

/** Restricts a plan to the first `robots` robots, and drops the rules that apply only to others. */
export function restrictPlan(plan: FaultPlan, robots: number): FaultPlan {
  const kept = (name: string): string | undefined => overlapOf(name, rangeName(1, robots));
  return { ...plan, rules: plan.rules.flatMap((rule) => restrictToRobots(rule, kept)) };
}

/**
 * Restricts each robot or range of a rule to the part that `kept` returns. Returns an empty array
 * if that would leave one of the rule's robot lists empty.
 */
export function restrictToRobots(rule: Rule, kept: (name: string) => string | undefined): Rule[] {
  const fields: Record<string, unknown> = { ...rule };
  for (const [name, value] of Object.entries(fields)) {
    if (Array.isArray(value))
      fields[name] = filterNames(value as readonly (string | string[])[], kept);
  }
  return parseRule(fields);
}

function filterNames(
  list: readonly (string | string[])[],
  kept: (name: string) => string | undefined,
): unknown[] {
  if (!list.some(Array.isArray))
    return (list as readonly string[]).flatMap((name) => kept(name) ?? []);
  const groups = list as readonly string[][];
  return groups
    .map((group) => group.flatMap((name) => kept(name) ?? []))
    .filter((group) => group.length > 0);
}

/** Parses `fields` as a rule; returns an empty array if they are invalid. */
export function parseRule(fields: object): Rule[] {
  const parsed = tryParsePlan({ rules: [fields] }, undefined, PROGRAM_RULE_KINDS);
  return parsed.ok ? [...parsed.plan.rules] : [];
}
