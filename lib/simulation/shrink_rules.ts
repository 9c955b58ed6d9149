/**
 * Generates simpler versions of a fault plan for the shrinker to try.
 *
 * @module
 */
import type { Rule } from "../faults/plan.ts";
import { parseRule, restrictToRobots } from "../faults/restrict_plan.ts";
import { firstThatFails, type Trials } from "./delta_debugging.ts";

/** A rule of any kind, viewed as a plain record. */
type Fields = Readonly<Record<string, unknown>>;

/** Rule fields that the shrinker tries to simplify by setting them to 1. */
const RATE_AND_COUNT_FIELDS = [
  "rate",
  "enterRate",
  "leaveRate",
  "lossRate",
  "copies",
  "bytes",
  "times",
];

/** Minimum step size when shrinking a rule's time window. */
const WINDOW_MS_MIN = 10;

/**
 * Tries simpler forms and shorter time windows for each rule, one change at a time.
 *
 * @param rulesOf Returns the rules of the smallest failure so far.
 * @param endMs Returns the end of the fault phase.
 * @param withRules Builds a candidate from modified rules.
 * @param keptFields Optional fields that are never removed.
 */
export function* simplerRules<C>(
  rulesOf: () => readonly Rule[],
  endMs: () => number,
  withRules: (rules: readonly Rule[]) => C,
  keptFields: readonly string[] = [],
): Trials<C> {
  const strategies = [
    (rule: Rule) => simplerForms(rule, keptFields),
    (rule: Rule) => narrowerWindows(rule, endMs()),
  ];
  for (let index = 0; index < rulesOf().length; index++) {
    for (const simpler of strategies) {
      let found = true;
      // Greedy search: accept the first variant that still fails, then simplify it further.
      while (found) {
        const rules = rulesOf();
        const changed = Array.from(simpler(rules[index]!), (rule) => rules.with(index, rule));
        found = yield* firstThatFails(changed.map(withRules));
      }
    }
  }
}

/**
 * Yields simpler variants of a rule. Each variant makes one change: it removes an optional field,
 * removes a robot, or sets a count or rate to 1.
 */
function* simplerForms(rule: Rule, keptFields: readonly string[]): Generator<Rule> {
  const fields = rule as unknown as Fields;
  for (const name of Object.keys(fields)) {
    if (["kind", "afterMs", "untilMs", ...keptFields].includes(name)) continue;
    const { [name]: _, ...rest } = fields;
    yield* parseRule(rest);
  }
  for (const name of RATE_AND_COUNT_FIELDS) {
    if (typeof fields[name] === "number" && fields[name] !== 1)
      yield* parseRule({ ...fields, [name]: 1 });
  }
  for (const name of robotsOf(rule))
    yield* restrictToRobots(rule, (other) => (other === name ? undefined : other));
}

/**
 * Yields variants of a rule that start later or end earlier. The time window is shortened by half,
 * then by a quarter, and so on.
 */
function* narrowerWindows(rule: Rule, endMs: number): Generator<Rule> {
  const { afterMs = 0 } = rule;
  const untilMs = Math.min(rule.untilMs ?? endMs, endMs);
  for (let cutMs = (untilMs - afterMs) / 2; cutMs >= WINDOW_MS_MIN; cutMs /= 2) {
    yield { ...rule, afterMs, untilMs: Math.ceil(untilMs - cutMs) };
    yield { ...rule, afterMs: Math.floor(afterMs + cutMs), untilMs };
  }
}

/** Returns the robots named in any field of a rule. */
function robotsOf(rule: Rule): string[] {
  const named = Object.entries(rule).flatMap(([name, value]: [string, unknown]) =>
    name !== "kind" && Array.isArray(value) ? (value.flat() as string[]) : [],
  );
  return [...new Set(named)];
}
