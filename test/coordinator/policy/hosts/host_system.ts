/**
 * Simulates hosts that divide the robots of a run among themselves. Node r1 acts as Redis, and the
 * other nodes are hosts. A host that cannot reach Redis is allowed to leave its robots running,
 * because they can do nothing without Redis.
 *
 * @module
 */
import { fairShares } from "../../../../coordinator/policy/fair_share.ts";
import { LEASE_MS } from "../../../../coordinator/host/leases.ts";
import type { System } from "../../../../lab/simulator/world/system/system.ts";
import { type RobotId, robotId } from "../../../../lib/ids.ts";
import {
  crashLoopsSlowDown,
  type HostNode,
  noDuplicateRobots,
  staysDown,
  failsOverInTime,
} from "./host_invariants.ts";
import { type HostMessage, RedisNode } from "./redis_node.ts";
import { type Operation, SimulatedHost } from "./simulated_host.ts";

/** The system has converged once no robot has moved between hosts for this long. */
const STABLE_MS = 5000;

export interface HostSystemOptions {
  readonly slots: number;
  /** Number of robots that always crash shortly after starting. */
  readonly broken: number;
}

export function hostSystem({
  slots,
  broken: brokenCount,
}: HostSystemOptions): System<HostMessage, Operation, HostNode> {
  const robots = Array.from({ length: slots }, (_, i) => robotId(`robot${i + 1}`));
  const broken = robots.slice(0, brokenCount);
  const healthy = robots.slice(brokenCount);
  return {
    create(world) {
      const redis = world.ids[0]!;
      if (world.id === redis) return new RedisNode(world);
      // The second host has capacity for only one robot. The remaining hosts each have capacity for
      // all robots.
      const capacity = world.id === world.ids[2] ? 1 : slots;
      return new SimulatedHost({ redis, capacity, slots: robots, broken }, world);
    },
    operation: (random) => ({
      kill: Math.floor(random() * 2 * slots),
      forMs: random() < 0.5 ? 0 : 2 * LEASE_MS,
    }),
    invariants: () => [
      noDuplicateRobots(),
      failsOverInTime(healthy),
      staysDown(),
      crashLoopsSlowDown(),
    ],
    converged: (nodes) =>
      isSettled(
        nodes.filter((node) => node instanceof SimulatedHost),
        healthy,
      ),
  };
}

/**
 * Checks that each healthy robot is running on exactly one host, and that the assignment is
 * balanced and stable.
 */
function isSettled(hosts: readonly SimulatedHost[], healthy: readonly RobotId[]): boolean {
  if (hosts.length === 0) return true;
  const running = hosts.flatMap((host) => host.running).sort();
  if (running.join() !== [...healthy].sort().join()) return false;
  const shares = fairShares(
    hosts.map(({ capacity }, index) => ({ id: String(index), capacity })),
    healthy.length,
  );
  return hosts.every(
    (host, index) =>
      host.stableMs >= STABLE_MS &&
      host.robots.held.length === host.running.length &&
      // Failed robots still count toward each host's share, so allow one extra robot per host.
      host.running.length <= shares.get(String(index))! + 1,
  );
}
