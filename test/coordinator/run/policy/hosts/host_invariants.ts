/**
 * What must hold of the hosts of a run, at every moment.
 *
 * @module
 */
import { ABANDONED_MS } from "../../../../../coordinator/run/policy/hosted_robots.ts";
import { COMMAND_TIMEOUT_MS } from "../../../../../robots/redis/connect.ts";
import { LEASE_MS } from "../../../../../coordinator/run/host/leases.ts";
import type {
  Invariant,
  Occasion,
} from "../../../../../coordinator/simulator/world/system/system.ts";
import type { RobotId } from "../../../../../robots/engine/ids.ts";
import { RedisNode } from "./redis_node.ts";
import { type Operation, SimulatedHost } from "./simulated_host.ts";

export type HostNode = RedisNode | SimulatedHost;
type HostInvariant = Invariant<HostNode, Operation>;

/** A host that lives and reaches Redis renews its leases more often. */
const SILENT_MS_MAX = 1000;

/** How often all hosts are looked at: often beside all that is allowed. */
const LOOK_EVERY_MS = 100;

/** What it takes until a lease has run out, the robot is missed, and a host has started it, at the second try. */
const TAKEOVER_MS_MAX = LEASE_MS + ABANDONED_MS + COMMAND_TIMEOUT_MS;

/** A robot that dies at once each time is started at most so often within {@linkcode LOOP_MS}. */
const LOOP_STARTS_MAX = 10;
const LOOP_MS = 5000;

/** The nodes as they were last seen. */
class Seen {
  readonly #hosts = new Map<string, Occasion<SimulatedHost>>();
  #redis: RedisNode | undefined;
  #lookedMs = 0;

  /** Whether it is time to look at all of them again. */
  note({ node, id, atMs }: Occasion<HostNode>): boolean {
    if (node instanceof SimulatedHost) this.#hosts.set(id, { node, id, atMs });
    else this.#redis = node;
    if (atMs < this.#lookedMs + LOOK_EVERY_MS) return false;
    this.#lookedMs = atMs;
    return true;
  }

  /** The hosts that live and reach Redis. */
  connected(nowMs: number): SimulatedHost[] {
    return [...this.#hosts.values()]
      .filter(({ node, atMs }) => Math.min(atMs, node.pulseMs) > nowMs - SILENT_MS_MAX)
      .map(({ node }) => node);
  }

  /** Whether each host has been well, or unheard of, for `forMs`. */
  isCalm(nowMs: number, forMs: number): boolean {
    const connected = this.connected(nowMs);
    return [...this.#hosts.values()].every(({ id, node }) => {
      const sinceMs = connected.includes(node) ? node.wellSinceMs : this.#redis?.heardMs.get(id);
      return (sinceMs ?? 0) <= nowMs - forMs;
    });
  }
}

/** Two hosts that reach Redis do not run the same robot for longer than a lease lasts. */
export function neverTwice(): HostInvariant {
  const seen = new Seen();
  const sinceMs = new Map<RobotId, number>();
  return {
    name: "never_twice",
    stepped(at) {
      if (!seen.note(at)) return undefined;
      const running = seen.connected(at.atMs).flatMap((host) => host.running);
      const twice = new Set(running.filter((robot, index) => running.indexOf(robot) !== index));
      for (const robot of sinceMs.keys()) if (!twice.has(robot)) sinceMs.delete(robot);
      for (const robot of twice) {
        if (!sinceMs.has(robot)) sinceMs.set(robot, at.atMs);
        const forMs = Math.round(at.atMs - sinceMs.get(robot)!);
        if (forMs > LEASE_MS)
          return `${robot} may run twice for ${LEASE_MS} ms: it does for ${forMs} ms`;
      }
      return undefined;
    },
  };
}

/** Whatever has happened to its host, a robot runs again soon on another one that is well. */
export function takenOver(robots: readonly RobotId[]): HostInvariant {
  const seen = new Seen();
  const heldMs = new Map(robots.map((robot) => [robot, 0]));
  return {
    name: "taken_over",
    stepped(at) {
      if (!seen.note(at)) return undefined;
      const hosts = seen.connected(at.atMs);
      // One that waits for its restart is looked after, too.
      for (const robot of hosts.flatMap((host) => host.robots.held)) heldMs.set(robot, at.atMs);
      const room = hosts.reduce((sum, { capacity }) => sum + capacity, 0);
      if (room < robots.length || !seen.isCalm(at.atMs, TAKEOVER_MS_MAX)) return undefined;
      const missing = robots.find((robot) => heldMs.get(robot)! < at.atMs - TAKEOVER_MS_MAX);
      if (missing === undefined) return undefined;
      return `${missing} must run again within ${TAKEOVER_MS_MAX} ms: it is down since ${heldMs.get(missing)} ms`;
    },
  };
}

/** A robot that was killed for a time runs nowhere before, as long as its host is well. */
export function staysDown(): HostInvariant {
  const seen = new Seen();
  const killed = new Map<RobotId, { host: SimulatedHost; fromMs: number; untilMs: number }>();
  return {
    name: "stays_down",
    operated({ node, atMs }, { forMs }, robot) {
      if (!(node instanceof SimulatedHost) || robot === undefined) return undefined;
      const fromMs = atMs + LOOK_EVERY_MS;
      killed.set(robot as RobotId, { host: node, fromMs, untilMs: atMs + forMs });
      return undefined;
    },
    stepped(at) {
      if (!seen.note(at)) return undefined;
      const hosts = seen.connected(at.atMs);
      for (const [robot, { host, fromMs, untilMs }] of killed) {
        const isWell = hosts.includes(host) && host.wellSinceMs < fromMs;
        if (!isWell || at.atMs > untilMs) killed.delete(robot);
        else if (at.atMs > fromMs && hosts.some(({ running }) => running.includes(robot)))
          return `${robot} must be down until ${untilMs} ms: it runs`;
      }
      return undefined;
    },
  };
}

/** Who dies again and again is started later each time. */
export function crashLoopsSlowDown(): HostInvariant {
  return {
    name: "crash_loops_slow_down",
    stepped({ node, atMs }) {
      if (!(node instanceof SimulatedHost)) return undefined;
      const recent = node.starts.filter((start) => start.atMs > atMs - LOOP_MS);
      const robot = recent.at(-1)?.robot;
      const starts = recent.filter((start) => start.robot === robot).length;
      if (starts <= LOOP_STARTS_MAX) return undefined;
      return `${robot} may start ${LOOP_STARTS_MAX} times in ${LOOP_MS} ms: it has started ${starts} times`;
    },
  };
}
