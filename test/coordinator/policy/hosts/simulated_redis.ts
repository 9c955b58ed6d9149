/**
 * In-memory model of the Redis data that hosts use: leases, heartbeats, failed robots and start
 * jobs. A restart loses all of it.
 *
 * @module
 */
import type { RobotId } from "../../../../lib/ids.ts";

/** Job lock duration, matching coordinator/bullmq/start_queue.ts. */
const LOCK_MS = 2000;

export const REDIS_PORT = 6379;

/** Minimum time between two lines that Redis prints about one host. */
export const REPORT_MS = 500;

export interface Command {
  readonly host: string;
  /** Identifies the sending process among those of its host. */
  readonly generation: number;
  /** Sequence number, which keeps increasing across host restarts. */
  readonly number: number;
  readonly sentMs: number;
  readonly method: Exclude<keyof SimulatedRedis, symbol>;
  readonly args: readonly unknown[];
}

interface Announcement {
  readonly capacity: number;
  readonly beat: number;
}

/**
 * A fake Redis server. Each method models one command and takes the calling host as its first
 * argument.
 */
export class SimulatedRedis {
  readonly #nowMs: () => number;
  readonly #leaseMs: number;
  readonly #leases = new Map<RobotId, { readonly holder: string; readonly untilMs: number }>();
  readonly #hosts = new Map<string, Announcement>();
  readonly #failed = new Set<RobotId>();
  /** Lock expiration time of each queued start job, keyed by robot. */
  readonly #requests = new Map<RobotId, number>();

  constructor(nowMs: () => number, leaseMs: number) {
    this.#leaseMs = leaseMs;
    this.#nowMs = nowMs;
  }

  acquire(holder: string, robot: RobotId): boolean {
    if (this.#holder(robot) === undefined) this.#hold(robot, holder);
    return this.#holder(robot) === holder;
  }

  /** Renews the given leases and returns the robots whose leases are held by another host. */
  renew(holder: string, robots: readonly RobotId[]): RobotId[] {
    const lost = robots.filter((robot) => (this.#holder(robot) ?? holder) !== holder);
    for (const robot of robots) if (!lost.includes(robot)) this.#hold(robot, holder);
    return lost;
  }

  release(holder: string, robot: RobotId): void {
    if (this.#holder(robot) === holder) this.#leases.delete(robot);
  }

  /**
   * Returns each robot's lease holder, or `null` if there is none. Omits permanently failed robots.
   */
  holders(_host: string, robots: readonly RobotId[]): [RobotId, string | null][] {
    return robots
      .filter((robot) => !this.#failed.has(robot))
      .map((robot) => [robot, this.#holder(robot) ?? null]);
  }

  announce(host: string, announcement: Announcement): [string, Announcement][] {
    this.#hosts.set(host, announcement);
    return [...this.#hosts];
  }

  withdraw(_host: string, dead: readonly string[]): void {
    for (const host of dead) this.#hosts.delete(host);
  }

  giveUp(holder: string, robot: RobotId): void {
    this.#failed.add(robot);
    this.release(holder, robot);
  }

  /** Enqueues start jobs, skipping those already queued. */
  request(_host: string, robots: readonly RobotId[]): void {
    for (const robot of robots) if (!this.#requests.has(robot)) this.#requests.set(robot, 0);
  }

  /** Locks and returns the next unlocked job, or `null` if there is none. */
  take(): RobotId | null {
    for (const [robot, lockedUntilMs] of this.#requests) {
      if (lockedUntilMs > this.#nowMs()) continue;
      this.#requests.set(robot, this.#nowMs() + LOCK_MS);
      return robot;
    }
    return null;
  }

  /** Completes a job, or requeues it if the host had no spare capacity. */
  settle(_host: string, robot: RobotId, hadCapacity: boolean): void {
    this.#requests.delete(robot);
    if (!hadCapacity) this.#requests.set(robot, 0);
  }

  #hold(robot: RobotId, holder: string): void {
    this.#leases.set(robot, { holder, untilMs: this.#nowMs() + this.#leaseMs });
  }

  #holder(robot: RobotId): string | undefined {
    const lease = this.#leases.get(robot);
    return lease && lease.untilMs > this.#nowMs() ? lease.holder : undefined;
  }
}
