/**
 * Builds a validation schema from each rule definition. Each error message completes the phrase
 * "<field> must be".
 *
 * @module
 */
import { z } from "zod";
import { isRobotId } from "../ids.ts";
import { RULE_DEFINITIONS, RULE_KINDS, type RuleKind } from "./plan.ts";
import type { Field, Fields } from "./rule_fields.ts";

const NAME_RULE = 'a robot name (1 to 64 letters, digits, "_", "." or "-")';
const robot = z.string(NAME_RULE).refine((name): boolean => isRobotId(name), NAME_RULE);
const GROUPS_RULE = "an array of at least one group of robots";

const groups = z
  .array(robots(), GROUPS_RULE)
  .min(1, GROUPS_RULE)
  .refine((all) => isUnique(all.flat()), "disjoint groups");

/** One schema per rule kind, in the order of `RULE_KINDS`. Each schema rejects unknown fields. */
export const RULE_SCHEMAS = RULE_KINDS.map((kind) => {
  const fields: Fields = RULE_DEFINITIONS[kind].fields;
  const checks = Object.entries(fields).map(([name, field]) => {
    const check = schemaOf(field);
    return [name, field.optional ? check.exactOptional() : check] as const;
  });
  return z.strictObject({ kind: z.literal<RuleKind>(kind), ...Object.fromEntries(checks) });
});

function schemaOf(field: Field): z.ZodType {
  switch (field.takes) {
    case "number":
      return number(field);
    case "robots":
      return robots(field.distinctMin);
    case "groups":
      return groups;
    case "carrying":
      return z.enum(["summary", "update"], '"summary" or "update"');
    default:
      return field satisfies never;
  }
}

function number({
  min,
  max,
  isInteger,
}: Extract<Field, { readonly takes: "number" }>): z.ZodNumber {
  const noun = isInteger ? "an integer" : "a number";
  const required = max === Infinity ? `${noun} >= ${min}` : `${noun} from ${min} to ${max}`;
  const check = z.number(required).min(min, required).max(max, required);
  return isInteger ? check.int(required) : check;
}

function robots(distinctMin?: number): z.ZodType<string[]> {
  const minimum = distinctMin === undefined ? "one robot" : `${distinctMin} distinct robots`;
  const required = `an array of at least ${minimum}`;
  const schema = z.array(robot, required).min(distinctMin ?? 1, required);
  return distinctMin === undefined ? schema : schema.refine(isUnique, required);
}

function isUnique(names: readonly string[]): boolean {
  return new Set(names).size === names.length;
}
