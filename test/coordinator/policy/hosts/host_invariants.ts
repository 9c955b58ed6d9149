/**
 * Invariants of the simulated hosts.
 *
 * @module
 */
import { ABANDONED_MS } from "../../../../coordinator/policy/hosted_robots.ts";
import { COMMAND_TIMEOUT_MS } from "../../../../robots/redis/connect.ts";
import { LEASE_MS } from "../../../../coordinator/host/leases.ts";
import type { Invariant, InvariantContext } from "../../../../lab/simulator/world/system/system.ts";
import type { RobotId } from "../../../../lib/ids.ts";
import { RedisNode } from "./redis_node.ts";
import { type Operation, SimulatedHost } from "./simulated_host.ts";

export type HostNode = RedisNode | SimulatedHost;
type HostInvariant = Invariant<HostNode, Operation>;

/**
 * A host that has not renewed its leases for this long is considered down or partitioned from
 * Redis.
 */
const HOST_TIMEOUT_MS = 1000;

/**
 * How often to check the invariants. This is much shorter than any time limit that an invariant
 * enforces.
 */
const CHECK_INTERVAL_MS = 100;

/**
 * Maximum failover time: the sum of the lease duration, the failure detection delay and one Redis
 * command timeout.
 */
const TAKEOVER_MS_MAX = LEASE_MS + ABANDONED_MS + COMMAND_TIMEOUT_MS;

/** Maximum number of times that a robot in a crash loop may start within {@linkcode LOOP_MS}. */
const LOOP_STARTS_MAX = 10;
/** Time window for counting the starts of a crash-looping robot. */
const LOOP_MS = 5000;

/** Tracks the most recent state of each node. */
class NodeTracker {
  readonly #hosts = new Map<string, InvariantContext<SimulatedHost>>();
  #redis: RedisNode | undefined;
  #checkedMs = 0;

  /** Records a node's state and returns whether the next check is due. */
  observe({ node, id, atMs }: InvariantContext<HostNode>): boolean {
    if (node instanceof SimulatedHost) this.#hosts.set(id, { node, id, atMs });
    else this.#redis = node;
    if (atMs < this.#checkedMs + CHECK_INTERVAL_MS) return false;
    this.#checkedMs = atMs;
    return true;
  }

  /** Returns the hosts that are up and can reach Redis. */
  connected(nowMs: number): SimulatedHost[] {
    return [...this.#hosts.values()]
      .filter(({ node, atMs }) => Math.min(atMs, node.lastPollMs) > nowMs - HOST_TIMEOUT_MS)
      .map(({ node }) => node);
  }

  /**
   * Checks that each host has been either continuously healthy or continuously unreachable for
   * `forMs`.
   */
  isStable(nowMs: number, forMs: number): boolean {
    const connected = this.connected(nowMs);
    return [...this.#hosts.values()].every(({ id, node }) => {
      const sinceMs = connected.includes(node)
        ? node.healthySinceMs
        : this.#redis?.lastCommandMs.get(id);
      return (sinceMs ?? 0) <= nowMs - forMs;
    });
  }
}

/** Checks that a robot never runs on two connected hosts at once for more than one lease period. */
export function noDuplicateRobots(): HostInvariant {
  const tracker = new NodeTracker();
  const sinceMs = new Map<RobotId, number>();
  return {
    name: "never_twice",
    afterStep(at) {
      if (!tracker.observe(at)) return undefined;
      const running = tracker.connected(at.atMs).flatMap((host) => host.running);
      const twice = new Set(running.filter((robot, index) => running.indexOf(robot) !== index));
      for (const robot of sinceMs.keys()) if (!twice.has(robot)) sinceMs.delete(robot);
      for (const robot of twice) {
        if (!sinceMs.has(robot)) sinceMs.set(robot, at.atMs);
        const forMs = Math.round(at.atMs - sinceMs.get(robot)!);
        if (forMs > LEASE_MS)
          return `${robot} must not run on two hosts for more than ${LEASE_MS} ms, got ${forMs} ms`;
      }
      return undefined;
    },
  };
}

/** Checks that a robot restarts on a healthy host within `TAKEOVER_MS_MAX` after its host fails. */
export function failsOverInTime(robots: readonly RobotId[]): HostInvariant {
  const tracker = new NodeTracker();
  const heldMs = new Map(robots.map((robot) => [robot, 0]));
  return {
    name: "taken_over",
    afterStep(at) {
      if (!tracker.observe(at)) return undefined;
      const hosts = tracker.connected(at.atMs);
      // A robot that is waiting to be restarted still counts as assigned to its host.
      for (const robot of hosts.flatMap((host) => host.robots.held)) heldMs.set(robot, at.atMs);
      const totalCapacity = hosts.reduce((sum, { capacity }) => sum + capacity, 0);
      if (totalCapacity < robots.length || !tracker.isStable(at.atMs, TAKEOVER_MS_MAX))
        return undefined;
      const missing = robots.find((robot) => heldMs.get(robot)! < at.atMs - TAKEOVER_MS_MAX);
      if (missing === undefined) return undefined;
      return `${missing} must restart within ${TAKEOVER_MS_MAX} ms, but has been down since ${heldMs.get(missing)} ms`;
    },
  };
}

/** Checks that a killed robot stays down for the requested time, as long as its host is healthy. */
export function staysDown(): HostInvariant {
  const tracker = new NodeTracker();
  const killed = new Map<RobotId, { host: SimulatedHost; fromMs: number; untilMs: number }>();
  return {
    name: "stays_down",
    afterOperation({ node, atMs }, { forMs }, robot) {
      if (!(node instanceof SimulatedHost) || robot === undefined) return undefined;
      const fromMs = atMs + CHECK_INTERVAL_MS;
      killed.set(robot as RobotId, { host: node, fromMs, untilMs: atMs + forMs });
      return undefined;
    },
    afterStep(at) {
      if (!tracker.observe(at)) return undefined;
      const hosts = tracker.connected(at.atMs);
      for (const [robot, { host, fromMs, untilMs }] of killed) {
        const isHealthy = hosts.includes(host) && host.healthySinceMs < fromMs;
        if (!isHealthy || at.atMs > untilMs) killed.delete(robot);
        else if (at.atMs > fromMs && hosts.some(({ running }) => running.includes(robot)))
          return `${robot} must stay down until ${untilMs} ms, but is running`;
      }
      return undefined;
    },
  };
}

/** Checks that a robot that keeps crashing is restarted with backoff. */
export function crashLoopsSlowDown(): HostInvariant {
  return {
    name: "crash_loops_slow_down",
    afterStep({ node, atMs }) {
      if (!(node instanceof SimulatedHost)) return undefined;
      const recent = node.starts.filter((start) => start.atMs > atMs - LOOP_MS);
      const robot = recent.at(-1)?.robot;
      const starts = recent.filter((start) => start.robot === robot).length;
      if (starts <= LOOP_STARTS_MAX) return undefined;
      return `${robot} must start at most ${LOOP_STARTS_MAX} times in ${LOOP_MS} ms, got ${starts}`;
    },
  };
}
