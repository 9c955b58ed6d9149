/**
 * Fault plans specify which faults to inject, where, when and how often. The same plan works with
 * every transport and with the simulator. `parse_plan.ts` validates plans.
 *
 * @module
 */
import { MESSAGE_RULES } from "./message_rules.ts";
import { PARTITION_RULES, type SHAPE_RULES } from "./partition_rules.ts";
import { CONNECTION_RULES, PROCESS_RULES } from "./process_rules.ts";
import type { RuleIn } from "./rule_definition.ts";
import type { FaultWindow } from "./rule_fields.ts";
import { STORE_RULES } from "./store_rules.ts";

export {
  DELAY_MS_MAX,
  EVERY_MS_MIN,
  type FaultWindow,
  type Links,
  type Scope,
  type Victims,
} from "./rule_fields.ts";

export type MessageRule = RuleIn<typeof MESSAGE_RULES>;
export type PartitionRule = RuleIn<typeof PARTITION_RULES>;
/** A partition rule whose sides are chosen at random. */
export type ShapeRule = RuleIn<typeof SHAPE_RULES>;
export type ProcessRule = RuleIn<typeof PROCESS_RULES>;
export type StoreRule = RuleIn<typeof STORE_RULES>;
export type ConnectionRule = RuleIn<typeof CONNECTION_RULES>;

/** A fault rule, discriminated by `kind`. Rates are from 0 to 1 and times are in milliseconds. */
export type Rule = MessageRule | PartitionRule | ProcessRule | StoreRule | ConnectionRule;

export type RuleKind = Rule["kind"];

/** A rule of kind `K`. */
export type RuleOf<K extends RuleKind> = Extract<Rule, { readonly kind: K }>;

/** A list of faults to inject. See docs/robots/faults.md for the format. */
export interface FaultPlan {
  /** Seed that determines which messages and robots are affected. @default the run's seed */
  readonly seed?: string;
  /** Rules in the order in which they are applied. */
  readonly rules: readonly Rule[];
}

/** Maximum number of rules in a plan. This limits the work done for each message. */
export const RULES_MAX = 256;

/** The empty plan. */
export const NO_FAULTS: FaultPlan = { rules: [] };

/** Rule definitions grouped by family. */
const FAMILIES: Readonly<Record<RuleFamily, object>> = {
  message: MESSAGE_RULES,
  partition: PARTITION_RULES,
  process: PROCESS_RULES,
  store: STORE_RULES,
  connection: CONNECTION_RULES,
};

/** The category of a rule. */
export type RuleFamily = "message" | "partition" | "process" | "store" | "connection";

/** Rule definitions by kind. */
export const RULE_DEFINITIONS: typeof MESSAGE_RULES &
  typeof PARTITION_RULES &
  typeof PROCESS_RULES &
  typeof STORE_RULES &
  typeof CONNECTION_RULES = {
  ...MESSAGE_RULES,
  ...PARTITION_RULES,
  ...PROCESS_RULES,
  ...STORE_RULES,
  ...CONNECTION_RULES,
};

/** The kinds of rules that the plan of a simulated program may contain. */
export const PROGRAM_RULE_KINDS = Object.keys(RULE_DEFINITIONS) as readonly RuleKind[];

/** The kinds of rules that any plan may contain. */
export const RULE_KINDS: readonly RuleKind[] = PROGRAM_RULE_KINDS.filter(
  (kind) => !(kind in CONNECTION_RULES),
);

/** Returns the family of a rule kind, or `undefined` if the kind is unknown. */
export function familyOf(kind: string): RuleFamily | undefined {
  const families = Object.keys(FAMILIES) as RuleFamily[];
  return families.find((family) => Object.hasOwn(FAMILIES[family], kind));
}

export function isMessageRule(rule: Rule): rule is MessageRule {
  return rule.kind in MESSAGE_RULES;
}

export function isPartitionRule(rule: Rule): rule is PartitionRule {
  return rule.kind in PARTITION_RULES;
}

export function isProcessRule(rule: Rule): rule is ProcessRule {
  return rule.kind in PROCESS_RULES;
}

/** Returns whether a rule kills or pauses processes on a schedule. */
export function isOutageRule({ kind }: Rule): boolean {
  return ["crash", "crash-amnesia", "crash-loop", "power-cut", "pause"].includes(kind);
}

export function isClockRule({ kind }: Rule): boolean {
  return kind.startsWith("clock-");
}

/** Returns whether a rule affects only the claim of the winner key, or the winner's file. */
export function isClaimRule({ kind }: Pick<Rule, "kind">): boolean {
  return kind in STORE_RULES || kind === "crash-at-claim" || kind === "crash-at-write";
}

export function isStoreRule(rule: Rule): rule is StoreRule {
  return rule.kind in STORE_RULES;
}

/** Returns whether `sinceStartMs` falls within a rule's time window. */
export function appliesAt({ afterMs = 0, untilMs }: FaultWindow, sinceStartMs: number): boolean {
  return sinceStartMs >= afterMs && (untilMs === undefined || sinceStartMs < untilMs);
}

/** Returns the robots that the rules of a plan name. A name may appear more than once. */
export function robotsInPlan({ rules }: FaultPlan): string[] {
  return rules.flatMap((rule) => [
    ...(("from" in rule && rule.from) || []),
    ...(("to" in rule && rule.to) || []),
    ...(("robots" in rule && rule.robots) || []),
    ...("groups" in rule ? rule.groups.flat() : []),
  ]);
}
