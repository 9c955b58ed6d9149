/**
 * The validator for fault plans. Every API and command that accepts a plan uses it, because a
 * misspelled rule would otherwise inject nothing and let a test pass without faults.
 *
 * The checks are derived from the rule definitions. They use no validation library, so that robots
 * and the mesh can load this module without slowing down their startup.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { quote } from "../format.ts";
import { isNodeId } from "../ids.ts";
import { isObject } from "../json.ts";
import { nearest } from "../nearest.ts";
import {
  familyOf,
  type FaultPlan,
  type Rule,
  RULE_DEFINITIONS,
  RULE_KINDS,
  type RuleKind,
  RULES_MAX,
} from "./plan.ts";
import type { Field, RuleFields, NumberField } from "./rule_fields.ts";
import { hasOverlap, RobotRanges } from "../robot_list.ts";

/** Maximum length of a value quoted in an error, to keep the message on one line. */
const QUOTE_CHARS_MAX = 60;

export type ParsedPlan =
  | { readonly ok: true; readonly plan: FaultPlan }
  /**
   * `problem` is a one-line message that states the field, its requirement and its actual value.
   */
  | { readonly ok: false; readonly problem: string };

/**
 * Validates `input` as a fault plan and returns a copy of it. An optional field whose value is
 * `undefined` counts as absent.
 *
 * @param name The option or field that holds the plan. Paths in error messages start with it.
 * @param kinds The kinds of rules to accept.
 * @param omittedFields Optional fields to reject, as if no rule had them.
 * @throws InvalidValueError if the plan is invalid. The message names the first invalid field.
 */
export function parsePlan(
  input: unknown,
  name?: string,
  kinds = RULE_KINDS,
  omittedFields: readonly string[] = [],
): FaultPlan {
  const subject = name ?? "the plan";
  const prefix = name === undefined ? "" : `${name}.`;
  if (!isObject(input)) fail(subject, "an object with rules", input);
  checkFieldNames(subject, input, ["seed", "rules"]);
  const { seed, rules } = input;
  if (seed !== undefined && typeof seed !== "string") fail(`${prefix}seed`, "a string", seed);
  const path = `${prefix}rules`;
  if (!Array.isArray(rules)) fail(path, "an array of rules", rules);
  if (rules.length > RULES_MAX) fail(path, `an array of at most ${RULES_MAX} rules`, rules);
  const parsed = parseItems(path, rules, (itemPath, rule) =>
    parseRule(itemPath, rule, kinds, omittedFields),
  );
  return { ...(seed !== undefined && { seed }), rules: parsed };
}

/**
 * Like {@linkcode parsePlan}, but returns the problem instead of throwing it.
 *
 * @example
 * ```ts
 * import { tryParsePlan } from "./parse_plan.ts";
 * console.log(tryParsePlan({ rules: [{ kind: "loss", rate: 1.5 }] }));
 * // { ok: false, problem: "rules[0].rate must be a number from 0 to 1, got 1.5" }
 * ```
 */
export function tryParsePlan(input: unknown, name?: string, kinds = RULE_KINDS): ParsedPlan {
  try {
    return { ok: true, plan: parsePlan(input, name, kinds) };
  } catch (error) {
    if (!(error instanceof InvalidValueError)) throw error;
    return { ok: false, problem: error.message };
  }
}

/** Parses a plan that was stored as JSON. Returns `undefined` if the JSON or the plan is invalid. */
export function decodePlan(json: string): FaultPlan | undefined {
  try {
    return parsePlan(JSON.parse(json));
  } catch {
    return undefined;
  }
}

function parseRule(
  path: string,
  input: unknown,
  kinds: readonly RuleKind[],
  omittedFields: readonly string[],
): Rule {
  if (!isObject(input)) fail(path, "an object with a kind", input);
  const kind = parseKind(`${path}.kind`, input["kind"], kinds);
  const fields: RuleFields = RULE_DEFINITIONS[kind].fields;
  const names = Object.keys(fields).filter((name) => !omittedFields.includes(name));
  // Check the names first, so that a misspelled field is reported as such and not as a missing one.
  checkFieldNames(path, input, ["kind", ...names]);
  const values: Record<string, unknown> = { kind };
  for (const name of names) {
    const field = fields[name]!;
    const value = input[name];
    if (value !== undefined || !field.optional)
      values[name] = parseField(`${path}.${name}`, value, field);
  }
  // The cast is safe, because the `Rule` type is derived from the same definitions.
  const rule = values as Rule;
  checkTiming(path, rule);
  return rule;
}

