/**
 * Changes what goes wrong between the robots of a run, whoever asks for it: a command or a page.
 *
 * @module
 */
import { listed } from "../../../robots/engine/format.ts";
import type { RobotId } from "../../../robots/engine/ids.ts";
import { type FaultPlan, isPartitionRule, NO_FAULTS } from "../../../robots/faults/plan.ts";
import { parsePlan } from "../../../robots/faults/plan_schema.ts";
import { UserError } from "../../../robots/platform/user_error.ts";
import { inOrder } from "../host/robot_order.ts";
import { hasEnded, type RunConfig } from "../../../robots/redis/run_config.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";

const NAMES_MAX = 20;

/**
 * Puts another plan in force, and returns it.
 *
 * @param change From the present plan to the next one.
 * @throws UserError when the run has ended, or the plan is none for it.
 */
export async function changeFaults(
  store: RunStore,
  change: (present: FaultPlan, config: RunConfig) => FaultPlan,
): Promise<FaultPlan> {
  const [description, { plan: present = NO_FAULTS }] = await Promise.all([
    store.describe(),
    store.faults(),
  ]);
  if (description === undefined || hasEnded(description.state)) {
    throw new UserError(
      `cannot change the faults of ${store.run} because it must be under way: it is ${description?.state ?? "gone"}`,
    );
  }
  const plan = checkPlan(change(present, description.config), "cannot use this fault plan");
  await checkRobots(store, robotsNamed(plan), "cannot use this fault plan");
  await store.setFaults(plan);
  return plan;
}

/** Without partitions and cuts; the rest stays. */
export function healed(plan: FaultPlan): FaultPlan {
  return { ...plan, rules: plan.rules.filter((rule) => !isPartitionRule(rule)) };
}

/**
 * Takes `content` as a plan.
 *
 * @throws UserError (2) that begins with `action` when it is none.
 */
export function checkPlan(content: unknown, action: string): FaultPlan {
  const parsed = parsePlan(content);
  if (parsed.ok) return parsed.plan;
  throw new UserError(`${action}: ${parsed.problem}`, 2);
}

/**
 * Makes sure that `robots` have places in the run.
 *
 * @param action What cannot be done otherwise, such as `cannot kill`.
 * @throws UserError that names those that do.
 */
export async function checkRobots(
  store: RunStore,
  robots: readonly string[],
  action: string,
): Promise<RobotId[]> {
  const places = inOrder(await store.places());
  const known = new Set<string>(places);
  const unknown = robots.find((robot) => !known.has(robot));
  if (unknown === undefined) return robots as RobotId[];
  const names = listed(places, NAMES_MAX) || "none";
  throw new UserError(`${action}: run ${store.run} has no robot ${unknown}, it has ${names}`);
}

export function robotsNamed({ rules }: FaultPlan): string[] {
  return rules.flatMap((rule) => [
    ...(("from" in rule && rule.from) || []),
    ...(("to" in rule && rule.to) || []),
    ...(("robots" in rule && rule.robots) || []),
    ...("groups" in rule ? rule.groups.flat() : []),
  ]);
}
