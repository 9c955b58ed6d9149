/**
 * Hosts that share the robots of a run, as a system of the simulated world: r1 is Redis, the others are
 * hosts. Robots need Redis for all they do, so a host that is cut off from it may keep its own.
 *
 * @module
 */
import { fairShares } from "../../../../../coordinator/run/policy/fair_share.ts";
import { LEASE_MS } from "../../../../../coordinator/run/host/leases.ts";
import type { System } from "../../../../../coordinator/simulator/world/system/system.ts";
import { type RobotId, robotId } from "../../../../../robots/engine/ids.ts";
import {
  crashLoopsSlowDown,
  type HostNode,
  neverTwice,
  staysDown,
  takenOver,
} from "./host_invariants.ts";
import { type HostMessage, RedisNode } from "./redis_node.ts";
import { type Operation, SimulatedHost } from "./simulated_host.ts";

/** Once all is well nothing moves for so long. */
const CALM_MS = 5000;

export interface RunOfHosts {
  readonly places: number;
  /** How many of them die young each time. */
  readonly broken: number;
}

export function hostSystem({
  places,
  broken: brokenCount,
}: RunOfHosts): System<HostMessage, Operation, HostNode> {
  const robots = Array.from({ length: places }, (_, i) => robotId(`robot${i + 1}`));
  const broken = robots.slice(0, brokenCount);
  const healthy = robots.slice(brokenCount);
  return {
    create(world) {
      const redis = world.ids[0]!;
      if (world.id === redis) return new RedisNode(world);
      // The second host is small. Each other one has room for all.
      const capacity = world.id === world.ids[2] ? 1 : places;
      return new SimulatedHost({ redis, capacity, places: robots, broken }, world);
    },
    operation: (random) => ({
      kill: Math.floor(random() * 2 * places),
      forMs: random() < 0.5 ? 0 : 2 * LEASE_MS,
    }),
    invariants: () => [neverTwice(), takenOver(healthy), staysDown(), crashLoopsSlowDown()],
    converged: (nodes) =>
      isSettled(
        nodes.filter((node) => node instanceof SimulatedHost),
        healthy,
      ),
  };
}

/** Whether each robot that can live runs once, each host has its share, and nothing moves. */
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
      host.calmMs >= CALM_MS &&
      host.robots.held.length === host.running.length &&
      // Those that were given up keep their places.
      host.running.length <= shares.get(String(index))! + 1,
  );
}
