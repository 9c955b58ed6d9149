/**
 * A host's scheduling policy: which start requests to accept, when to restart a robot, which robot
 * to move to another host, and which to kill after losing its lease. Processes, time, randomness
 * and timers are injected. A group of robots in one process counts as one robot here.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import { RestartPolicy } from "./restart_policy.ts";
import { BLAME_MS_MIN } from "./robot_failures.ts";

/**
 * How long a robot can go without a lease before a host considers it abandoned and enqueues a start
 * job.
 */
export const ABANDONED_MS = 1000;

/** Grace period for a robot to exit before it is killed. */
export const STOP_TIMEOUT_MS = 2500;

/**
 * State of a robot on this host.
 * - `starting`: this host is acquiring the lease.
 * - `loading`: this host holds the lease and is preparing the process. This can take a while.
 * - `leaving`: asked to exit so that it can move to another host.
 * - `superseded`: another host holds the lease, so the local process's exit is ignored.
 * - `restarting`: waiting for a restart while this host keeps the lease.
 */
type State =
  | "absent"
  | "starting"
  | "loading"
  | "running"
  | "leaving"
  | "superseded"
  | "restarting";

/** Handle to a robot process. Both methods return before the process exits. */
export interface RobotProcess {
  /** Asks the process to exit gracefully. */
  stop(): void;
  kill(): void;
}

/** A host's record of one robot. */
export interface HostedRobot<Process extends RobotProcess> {
  readonly robot: RobotId;
  state: State;
  /** The robot's process, set from start until exit. */
  child?: Process | undefined;
  /**
   * Cancels the timer for the robot's pending restart or kill. A local timer is used because a
   * delayed BullMQ job would depend on the clocks of two machines.
   */
  cancelTimer?: Cancel;
  restartPolicy: RestartPolicy;
  /** Time at which the robot last exited on this host. */
  exitedAtMs: number;
  /** Minimum downtime requested by a kill command. */
  downMs: number;
  /** Whether the observer has ordered that kill, which then does not count as a crash. */
  isAimedAt?: boolean;
  /** Time at which the robot was first seen without a lease. */
  unheldSinceMs?: number | undefined;
}

export interface HostedRobotsOptions extends Environment {
  /**
   * Releases a robot's lease and enqueues a job so that any host with spare capacity can start it.
   */
  readonly requeue: (robot: RobotId) => void;
}

export class HostedRobots<Process extends RobotProcess> {
  readonly #options: HostedRobotsOptions;
  readonly #records = new Map<RobotId, HostedRobot<Process>>();
  /** Number of robots that this host should run. */
  #share = 0;
  #isOver = false;
  #recoveringUntilMs = -Infinity;

  constructor(options: HostedRobotsOptions) {
    this.#options = options;
  }

