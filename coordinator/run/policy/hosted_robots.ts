/**
 * Decides which robots a host runs: which start requests it accepts, when a robot that died starts
 * again, which one moves to another host, and which must end because its lease is lost. Processes, time,
 * chance and timers are given.
 *
 * @module
 */
import type { RobotId } from "../../../robots/engine/ids.ts";
import type { Cancel, Environment } from "../../../robots/engine/surroundings.ts";
import { RestartPolicy } from "./restart_policy.ts";

/** How long a lease must be missing before a host requests a start. */
export const ABANDONED_MS = 1000;

/** How long robots get to end by themselves. */
export const STOP_MS_MAX = 2500;

/**
 * `leaving`: told to end here, so that it can run on another host. `ousted`: another host holds its
 * lease, and the exit of the copy here means nothing. `restarting`: it died and waits for its restart,
 * under the lease of this host.
 */
type State = "absent" | "starting" | "running" | "leaving" | "ousted" | "restarting";

/** What a host can do to the process of a robot. It exits later. */
export interface RobotProcess {
  /** Asks it to end. */
  stop(): void;
  kill(): void;
}

/** What a host knows of a robot. */
export interface HostedRobot<Process extends RobotProcess> {
  readonly robot: RobotId;
  state: State;
  /** From `running` to its exit. */
  child?: Process | undefined;
  /** For its restart, or its exit. No delayed job in Redis, because that would compare two clocks. */
  cancelTimer?: Cancel;
  readonly restartPolicy: RestartPolicy;
  /** The highest generation number known here. */
  generation: number;
  /** Its initial share, restored when Redis has lost its data. */
  share?: Uint8Array | undefined;
  /** How long a command wants it to stay down at least. */
  downMs: number;
  /** Since when it has had no lease. */
  unheldSinceMs?: number | undefined;
}

export interface HostedRobotsOptions extends Environment {
  /** Releases a robot's lease and requests its start by any host with room. */
  readonly giveAway: (robot: RobotId) => void;
}

export class HostedRobots<Process extends RobotProcess> {
  readonly #options: HostedRobotsOptions;
  readonly #records = new Map<RobotId, HostedRobot<Process>>();
  /** Robots that this host should run, given the others. */
  #share = 0;
  #isOver = false;

  constructor(options: HostedRobotsOptions) {
    this.#options = options;
  }

  /** The record of a robot, which may be new. */
  of(robot: RobotId): HostedRobot<Process> {
    let it = this.#records.get(robot);
    if (it === undefined) {
      it = { robot, state: "absent", restartPolicy: new RestartPolicy(), generation: 0, downMs: 0 };
      this.#records.set(robot, it);
    }
    return it;
  }

  /** The processes that run here, in the order in which they were started. */
  get children(): Process[] {
    return [...this.#records.values()].flatMap(({ child }) => child ?? []);
  }

  /** Robots whose leases this host keeps. */
  get held(): RobotId[] {
    return [...this.#records.values()]
      .filter(({ child, state }) => child !== undefined || state === "restarting")
      .map(({ robot }) => robot);
  }

  get shares(): Map<RobotId, Uint8Array> {
    const known = [...this.#records].flatMap(([robot, { share }]) =>
      share === undefined ? [] : [[robot, share] as const],
    );
    return new Map(known);
  }

  /** Robots that may still start here. One that waits for its restart takes no room. */
  get room(): number {
    return this.#share - this.#in("starting", "running", "leaving", "ousted").length;
  }

  /** Whether the run has ended, or this host's part in it. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** From now on nothing is started again. */
  end(): void {
    this.#isOver = true;
    for (const it of this.#in("restarting")) it.cancelTimer?.();
  }

  /** Answers a start request. `start`: acquire its lease, then call `started` or `notStarted`. */
  request(robot: RobotId): "start" | "running" | "no-room" | "not-wanted" {
    if (this.#isOver) return "not-wanted";
    const it = this.of(robot);
    if (it.state !== "absent") return "running";
    if (this.room <= 0) return "no-room";
    it.state = "starting";
    return "start";
  }

  started(it: HostedRobot<Process>, child: Process): void {
    it.child = child;
    it.state = "running";
    // Now the last of the processes.
    this.#records.delete(it.robot);
    this.#records.set(it.robot, it);
  }

  /** Another host holds its lease, or its start failed. */
  notStarted(it: HostedRobot<Process>): void {
    if (it.state === "starting") it.state = "absent";
  }

  /**
   * A robot's process has ended after `livedMs`. Returns the delay before it starts again, or `failed`
   * when it is given up; `undefined` when this host has nothing more to do with it.
   */
  exited(it: HostedRobot<Process>, livedMs: number): number | "failed" | undefined {
    const { state, downMs, restartPolicy } = it;
    it.cancelTimer?.();
    [it.state, it.child, it.downMs] = ["absent", undefined, 0];
    if (this.#isOver || state === "ousted") return undefined;
    const { random, after } = this.#options;
    const backoffMs = state === "leaving" ? 0 : restartPolicy.died(livedMs, random);
    if (backoffMs === undefined) return "failed";
    const delayMs = Math.max(backoffMs, downMs);
    it.state = "restarting";
    it.cancelTimer = after(delayMs, () => this.restart(it));
    return delayMs;
  }

  /** Ends the wait of a robot that died; `false` if it does not wait. */
  restart(it: HostedRobot<Process>): boolean {
    if (it.state !== "restarting") return false;
    it.cancelTimer?.();
    it.state = "absent";
    this.#options.giveAway(it.robot);
    return true;
  }

  /** Another host runs this robot now. */
  lost(robot: RobotId): void {
    const it = this.of(robot);
    if (it.state === "restarting") {
      it.cancelTimer?.();
      it.state = "absent";
    } else if (it.child !== undefined) {
      it.state = "ousted";
      it.child.kill();
    }
  }

  /**
   * Sets how many robots this host should run. Surplus ones move to other hosts, one at a time, because
   * a robot that moves loses what it has learned. Returns the one that begins to move.
   */
  balance(share: number): RobotId | undefined {
    this.#share = share;
    if (this.room >= 0 || this.#in("leaving").length > 0) return undefined;
    const it = this.#in("running").at(-1);
    const child = it?.child;
    if (it === undefined || child === undefined) return undefined;
    it.state = "leaving";
    child.stop();
    // A robot that hangs must not block later moves.
    it.cancelTimer = this.#options.after(STOP_MS_MAX, () => child.kill());
    return it.robot;
  }

  /** Robots that have had no lease for a while, given who holds each one's now. */
  abandoned(holders: ReadonlyMap<RobotId, string | undefined>): RobotId[] {
    const nowMs = this.#options.nowMs();
    return [...holders].flatMap(([robot, holder]) => {
      const it = this.of(robot);
      it.unheldSinceMs = holder === undefined ? (it.unheldSinceMs ?? nowMs) : undefined;
      return nowMs - (it.unheldSinceMs ?? nowMs) >= ABANDONED_MS ? robot : [];
    });
  }

  #in(...states: State[]): HostedRobot<Process>[] {
    return [...this.#records.values()].filter(({ state }) => states.includes(state));
  }
}
