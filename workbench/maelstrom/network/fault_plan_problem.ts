/**
 * Checks that a fault plan applies to the nodes under test.
 *
 * @module
 */
import { formatList } from "../../../lib/format.ts";
import { type FaultPlan, robotsInPlan } from "../../../lib/faults/plan.ts";
import { findUnsupportedRule } from "./node_rules.ts";

/** Describes the first unknown node or unsupported rule in a plan, if there is one. */
export function findFaultPlanProblem(
  faults: FaultPlan,
  nodes: readonly string[],
  isVirtual: boolean,
): string | undefined {
  const unknownNode = robotsInPlan(faults).find((name) => !nodes.includes(name));
  return unknownNode === undefined
    ? findUnsupportedRule(faults, isVirtual)
    : `unknown node ${unknownNode} (nodes: ${formatList(nodes)})`;
}