  /** Returns a robot's record, creating it if necessary. */
  recordOf(robot: RobotId): HostedRobot<Process> {
    return this.#records.getOrInsertComputed(robot, () => ({
      robot,
      state: "absent",
      restartPolicy: new RestartPolicy(),
      exitedAtMs: -Infinity,
      downMs: 0,
    }));
  }

  /** The robot processes on this host, in start order. */
  get children(): Process[] {
    return [...this.#records.values()].flatMap(({ child }) => child ?? []);
  }

  /** The robots whose leases this host renews. */
  get held(): RobotId[] {
    return [...this.#records.values()]
      .filter(
        ({ child, state }) => child !== undefined || state === "loading" || state === "restarting",
      )
      .map(({ robot }) => robot);
  }

  /**
   * Number of additional robots that this host can start. Robots waiting for a restart do not use
   * up capacity.
   */
  get spareCapacity(): number {
    return this.#share - this.#in("starting", "loading", "running", "leaving", "superseded").length;
  }

  /** Whether the run has ended or this host is shutting down. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Cancels pending restarts and rejects all further start requests. */
  end(): void {
    this.#isOver = true;
    for (const record of this.#in("restarting")) record.cancelTimer?.();
  }

  /**
   * Decides whether to accept a request to start a robot. If the result is `start`, the caller must
   * acquire the lease and then call `started` or `notStarted`.
   */
  request(robot: RobotId): "start" | "running" | "full" {
    if (this.#isOver) return "full";
    const record = this.recordOf(robot);
    if (record.state !== "absent") return "running";
    if (this.spareCapacity <= 0) return "full";
    // Otherwise, a bad host that is tried again from time to time would use up the restarts of a
    // robot that runs well elsewhere.
    if (this.#options.nowMs() - record.exitedAtMs >= BLAME_MS_MIN)
      record.restartPolicy = new RestartPolicy();
    record.state = "starting";
    return "start";
  }

  /** Records that this host has acquired the lease, which it must renew from now on. */
  leaseAcquired(record: HostedRobot<Process>): void {
    record.state = "loading";
  }

  started(record: HostedRobot<Process>, child: Process): void {
    record.child = child;
    record.state = "running";
    // Reinsert the record to keep the map in start order.
    this.#records.delete(record.robot);
    this.#records.set(record.robot, record);
  }

  /**
   * Records that a robot was not started, either because of an error or because another host holds
   * its lease.
   */
  notStarted(record: HostedRobot<Process>): void {
    if (record.child === undefined && record.state !== "restarting") record.state = "absent";
  }

  /**
   * Handles a process exit. Returns the restart delay in milliseconds, `failed` if the restart
   * budget is exhausted, or `undefined` if this host is no longer responsible for the robot.
   *
   * @param isPermanent Whether the robot has crashed for good, so that no host is responsible.
   */
  exited(
    record: HostedRobot<Process>,
    uptimeMs: number,
    isPermanent = false,
  ): number | "failed" | undefined {
    const { state, downMs, restartPolicy, isAimedAt } = record;
    record.isAimedAt = false;
    record.cancelTimer?.();
    [record.state, record.child, record.downMs] = ["absent", undefined, 0];
    record.exitedAtMs = this.#options.nowMs();
    if (this.#isOver || state === "superseded" || isPermanent) return undefined;
    const { random, after } = this.#options;
    const backoffMs =
      state === "leaving" || isAimedAt ? 0 : restartPolicy.recordCrash(uptimeMs, random);
    if (backoffMs === undefined) return "failed";
    const delayMs = Math.max(backoffMs, downMs);
    record.state = "restarting";
    record.cancelTimer = after(delayMs, () => this.restart(record));
    return delayMs;
  }

  /** Restarts a robot immediately. Returns `false` if it was not waiting for a restart. */
  restart(record: HostedRobot<Process>): boolean {
    if (record.state !== "restarting") return false;
    record.cancelTimer?.();
    record.state = "absent";
    this.#options.requeue(record.robot);
    return true;
  }

  /** Kills the robot or cancels its restart because another host has taken the lease. */
  leaseLost(robot: RobotId): void {
    const record = this.recordOf(robot);
    if (record.state === "restarting") {
      record.cancelTimer?.();
      record.state = "absent";
    } else if (record.child !== undefined || record.state === "loading") {
      record.state = "superseded";
      record.child?.kill();
    }
  }

  /**
   * Suspends takeovers and migrations for `forMs`. After an outage, Redis lacks the leases and
   * heartbeats of healthy hosts until they have renewed them.
   */
  awaitRecovery(forMs: number): void {
    this.#recoveringUntilMs = this.#options.nowMs() + forMs;
  }

  /**
   * Sets how many robots this host should run. Surplus robots migrate to other hosts one at a time,
   * because a migrating robot loses its in-memory state. Returns the robot selected for migration,
   * if any.
   *
   * @param isPinned Whether running robots must stay here even if they exceed the share.
   */
  balance(share: number, isPinned = false): RobotId | undefined {
    this.#share = share;
    // A full host does not watch the leases, so its earlier observations become outdated.
    if (this.spareCapacity <= 0)
      for (const record of this.#records.values()) record.unheldSinceMs = undefined;
    if (isPinned || this.#options.nowMs() < this.#recoveringUntilMs) return undefined;
    if (this.spareCapacity >= 0 || this.#in("leaving").length > 0) return undefined;
    const record = this.#in("running").at(-1);
    const child = record?.child;
    if (record === undefined || child === undefined) return undefined;
    record.state = "leaving";
    child.stop();
    // Kill the robot if it does not exit in time, so that it cannot block later migrations.
    record.cancelTimer = this.#options.after(STOP_TIMEOUT_MS, () => child.kill());
    return record.robot;
  }

  /** Returns the robots that have had no lease holder for at least `ABANDONED_MS`. */
  abandoned(holders: ReadonlyMap<RobotId, string | undefined>): RobotId[] {
    const nowMs = this.#options.nowMs();
    return [...holders].flatMap(([robot, holder]) => {
      const record = this.recordOf(robot);
      record.unheldSinceMs = holder === undefined ? (record.unheldSinceMs ?? nowMs) : undefined;
      if (nowMs < this.#recoveringUntilMs) return [];
      return nowMs - (record.unheldSinceMs ?? nowMs) >= ABANDONED_MS ? robot : [];
    });
  }

  #in(...states: State[]): HostedRobot<Process>[] {
    return [...this.#records.values()].filter(({ state }) => states.includes(state));
  }
}
