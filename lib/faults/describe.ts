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
import { formatDuration, formatThousands, pluralize } from "../format.ts";
import { duration, list } from "./format.ts";

/** A fault of a real run, and the time since time zero during which it was in effect. */
export interface TimedFault {
  /** The description of a rule, or of a command such as `kill r3`. */
  readonly what: string;
  readonly fromMs: number;
  /** When the rule was removed or the robot restarted, or null if that has not happened. */
  readonly toMs: number | null;
}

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

/** Checks whether a fault was in effect from time zero to the end. */
export function lastsThroughout({ fromMs, toMs }: TimedFault): boolean {
  return fromMs === 0 && toMs === null;
}

/** Describes a fault with its times, such as `kill r3 (from 2 s until 4.5 s)`. */
export function describeTimedFault({ what, fromMs, toMs }: TimedFault): string {
  const from = fromMs > 0 && `from ${formatDuration(fromMs)}`;
  const times = [from, toMs !== null && `until ${formatDuration(toMs)}`].filter(Boolean);
  return times.length > 0 ? `${what} (${times.join(" ")})` : what;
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
