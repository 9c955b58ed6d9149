/**
 * Computes how long a fault plan can hold up a run, so that the default timeouts can allow for it.
 *
 * @module
 */
import { MESSAGES_PER_EXCHANGE } from "../gossip/measurements.ts";
import { type FaultPlan, isOutageRule, type Rule } from "./plan.ts";

export interface PlanDuration {
  /** The latest `untilMs` of any rule, or 0 if there is none. */
  readonly untilMs: number;
  /** How long the rules can hold up a run if each fires once, one after another. */
  readonly stallMs: number;
}

export function planDuration({ rules }: FaultPlan): PlanDuration {
  return {
    untilMs: Math.max(0, ...rules.map(({ untilMs = 0 }) => untilMs)),
    stallMs: rules.reduce((sum, rule) => sum + stallMs(rule), 0),
  };
}

/** Returns the time by which a rule has begun, whatever the seed. */
export function latestStartMs(rule: Rule): number {
  return (rule.afterMs ?? 0) + (rule.kind === "crash-stop" ? (rule.jitterMs ?? 0) : 0);
}

/** Returns the time by which all rules have begun and all late robots have started, or 0. */
export function lastFaultStartMs({ rules }: FaultPlan): number {
  const startsMs = rules.map((rule) =>
    rule.kind === "late-start" ? rule.delayMs : latestStartMs(rule),
  );
  return Math.max(0, ...startsMs);
}

/**
 * Like {@linkcode lastFaultStartMs}, but also allows for two periods of each periodic kill or pause.
 * The first one can come at the end of its period, and may have no effect until its victim is back.
 *
 * @param killEveryMs The period of a real run's random kills, which are not part of its plan.
 */
export function allFaultsDueMs(plan: FaultPlan, killEveryMs = 0): number {
  const duesMs = plan.rules.filter(isOutageRule).map((rule) => {
    const { afterMs = 0, untilMs = Infinity } = rule;
    return Math.min(afterMs + 2 * (("everyMs" in rule && rule.everyMs) || 0), untilMs);
  });
  return Math.max(lastFaultStartMs(plan), 2 * killEveryMs, ...duesMs);
}

/** Returns how long one firing of a rule can hold up a run, even after the rule's `untilMs`. */
function stallMs(rule: Rule): number {
  switch (rule.kind) {
    case "crash-loop":
      return (rule.times + 1) * rule.downMs;
    case "late-start":
    case "claim-delay":
      return rule.delayMs;
    case "tick-jitter":
      return rule.jitterMs;
    case "delay":
      return MESSAGES_PER_EXCHANGE * (rule.delayMs + (rule.jitterMs ?? 0));
    case "reorder":
    case "slow":
      return MESSAGES_PER_EXCHANGE * rule.delayMs;
    case "exponential-delay":
      return MESSAGES_PER_EXCHANGE * rule.meanMs;
    case "pareto-delay":
      return MESSAGES_PER_EXCHANGE * rule.minMs;
    // These partitions last until their sides are chosen again.
    case "halves":
    case "isolate":
    case "one-way":
      return rule.everyMs ?? 0;
    default:
      if ("downMs" in rule) return rule.downMs;
      return "forMs" in rule ? rule.forMs : 0;
  }
}
