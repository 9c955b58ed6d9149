/**
 * Shorthand for the most common faults: loss, duplication and delay on all links.
 *
 * @module
 */
import type { FaultPlan, Rule } from "./plan.ts";

/** Network-wide fault settings. Rates are from 0 to 1. */
export interface NetworkFaults {
  readonly loss: number;
  readonly duplicate: number;
  /** Minimum message delay. The actual delay is between `delayMs` and `2 * delayMs`. */
  readonly delayMs: number;
}

/**
 * Converts network-wide settings to rules.
 *
 * @param copies Extra copies of each duplicated message.
 */
export function networkRules(
  { loss = 0, duplicate = 0, delayMs = 0 }: Partial<NetworkFaults>,
  copies = 1,
): Rule[] {
  return [
    ...(loss > 0 ? [{ kind: "loss", rate: loss } as const] : []),
    ...(duplicate > 0 && copies > 0
      ? [{ kind: "duplicate", rate: duplicate, copies } as const]
      : []),
    ...(delayMs > 0 ? [{ kind: "delay", delayMs, jitterMs: delayMs } as const] : []),
  ];
}

/** Extracts the network-wide settings from a plan. Inverse of {@linkcode networkRules}. */
export function networkOf({ rules }: FaultPlan): NetworkFaults {
  const found = { loss: 0, duplicate: 0, delayMs: 0 };
  for (const rule of rules.filter(isNetworkWide)) {
    if (rule.kind === "loss" || rule.kind === "duplicate") found[rule.kind] = rule.rate;
    else if (rule.kind === "delay") found.delayMs = rule.delayMs;
  }
  return found;
}

/**
 * Returns a copy of `plan` in which {@linkcode networkOf} finds `value`. Only the rule that it reads
 * changes, and that rule keeps its other fields.
 */
export function withNetworkFault(
  plan: FaultPlan,
  name: keyof NetworkFaults,
  value: number,
): FaultPlan {
  const kind = name === "delayMs" ? "delay" : name;
  const index = plan.rules.findLastIndex((rule) => isNetworkWide(rule) && rule.kind === kind);
  const added = networkRules({ [name]: value });
  const old = plan.rules[index];
  if (old === undefined) {
    // The rule goes where the options would put it, so that a report's command can use those.
    const earlier = KINDS.slice(0, KINDS.indexOf(kind));
    const place =
      plan.rules.findLastIndex((rule) => isNetworkWide(rule) && earlier.includes(rule.kind)) + 1;
    return { ...plan, rules: plan.rules.toSpliced(place, 0, ...added) };
  }
  // The jitter of `--delay` follows the delay. Any other was chosen separately.
  const jitter = old.kind === "delay" && old.jitterMs === old.delayMs && { jitterMs: value };
  const changed = { ...old, ...jitter, [kind === "delay" ? name : "rate"]: value };
  return { ...plan, rules: plan.rules.toSpliced(index, 1, ...added.map(() => changed)) };
}

const KINDS: readonly string[] = ["loss", "duplicate", "delay"];

const FIELDS = ["kind", "rate", "copies", "delayMs", "jitterMs"];

/**
 * Returns whether `rule` is a loss, duplicate or delay rule that applies to all messages at all
 * times.
 */
function isNetworkWide(rule: Rule): boolean {
  return KINDS.includes(rule.kind) && Object.keys(rule).every((field) => FIELDS.includes(field));
}
