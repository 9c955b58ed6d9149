/**
 * Derives the keys from which fault rules generate their random numbers. Each number depends only
 * on the rule, the link and the message.
 *
 * As a result, removing a rule does not change the random choices of other rules. Likewise, a
 * message that is affected at a low fault rate is still affected at a higher rate.
 *
 * @module
 */
import { hash32 } from "../random.ts";
import type { Rule } from "./plan.ts";

/**
 * Returns the name that seeds each rule's random stream. Names contain only the rule's kind and
 * targets, so editing a rate or time window does not change the stream. Duplicate names get a
 * numeric suffix.
 */
export function drawNames(rules: readonly Rule[]): string[] {
  const seen = new Map<string, number>();
  return rules.map((rule) => {
    const identity: unknown[] = [
      rule.kind,
      ("from" in rule && rule.from) || 0,
      ("to" in rule && rule.to) || 0,
    ];
    if ("robots" in rule && rule.robots !== undefined) identity.push(rule.robots);
    const name = JSON.stringify(identity);
    const ordinal = seen.get(name) ?? 0;
    seen.set(name, ordinal + 1);
    return `${name}#${ordinal}`;
  });
}

/**
 * Returns a hash for each rule. Passing it to `KeyedRandom.select` gives the rule its own stream of
 * random numbers.
 */
export function ruleKeys(rules: readonly Rule[]): number[] {
  return drawNames(rules).map((name) => hash32(name));
}
