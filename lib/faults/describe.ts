/**
 * Human-readable descriptions of fault rules.
 *
 * @module
 */
import {
  type FaultPlan,
  isMessageRule,
  isPartitionRule,
  type Links,
  type Rule,
  RULE_DEFINITIONS,
} from "./plan.ts";
import { formatThousands, pluralize } from "../format.ts";
import { duration, list } from "./format.ts";

/**
 * Returns a one-line description of `rule`.
 *
 * @example
 * ```ts
 * import { describeRule } from "./describe.ts";
 * console.log(describeRule({ kind: "loss", rate: 0.3, from: ["r1"], to: ["r2"] }));
 * // drop 30% of messages from r1 to r2
 * ```
 */
export function describeRule(rule: Rule): string {
  // The cast is safe because the definition is looked up by the rule's own kind.
  const describe = RULE_DEFINITIONS[rule.kind].describe as (rule: Rule) => string;
  const where = isMessageRule(rule) || isPartitionRule(rule) ? links(rule) : "";
  return `${describe(rule)}${where}${window(rule)}`;
}

/** Returns a line for each fault of a run: the rules of its plan, and `--kill-every`. */
export function describeFaults({ rules }: FaultPlan, killEveryMs?: number): string[] {
  const kills = killEveryMs === undefined ? [] : [describeRandomKills(killEveryMs)];
  return [...rules.map(describeRule), ...kills];
}

/** Describes `--kill-every` in a real run. */
export function describeRandomKills(everyMs: number): string {
  return `kill a robot every ${duration(everyMs)}`;
}

/** Says how often a fault has fired. A permanent crash fires once for each of its victims. */
export function describeFired(count: number, isPermanentCrash: boolean): string {
  return isPermanentCrash
    ? `${formatThousands(count)} crashed`
    : `fired ${pluralize(count, "time")}`;
}

function links({ from, to }: Links): string {
  return `${from ? ` from ${list(from)}` : ""}${to ? ` to ${list(to)}` : ""}`;
}

function window(rule: Rule): string {
  const { afterMs = 0, untilMs } = rule;
  if (rule.kind === "crash-stop" && rule.jitterMs)
    return `, at a random time from ${duration(afterMs)} to ${duration(afterMs + rule.jitterMs)}`;
  if (untilMs !== undefined) return `, between ${duration(afterMs)} and ${duration(untilMs)}`;
  return afterMs > 0 ? `, after ${duration(afterMs)}` : "";
}
