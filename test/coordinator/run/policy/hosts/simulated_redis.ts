/**
 * What hosts find in Redis, as the scripts of robots/redis and BullMQ keep it: leases that expire,
 * hosts that announce themselves, robots that were given up, and start requests. In memory: a restart
 * loses it all.
 *
 * @module
 */
import { LEASE_MS } from "../../../../../coordinator/run/host/leases.ts";
import type { RobotId } from "../../../../../robots/engine/ids.ts";

/** How long a request stays with a host that has died, as in coordinator/run/bullmq/start_queue.ts. */
const LOCK_MS = 2000;

interface Announcement {
  readonly capacity: number;
  readonly beat: number;
}

/** Each method is a command; its first argument is who sends it. */
export class SimulatedRedis {
  readonly #nowMs: () => number;
  readonly #leases = new Map<RobotId, { readonly holder: string; readonly untilMs: number }>();
  readonly #hosts = new Map<string, Announcement>();
  readonly #failed = new Set<RobotId>();
  /** Each robot whose start is requested, and until when a host works on that. */
  readonly #requests = new Map<RobotId, number>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  acquire(holder: string, robot: RobotId): boolean {
    if (this.#holder(robot) === undefined) this.#hold(robot, holder);
    return this.#holder(robot) === holder;
  }

  /** Returns the robots whose lease another host holds. */
  renew(holder: string, robots: readonly RobotId[]): RobotId[] {
    const lost = robots.filter((robot) => (this.#holder(robot) ?? holder) !== holder);
    for (const robot of robots) if (!lost.includes(robot)) this.#hold(robot, holder);
    return lost;
  }

  release(holder: string, robot: RobotId): void {
    if (this.#holder(robot) === holder) this.#leases.delete(robot);
  }

  /** Who holds the lease of each robot that was not given up; `null` where it is free. */
  holders(_host: string, robots: readonly RobotId[]): [RobotId, string | null][] {
    return robots
      .filter((robot) => !this.#failed.has(robot))
      .map((robot) => [robot, this.#holder(robot) ?? null]);
  }

  announce(host: string, mine: Announcement): [string, Announcement][] {
    this.#hosts.set(host, mine);
    return [...this.#hosts];
  }

  withdraw(_host: string, dead: readonly string[]): void {
    for (const host of dead) this.#hosts.delete(host);
  }

  giveUp(holder: string, robot: RobotId): void {
    this.#failed.add(robot);
    this.release(holder, robot);
  }

  /** A request that is waiting already is not repeated. */
  request(_host: string, robots: readonly RobotId[]): void {
    for (const robot of robots) if (!this.#requests.has(robot)) this.#requests.set(robot, 0);
  }

  /** The next request that no host works on; `null` when there is none. */
  take(): RobotId | null {
    for (const [robot, lockedUntilMs] of this.#requests) {
      if (lockedUntilMs > this.#nowMs()) continue;
      this.#requests.set(robot, this.#nowMs() + LOCK_MS);
      return robot;
    }
    return null;
  }

  /** A host has done with a request; without room it leaves it to others. */
  settle(_host: string, robot: RobotId, hadRoom: boolean): void {
    this.#requests.delete(robot);
    if (!hadRoom) this.#requests.set(robot, 0);
  }

  #hold(robot: RobotId, holder: string): void {
    this.#leases.set(robot, { holder, untilMs: this.#nowMs() + LEASE_MS });
  }

  #holder(robot: RobotId): string | undefined {
    const lease = this.#leases.get(robot);
    return lease && lease.untilMs > this.#nowMs() ? lease.holder : undefined;
  }
}
