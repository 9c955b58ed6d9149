/**
 * Validates the field names and types of a user-supplied scenario. A misspelled field would
 * otherwise be ignored, and the run would pass without the intended faults.
 *
 * @module
 */
import { type Rule, RULE_DEFINITIONS, RULE_KINDS } from "../../../../lib/faults/plan.ts";
import type { Fields } from "../../../../lib/faults/rule_fields.ts";
import { DEFAULT_SCENARIO, type Scenario } from "../scenario.ts";
import { checkKnown, checkObject, checkType, mismatchError, typeOf } from "./check_fields.ts";

/** Excludes `heal`, because a run that never heals skips the final invariants. */
const SCENARIO_FIELDS = [...Object.keys(DEFAULT_SCENARIO), "strategy", "skippedTicks"];

const RULE_FIELD_TYPES = {
  number: "a number",
  robots: "an array",
  groups: "an array",
  carrying: "a string",
} as const;

/** @throws InvalidTypeError if a field is unknown, missing or of the wrong type. */
export function checkScenarioFields(scenario: Scenario): void {
  const fields = checkObject("scenario", scenario);
  checkKnown("scenario", Object.keys(fields), SCENARIO_FIELDS);
  for (const [name, example] of Object.entries(DEFAULT_SCENARIO))
    checkType(`scenario.${name}`, typeOf(example), fields[name]);
  const { plan } = scenario;
  checkKnown("scenario.plan", Object.keys(plan), ["seed", "rules"]);
  checkType("scenario.plan.rules", "an array", plan.rules);
  for (const [index, rule] of plan.rules.entries())
    checkRule(`scenario.plan.rules[${index}]`, rule);
}

function checkRule(subject: string, rule: Rule): void {
  const values = checkObject(subject, rule);
  if (!RULE_KINDS.includes(rule.kind))
    throw mismatchError(`${subject}.kind`, "a kind of fault rule", rule.kind);
  const fields: Fields = RULE_DEFINITIONS[rule.kind].fields;
  checkKnown(subject, Object.keys(values), ["kind", ...Object.keys(fields)]);
  for (const [name, { takes, optional }] of Object.entries(fields)) {
    if (optional && values[name] === undefined) continue;
    checkType(`${subject}.${name}`, RULE_FIELD_TYPES[takes], values[name]);
  }
}
