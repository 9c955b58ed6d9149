/**
 * Derives the keys from which fault rules generate their random numbers. Each number depends only
 * on the rule, the link and the message. As a result, removing one rule from a plan does not affect
 * the others, and raising a rule's rate only adds to the messages that it affects.
 *
 * @module
 */
import { hash32 } from "../engine/random.ts";
import type { Rule } from "./plan.ts";

/**
 * Names each rule by its kind and targets. Position, rates and time window are excluded so that
 * changing them does not change the random draws. Duplicate names are numbered in order.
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

/** Returns each rule's hash, used as the first key component in `KeyedRandom.select`. */
export function ruleKeys(rules: readonly Rule[]): number[] {
  return drawNames(rules).map((name) => hash32(name));
}
