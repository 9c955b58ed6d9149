/**
 * Which rules of fault plans nodes can meet, and how long.
 *
 * @module
 */
import {
  type FaultPlan,
  isMessageRule,
  isStoreRule,
  type Rule,
} from "../../../robots/faults/plan.ts";
import { WorldFaults } from "../../simulator/world/world_faults.ts";
import type { TestPlan } from "../plan.ts";

/**
 * Applies the fault plan of a test to its nodes. A network that loses messages goes on with that; everything
 * else ends with the time limit, before the final reads.
 */
export function faultsOf({
  faults,
  nodes: ids,
  seed,
  timeLimitMs: faultsMs,
}: Pick<TestPlan, "faults" | "nodes" | "seed" | "timeLimitMs">): WorldFaults {
  const rules = faults.rules.map((rule) =>
    isMessageRule(rule) ? rule : { ...rule, untilMs: Math.min(rule.untilMs ?? Infinity, faultsMs) },
  );
  return new WorldFaults({ plan: { ...faults, rules }, seed, faultsMs }, { ids });
}

/**
 * Why nodes cannot meet a plan, in words; `undefined` when they can.
 *
 * @param isVirtual Whether they live in virtual time.
 */
export function flawForNodes({ rules }: FaultPlan, isVirtual: boolean): string | undefined {
  for (const [index, rule] of rules.entries()) {
    const reason = reasonAgainst(rule, isVirtual);
    if (reason !== undefined) return `rules[${index}] (${rule.kind}) is not for nodes: ${reason}`;
  }
  return undefined;
}

function reasonAgainst(rule: Rule, isVirtual: boolean): string | undefined {
  if (isStoreRule(rule) || rule.kind.startsWith("crash-at-")) return "they claim no victory";
  if (rule.kind.startsWith("tick-")) return "they have no ticks";
  if (rule.kind.startsWith("clock-") && !isVirtual)
    return "a process reads the clock of this machine; use --module";
  if (rule.kind === "late-start") return "a test begins when all of them have started";
  if (rule.kind === "echo") return "they hear only what is addressed to them";
  if ("carrying" in rule) return "their messages are not told apart by what they carry";
  return undefined;
}
