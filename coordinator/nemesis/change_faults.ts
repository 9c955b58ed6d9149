/**
 * Changes the fault plan of an active run, for both the CLI and the web page.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { formatList } from "../../lib/format.ts";
import type { RobotId } from "../../lib/ids.ts";
import { type FaultPlan, isClaimRule, NO_FAULTS, robotsInPlan } from "../../lib/faults/plan.ts";
import { parsePlan } from "../../lib/faults/parse_plan.ts";
import { refuseInvalid, usageError, UserError } from "../../lib/platform/user_error.ts";
import type { RegisteredHost } from "../host/host_registry.ts";
import { refuseProcessPauses } from "../host/pause.ts";
import { sortRobots } from "../host/robot_order.ts";
import { hasEnded, type RunConfig } from "../../robots/redis/run_config.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { RobotRanges } from "../../lib/robot_list.ts";
import { RunCrashes } from "../../robots/redis/run_crashes.ts";
import { explainNoWinner, hasWinner } from "../../robots/protocols/choice.ts";

const NAMES_MAX = 20;

/**
 * Activates a new fault plan and returns it. The rules for permanent crashes always remain.
 *
 * @param change Maps the current plan to the new one.
 * @throws UserError if the run has ended or the plan is invalid for it.
 */
export async function changeFaults(
  store: RunStore,
  change: (current: FaultPlan) => FaultPlan,
): Promise<FaultPlan> {
  const [description, stored] = await Promise.all([store.describe(), store.faults.get()]);
  if (description === undefined || hasEnded(description.state)) {
    throw new UserError(
      `cannot change the fault plan of run ${store.run}: the run is not active (state: ${description?.state ?? "gone"})`,
    );
  }
  const changed = withPermanentCrashes(change(stored.plan ?? NO_FAULTS), description.config);
  const plan = refuseInvalid("this fault plan", () => parsePlan(changed));
  const claimRule = !hasWinner(description.config) && plan.rules.find(isClaimRule);
  if (claimRule)
    throw usageError(
      `cannot use the fault ${claimRule.kind}: ${explainNoWinner(description.config)}`,
    );
  await checkRobots(store, robotsInPlan(plan), "cannot use this fault plan");
  for (const heartbeat of await store.redis.hvals(store.keys.hosts)) {
    const { name, canPause = true } = JSON.parse(heartbeat) as RegisteredHost;
    if (!canPause) refuseProcessPauses(plan, description.config, name);
  }
  // Each retry means that another client has succeeded, so the clients as a whole make progress.
  return (await store.faults.set(plan, stored)) ? plan : changeFaults(store, change);
}

/** @throws UserError (exit code 2) if the plan has a `crash-stop` rule that the run did not start with. */
function withPermanentCrashes(plan: FaultPlan, config: RunConfig): FaultPlan {
  const { crashPlan = NO_FAULTS } = config;
  const given = plan.rules.filter(({ kind }) => kind === "crash-stop");
  if (given.length === 0) return { ...plan, rules: [...plan.rules, ...crashPlan.rules] };
  if (isDeepStrictEqual(given, crashPlan.rules)) return plan;
  const reason = config.protocol.isObserved
    ? "its survivors were chosen at the start"
    : "the words have already been dealt to its survivors";
  throw usageError(
    `cannot add or change a crash-stop rule during a run: ${reason}; start a new run with --crash or --faults`,
  );
}

/**
 * Checks that all of `robots`, which may include ranges, belong to the run.
 *
 * @param action Prefix of the error message, such as `cannot kill`.
 * @throws UserError listing the valid robot names.
 */
async function checkRobots(
  store: RunStore,
  robots: readonly string[],
  action: string,
): Promise<void> {
  const members = sortRobots(await store.roster.slots());
  const known = new RobotRanges(members);
  const unknown = robots.map((name) => known.findMissing(name)).find(Boolean);
  if (unknown === undefined) return;
  const names = formatList(members, NAMES_MAX) || "none";
  throw usageError(`${action}: run ${store.run} has no robot ${unknown} (robots: ${names})`);
}

/**
 * Like {@linkcode checkRobots} for a single name, which may also be that of a group. Also refuses
 * one that has crashed for good.
 */
export async function checkRobotOrGroup(
  store: RunStore,
  name: string,
  action: string,
): Promise<RobotId> {
  const run = await store.describe();
  if (run?.state === "running" && new RunCrashes(run.config).hasCrashed(name, store.sinceStartMs))
    throw new UserError(`${action}: it has crashed for good`);
  const slots = await store.roster.slots();
  if (slots.includes(name as RobotId)) return name as RobotId;
  if (new RobotRanges([name]).length > 1) {
    const groups = sortRobots(slots.filter((slot) => groupSize(slot) > 1));
    const names = formatList(groups, NAMES_MAX) || "none";
    throw usageError(`${action}: run ${store.run} has no group ${name} (groups: ${names})`);
  }
  await checkRobots(store, [name], action);
  return name as RobotId;
}
