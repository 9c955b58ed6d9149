/**
 * The fault plan in force for one robot, with the injector of its process and store faults.
 *
 * @module
 */
import { describeRule } from "../faults/describe.ts";
import { type FaultPlan, isProcessRule, isStoreRule, NO_FAULTS } from "../faults/plan.ts";
import type { InstanceContext } from "./event_reporter.ts";
import type { RobotFaults } from "./injected_faults.ts";

export interface PlanInForce {
  readonly version: string | undefined;
  readonly plan: FaultPlan;
  /** Absent while the plan has no rules about processes or the store. */
  readonly faults: RobotFaults | undefined;
}

/** Prepares a plan; loads the injector only if the plan needs it. */
export async function planInForce(
  version: string | undefined,
  plan: FaultPlan = NO_FAULTS,
  { robot, generation, run, places, store, reports }: InstanceContext,
): Promise<PlanInForce> {
  if (!plan.rules.some((rule) => isProcessRule(rule) || isStoreRule(rule))) {
    return { version, plan, faults: undefined };
  }
  // A hundred robots may start at once, and few plans have such rules.
  const { RobotFaults } = await import("./injected_faults.ts");
  const faults = new RobotFaults({
    plan,
    version,
    seed: run.config.seed,
    robot,
    generation,
    places,
    startedAtMs: run.startedAtMs,
    redis: store.redis,
    keys: store.keys,
    fired: (rule, count) => {
      reports.note("faulted", { count, reason: describeRule(plan.rules[rule]!) });
    },
    report: () => reports.send(),
  });
  return { version, plan, faults };
}
