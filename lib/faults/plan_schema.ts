/**
 * Validates fault plans from files, commands and Redis. Separate from `plan.ts` because loading the
 * validator would add 40 ms to every robot's startup.
 *
 * @module
 */
import { z } from "zod";
import { quote } from "../format.ts";
import { nearest } from "./nearest.ts";
import { type FaultPlan, type Rule, RULE_KINDS, RULES_MAX } from "./plan.ts";
import { RULE_SCHEMAS } from "./rule_schemas.ts";

/** Maximum length of a value quoted in an error, to keep the message on one line. */
const QUOTE_CHARS_MAX = 60;

type RuleSchema = (typeof RULE_SCHEMAS)[number];

const anyRuleSchema = z.discriminatedUnion("kind", RULE_SCHEMAS as [RuleSchema, ...RuleSchema[]], {
  error: (issue) =>
    issue.code === "invalid_union" ? expectedKind(issue.input) : "an object with a kind",
});

// The cast is safe: the schemas are built at runtime from the same definitions as the types.
const rule = (anyRuleSchema as z.ZodType as z.ZodType<Rule>)
  .refine(({ afterMs = 0, untilMs = Infinity }) => untilMs > afterMs, {
    path: ["untilMs"],
    error: (issue) => `later than afterMs (${(issue.input as { afterMs?: number }).afterMs ?? 0})`,
  })
  // A fault longer than its period would overlap with itself and never end.
  .refine((given) => !("forMs" in given) || given.forMs <= given.everyMs, {
    path: ["forMs"],
    error: (issue) => `at most everyMs (${(issue.input as { everyMs: number }).everyMs})`,
  });

/**
 * Describes the valid rule kinds for an error message. If the input looks like a typo, suggests the
 * closest kind instead of listing all 50.
 */
function expectedKind(input: unknown): string {
  const { kind } = input as { kind?: unknown };
  const suggestion = typeof kind === "string" ? nearest(kind, RULE_KINDS) : undefined;
  return suggestion === undefined
    ? `one of ${RULE_KINDS.join(", ")}`
    : `a rule kind such as ${suggestion}`;
}

/** Fault plan schema. Rejects unknown fields. */
export const planSchema = z.strictObject(
  {
    seed: z.string("a string").exactOptional(),
    rules: z
      .array(rule, "an array of rules")
      .max(RULES_MAX, `an array of at most ${RULES_MAX} rules`)
      .readonly(),
  },
  { error: (issue) => (issue.code === "invalid_type" ? "an object with rules" : undefined) },
);

export type ParsedPlan =
  | { readonly ok: true; readonly plan: FaultPlan }
  /**
   * `problem` is a one-line message that states the field, its requirement and its actual value.
   */
  | { readonly ok: false; readonly problem: string };

/**
 * Validates `input`, such as parsed JSON, as a fault plan.
 *
 * @example
 * ```ts
 * import { parsePlan } from "./plan_schema.ts";
 * console.log(parsePlan({ rules: [{ kind: "loss", rate: 1.5 }] }));
 * // { ok: false, problem: "rules[0].rate must be a number from 0 to 1, got 1.5" }
 * ```
 */
export function parsePlan(input: unknown): ParsedPlan {
  const parsed = planSchema.safeParse(input);
  if (parsed.success) return { ok: true, plan: parsed.data };
  return { ok: false, problem: describeIssue(parsed.error.issues[0]!, input) };
}

function describeIssue(issue: z.core.$ZodIssue, input: unknown): string {
  const { field, given } = locateIssue(issue, input, "the plan");
  if (issue.code === "unrecognized_keys") {
    const known = fieldsOf((given as { kind?: unknown }).kind).join(", ");
    return `${field} must have only the fields ${known}, got ${quote(issue.keys[0], QUOTE_CHARS_MAX)}`;
  }
  return `${field} must be ${issue.message}, got ${quote(given, QUOTE_CHARS_MAX)}`;
}

/**
 * Returns the field names that a rule of the given kind may have. If the kind is unknown, returns
 * the plan's top-level field names.
 */
function fieldsOf(kind: unknown): string[] {
  const shape = RULE_SCHEMAS.find((candidate) => candidate.shape.kind.value === kind);
  return Object.keys(shape?.shape ?? planSchema.shape);
}

/**
 * Returns the invalid field's path (such as `rules[0].rate`) and value.
 *
 * @param rootName Name to use when the issue concerns `input` itself.
 */
export function locateIssue(
  { path }: z.core.$ZodIssue,
  input: unknown,
  rootName: string,
): { readonly field: string; readonly given: unknown } {
  const keys = path.map((key) => (typeof key === "number" ? `[${key}]` : `.${String(key)}`));
  const given = path.reduce<unknown>(
    (value, key) => (value as Record<PropertyKey, unknown> | undefined)?.[key],
    input,
  );
  return { field: keys.join("").replace(/^\./, "") || rootName, given };
}
