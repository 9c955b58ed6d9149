/**
 * Waits until the leases of all robots of a run are gone.
 *
 * @module
 */
import { lookUntil } from "../../robots/platform/deadline.ts";
import { LEASE_MS, Leases } from "../../coordinator/run/host/leases.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import type { RobotId } from "../../robots/engine/ids.ts";
import { inOrder } from "../../coordinator/run/host/robot_order.ts";

/** Robots have 2.5 s to end; the lease of a process that could not release it runs out after that. */
export const LEASES_GONE_MS_MAX = 2500 + LEASE_MS + 1000;

export async function heldRobots(store: RunStore): Promise<Map<RobotId, string>> {
  const robots = inOrder(await store.places());
  const holders = await new Leases(store.redis, store.keys).holders(robots);
  return new Map([...holders].flatMap(([robot, holder]) => (holder ? [[robot, holder]] : [])));
}

/** Waits for the end of all leases; returns those that are left when time is up. */
export function waitForLeases(store: RunStore): Promise<Map<RobotId, string>> {
  return lookUntil(
    LEASES_GONE_MS_MAX,
    () => heldRobots(store),
    ({ size }) => size === 0,
  );
}

/** Such as `r1, r2 (host/12)`. */
export function describeHolders(held: ReadonlyMap<RobotId, string>): string {
  const robotsOf = Map.groupBy(held.keys(), (robot) => held.get(robot)!);
  return [...robotsOf].map(([holder, robots]) => `${robots.join(", ")} (${holder})`).join("; ");
}
