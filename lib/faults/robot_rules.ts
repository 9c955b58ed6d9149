/**
 * Finds the fault rules that apply to each robot. Robots are identified by index.
 *
 * @module
 */
import { ruleKeys } from "./draws.ts";
import { appliesAt, type FaultPlan, type Rule, type RuleKind, type Victims } from "./plan.ts";
import { type RobotList, RobotRanges } from "../robot_list.ts";

/** A rule, together with its index in the fault plan and the robots that it targets. */
export class RobotRule<R extends Victims> {
  readonly rule: R;
  readonly index: number;
  /** Hash that identifies the rule, used to derive its random numbers. */
  readonly ruleKey: number;
  readonly #robots: RobotList;
  readonly #targets: RobotRanges | undefined;

  constructor(rule: R, index: number, ruleKey: number, robots: RobotList) {
    this.rule = rule;
    this.index = index;
    this.ruleKey = ruleKey;
    this.#robots = robots;
    this.#targets = rule.robots && new RobotRanges(rule.robots);
  }

  /** Returns whether the rule targets `robot`, ignoring the time window. */
  targets(robot: number): boolean {
    return this.#targets === undefined || this.#targets.has(this.#robots.at(robot) ?? "");
  }

  /** Returns whether the rule applies to `robot` at the given time. */
  applies(robot: number, sinceStartMs: number): boolean {
    return appliesAt(this.rule, sinceStartMs) && this.targets(robot);
  }
}

/** A rule of kind `K` that targets robots. */
type TargetedRule<K extends RuleKind> = Extract<Rule, { readonly kind: K } & Victims>;

/** Returns the plan's rules of the given kinds, in order. */
export function robotRulesOf<K extends RuleKind>(
  { rules }: FaultPlan,
  robots: RobotList,
  ...kinds: K[]
): RobotRule<TargetedRule<K>>[] {
  const selected: readonly RuleKind[] = kinds;
  // Skip hashing the rule names in the common case that no rule matches.
  if (!rules.some(({ kind }) => selected.includes(kind))) return [];
  const keys = ruleKeys(rules);
  return rules.flatMap((rule, index) =>
    selected.includes(rule.kind)
      ? [new RobotRule(rule as TargetedRule<K>, index, keys[index]!, robots)]
      : [],
  );
}