function parseKind(path: string, kind: unknown, kinds: readonly RuleKind[]): RuleKind {
  if (kinds.includes(kind as RuleKind)) return kind as RuleKind;
  if (typeof kind === "string" && familyOf(kind) === "connection")
    throw new InvalidValueError(`${path} is "${kind}", which works only with sim.injectFaults`);
  const isMisspelled = typeof kind === "string" && !Object.hasOwn(RULE_DEFINITIONS, kind);
  const suggestion = isMisspelled ? nearest(kind, kinds) : undefined;
  if (suggestion !== undefined) fail(path, `a rule kind such as ${suggestion}`, kind);
  return fail(path, `one of ${kinds.join(", ")}`, kind);
}

function checkTiming(path: string, rule: Rule): void {
  const { afterMs = 0, untilMs = Infinity } = rule;
  if (rule.kind === "crash-stop" && untilMs !== Infinity)
    fail(`${path}.untilMs`, "absent, because these crashes are permanent", untilMs);
  if (untilMs <= afterMs) fail(`${path}.untilMs`, `later than afterMs (${afterMs})`, untilMs);
  // A fault longer than its period would overlap with itself and never end. A pause whose window
  // holds only one period happens once, so it may have any length.
  const isSinglePause = rule.kind === "pause" && untilMs - afterMs <= rule.everyMs;
  if ("forMs" in rule && rule.forMs > rule.everyMs && !isSinglePause)
    fail(`${path}.forMs`, `at most everyMs (${rule.everyMs})`, rule.forMs);
}

function parseField(path: string, value: unknown, field: Field): unknown {
  switch (field.takes) {
    case "number":
      return parseNumber(path, value, field);
    case "robots":
      return parseRobots(path, value, field.distinctMin);
    case "groups":
      return parseGroups(path, value);
    case "carrying":
      if (value !== "summary" && value !== "update") fail(path, '"summary" or "update"', value);
      return value;
    default:
      return field satisfies never;
  }
}

function parseNumber(path: string, value: unknown, { min, max, isInteger }: NumberField): number {
  const isValidNumber = isInteger ? Number.isInteger : Number.isFinite;
  if (typeof value === "number" && isValidNumber(value) && value >= min && value <= max)
    return value;
  if (max === Infinity)
    fail(path, `${isInteger ? "an integer" : "a finite number"} >= ${min}`, value);
  return fail(path, `${isInteger ? "an integer" : "a number"} from ${min} to ${max}`, value);
}

function parseRobots(path: string, value: unknown, distinctMin?: number): string[] {
  const robots = Array.isArray(value) ? parseItems(path, value, parseRobot) : [];
  if (distinctMin === undefined) {
    if (robots.length === 0) fail(path, "an array of at least one name", value);
  } else if (new RobotRanges(robots).length < distinctMin || hasOverlap(robots)) {
    fail(path, `an array of at least ${distinctMin} distinct robots`, value);
  }
  return robots;
}

function parseRobot(path: string, value: unknown): string {
  if (typeof value === "string" && isNodeId(value)) return value;
  return fail(path, 'a name (1 to 64 letters, digits, "_", "." or "-")', value);
}

function parseGroups(path: string, value: unknown): string[][] {
  const groups = Array.isArray(value) ? parseItems(path, value, parseRobots) : [];
  if (groups.length === 0) fail(path, "an array of at least one group of names", value);
  if (hasOverlap(groups.flat())) fail(path, "disjoint groups", value);
  return groups;
}

function parseItems<T>(
  path: string,
  items: readonly unknown[],
  parse: (path: string, item: unknown) => T,
): T[] {
  // Spreading turns the holes of a sparse array into `undefined`, which `map` would skip.
  return [...items].map((item, index) => parse(`${path}[${index}]`, item));
}

function checkFieldNames(path: string, input: object, allowed: readonly string[]): void {
  const unknown = Object.keys(input).find((name) => !allowed.includes(name));
  if (unknown === undefined) return;
  throw new InvalidValueError(
    `${path} must have only the fields ${allowed.join(", ")}, got ${describeValue(unknown)}`,
  );
}

function fail(path: string, expected: string, value: unknown): never {
  throw new InvalidValueError(`${path} must be ${expected}, got ${describeValue(value)}`);
}

function describeValue(value: unknown): string {
  try {
    return quote(value, QUOTE_CHARS_MAX);
  } catch {
    // A plan that a program has built may contain a circular reference.
    return "an object that is not JSON";
  }
}
