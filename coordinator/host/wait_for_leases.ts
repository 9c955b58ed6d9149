/**
 * Waits until every robot's lease has been released or has expired.
 *
 * @module
 */
import { pollUntil } from "../../lib/platform/deadline.ts";
import { LEASE_MS, Leases } from "./leases.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import type { RobotId } from "../../lib/ids.ts";
import { sortRobots } from "./robot_order.ts";

/**
 * How long to wait for all leases to end: 2.5 s for the robots to exit, plus time for unreleased
 * leases to expire.
 */
export const LEASE_RELEASE_TIMEOUT_MS = 2500 + LEASE_MS + 1000;

export async function heldRobots(store: RunStore): Promise<Map<RobotId, string>> {
  const robots = sortRobots(await store.roster.slots());
  const holders = await new Leases(store.redis, store.keys).holders(robots);
  return new Map([...holders].flatMap(([robot, holder]) => (holder ? [[robot, holder]] : [])));
}

/**
 * Waits until all robot leases have ended. If the wait times out, returns the leases that are still
 * held.
 */
export function waitForLeases(store: RunStore): Promise<Map<RobotId, string>> {
  return pollUntil(
    LEASE_RELEASE_TIMEOUT_MS,
    () => heldRobots(store),
    ({ size }) => size === 0,
  );
}

/**
 * Formats a list of robots, grouped by the process that holds their leases. For example:
 * `r1, r2 (host/12)`.
 */
export function describeHolders(held: ReadonlyMap<RobotId, string>): string {
  const robotsOf = Map.groupBy(held.keys(), (robot) => held.get(robot)!);
  return [...robotsOf].map(([holder, robots]) => `${robots.join(", ")} (${holder})`).join("; ");
}
