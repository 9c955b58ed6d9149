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

/** Returns a copy of `plan` with its network-wide rules replaced by `faults`. */
export function withNetwork(plan: FaultPlan, faults: NetworkFaults): FaultPlan {
  const others = plan.rules.filter((rule) => !isNetworkWide(rule));
  return { ...plan, rules: [...networkRules(faults), ...others] };
}

const FIELDS = ["kind", "rate", "copies", "delayMs", "jitterMs"];

/**
 * Returns whether `rule` is a loss, duplicate or delay rule that applies to all messages at all
 * times.
 */
function isNetworkWide(rule: Rule): boolean {
  const isBasicKind = rule.kind === "loss" || rule.kind === "duplicate" || rule.kind === "delay";
  return isBasicKind && Object.keys(rule).every((field) => FIELDS.includes(field));
}
