/**
 * Options of `hearsay sim` for the systems that run on simulated hosts.
 *
 * @module
 */
import type { Command } from "commander";
import {
  type DeploymentOptions,
  isDatagramRule,
} from "../../lab/simulator/deployment/deployment_scenario.ts";
import type { Scenario } from "../../lab/simulator/robots/scenario.ts";
import { isClockRule, isOutageRule, robotsInPlan } from "../../lib/faults/plan.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { UserError } from "../../lib/platform/user_error.ts";

/** Maximum cluster size. Every pair of nodes has a session, so memory grows quadratically. */
const NODES_MAX = 200;

/**
 * Returns the settings that the user fixed. Each seed draws the others.
 *
 * @throws UserError (exit code 2) if an option would have no effect.
 */
export function deploymentOptions(command: Command, base: Scenario): DeploymentOptions {
  const { system, robots, faultsMs, plan } = base;
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === "cli";
  if (isGiven("gossipMs"))
    throw unsupported("--gossip-interval", system, "its nodes set their own timers");
  if (robots > NODES_MAX)
    throw unsupported(`--robots ${robots}`, system, `the limit is ${NODES_MAX}`);
  checkDeployedRules(base);
  if (!isGiven("robots") && robotsInPlan(plan).length > 0)
    throw unsupported(
      "a fault plan that names robots",
      system,
      "set the cluster size with --robots",
    );
  return { ...(isGiven("robots") && { nodes: robots }), ...(isGiven("faultMs") && { faultsMs }) };
}

/** @throws UserError (exit code 2) if a fault rule applies neither to datagrams nor to hosts. */
export function checkDeployedRules({ system, plan }: Scenario): void {
  const rule = plan.rules.find(
    (each) => !isDatagramRule(each) && !isOutageRule(each) && !isClockRule(each),
  );
  if (rule === undefined) return;
  const reason =
    'only partition, crash, pause and clock rules and message rules without "carrying" apply';
  throw unsupported(`the fault "${describeRule(rule)}"`, system, reason);
}

function unsupported(option: string, system: string, reason: string): UserError {
  return new UserError(`cannot use ${option} with --system ${system}: ${reason}`, 2);
}
