/**
 * Holds a robot's active fault plan and the injector for process and store faults.
 *
 * @module
 */
import { describeRule } from "../faults/describe.ts";
import { type FaultPlan, isProcessRule, isStoreRule, NO_FAULTS } from "../faults/plan.ts";
import type { InstanceContext } from "./event_reporter.ts";
import type { RobotFaults } from "./injected_faults.ts";

export interface ActivePlan {
  readonly version: string | undefined;
  readonly plan: FaultPlan;
  /** The fault injector, or `undefined` if the plan has no rules for process or store faults. */
  readonly faults: RobotFaults | undefined;
}

/** Prepares a fault plan for use, loading the fault injector only if the plan needs it. */
export async function activatePlan(
  version: string | undefined,
  plan: FaultPlan = NO_FAULTS,
  { robot, generation, run, slots, store, reporter }: InstanceContext,
): Promise<ActivePlan> {
  if (!plan.rules.some((rule) => isProcessRule(rule) || isStoreRule(rule))) {
    return { version, plan, faults: undefined };
  }
  // Load the injector lazily to speed up startup: a hundred robots may start together, and few
  // plans need it.
  const { RobotFaults } = await import("./injected_faults.ts");
  const faults = new RobotFaults({
    plan,
    version,
    seed: run.config.seed,
    robot,
    generation,
    slots,
    startedAtMs: run.startedAtMs,
    redis: store.redis,
    keys: store.keys,
    fired: (rule, count) => {
      reporter.record("faulted", { count, reason: describeRule(plan.rules[rule]!) });
    },
    report: () => reporter.send(),
  });
  return { version, plan, faults };
}
