/**
 * Determines which fault plan rules apply to Maelstrom nodes, and for how long.
 *
 * @module
 */
import { type FaultPlan, isMessageRule, isStoreRule, type Rule } from "../../../lib/faults/plan.ts";
import { ScenarioFaults } from "../../../lib/simulation/scenario_faults.ts";
import type { TestPlan } from "../plan.ts";

/**
 * Builds the faults for a test. Message rules such as loss stay active for the whole run. All other
 * rules end at the time limit, before the final reads.
 */
export function faultsOf({
  faults,
  nodes: ids,
  seed,
  timeLimitMs: faultsMs,
}: Pick<TestPlan, "faults" | "nodes" | "seed" | "timeLimitMs">): ScenarioFaults {
  const rules = faults.rules.map((rule) =>
    isMessageRule(rule) ? rule : { ...rule, untilMs: Math.min(rule.untilMs ?? Infinity, faultsMs) },
  );
  return new ScenarioFaults({ plan: { ...faults, rules }, seed, faultsMs }, { ids });
}

/**
 * Returns an error message for the first unsupported fault rule, or `undefined` if there is none.
 *
 * @param isVirtual Whether the nodes run in virtual time.
 */
export function findUnsupportedRule({ rules }: FaultPlan, isVirtual: boolean): string | undefined {
  for (const [index, rule] of rules.entries()) {
    const reason = unsupportedReason(rule, isVirtual);
    if (reason !== undefined)
      return `rules[${index}] (${rule.kind}) is not supported for nodes: ${reason}`;
  }
  return undefined;
}

function unsupportedReason(rule: Rule, isVirtual: boolean): string | undefined {
  if (isStoreRule(rule) || rule.kind.startsWith("crash-at-"))
    return "it affects the choice of a winner, which only robots take part in";
  if (rule.kind.startsWith("tick-")) return "nodes have no ticks";
  if (rule.kind.startsWith("clock-") && !isVirtual)
    return "processes use the system clock; use --module";
  if (rule.kind === "late-start") return "the test starts only after all nodes have started";
  if (rule.kind === "crash-stop") return "the final checks need every node; use crash";
  if (rule.kind === "echo") return "nodes receive only messages addressed to them";
  if ("carrying" in rule) return "node messages cannot be filtered by payload type";
  return undefined;
}
