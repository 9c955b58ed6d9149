/**
 * Holds a process's active fault plan and the injector for process and store faults.
 *
 * @module
 */
import { describeRule } from "../../lib/faults/describe.ts";
import { type FaultPlan, isProcessRule, isStoreRule, NO_FAULTS } from "../../lib/faults/plan.ts";
import type { GroupContext } from "./context.ts";
import type { GroupFaults } from "./injected_faults.ts";
import { groupNames } from "../redis/robot_groups.ts";
import { RobotRanges } from "../../lib/robot_list.ts";

export interface ActivePlan {
  readonly version: string | undefined;
  readonly plan: FaultPlan;
  /** The fault injector, or `undefined` if the plan has no rules for process or store faults. */
  readonly faults: GroupFaults | undefined;
}

/** Prepares a fault plan for use, loading the fault injector only if the plan needs it. */
export async function activatePlan(
  version: string | undefined,
  plan: FaultPlan = NO_FAULTS,
  { group, run, store, reporter, onInjectedCrash }: GroupContext,
): Promise<ActivePlan> {
  // Permanent crashes follow from the run's configuration instead.
  const rules = plan.rules.filter(({ kind }) => kind !== "crash-stop");
  if (!rules.some((rule) => isProcessRule(rule) || isStoreRule(rule))) {
    return { version, plan, faults: undefined };
  }
  // Load the injector lazily to speed up startup: a hundred robots may start together, and few
  // plans need it.
  const { GroupFaults } = await import("./injected_faults.ts");
  const reasons = plan.rules.map(describeRule);
  const faults = new GroupFaults({
    plan,
    version,
    seed: run.config.seed,
    robots: new RobotRanges(new Set([...groupNames(run.config), group])),
    get startedAtMs() {
      return run.startedAtMs;
    },
    attempt: store,
    fired: (rule, count) => {
      reporter.record("faulted", { count, reason: reasons[rule] });
    },
    report: () => {
      onInjectedCrash?.();
      return reporter.send();
    },
  });
  return { version, plan, faults };
}
