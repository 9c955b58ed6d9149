/**
 * A simulated host that runs the real scheduling policy in virtual time, with fake processes and
 * connections.
 *
 * @module
 */
import { fairShares } from "../../../../coordinator/policy/fair_share.ts";
import { HostedRobots, type RobotProcess } from "../../../../coordinator/policy/hosted_robots.ts";
import { HostLiveness } from "../../../../coordinator/policy/host_liveness.ts";
import { COMMAND_TIMEOUT_MS } from "../../../../robots/redis/connect.ts";
import { LEASE_MS, RENEW_MS } from "../../../../coordinator/host/leases.ts";
import type {
  SystemNode,
  SystemEnvironment,
} from "../../../../lab/simulator/world/system/system.ts";
import type { RobotId } from "../../../../lib/ids.ts";
import type { Cancel } from "../../../../lib/environment.ts";
import type { Command, HostMessage } from "./redis_node.ts";
import type { SimulatedRedis } from "./simulated_redis.ts";

const POLL_MS = RENEW_MS / 2;

/** Number of start jobs that a host processes concurrently. */
const WORKERS = 2;

/** Number of command sequence numbers reserved each time a host starts. */
const COMMANDS_MAX = 1e6;

/** Polling delay when the queue is empty or the host has no spare capacity. */
const IDLE_MS = 200;

/** Probability that a process hangs when asked to exit. */
const HANG_RATE = 0.2;

type Method = Command["method"];
type Rest<F> = F extends (host: string, ...rest: infer R) => unknown ? R : [];

/** Kills the host's robot at index `kill` and keeps it down for at least `forMs`. */
export interface Operation {
  readonly kill: number;
  readonly forMs: number;
}

export interface HostPlan {
  readonly redis: string;
  readonly capacity: number;
  readonly slots: readonly RobotId[];
  /** Robots that always crash shortly after starting. */
  readonly broken: readonly RobotId[];
}

interface SimulatedProcess extends RobotProcess {
  readonly robot: RobotId;
}

export class SimulatedHost implements SystemNode<HostMessage, Operation> {
  readonly capacity: number;
  readonly robots: HostedRobots<SimulatedProcess>;
  /** Time since which this host has renewed every lease on schedule. */
  healthySinceMs = Infinity;
  /** Time of the last successful lease renewal and heartbeat. */
  lastPollMs = -Infinity;
  /** Log of robot starts on this host. */
  readonly starts: { readonly robot: RobotId; readonly atMs: number }[] = [];
  readonly #plan: HostPlan;
  readonly #world: SystemEnvironment<HostMessage>;
  readonly #name: string;
  readonly #liveness = new HostLiveness(LEASE_MS);
  readonly #awaited = new Map<number, { settle: (result: never) => void; cancel: Cancel }>();
  #commands: number;
  #beat = 0;
  #polling = false;
  /** Time at which a robot last started or exited on this host. */
  #changedMs: number;

  constructor(plan: HostPlan, world: SystemEnvironment<HostMessage>) {
    this.#plan = plan;
    this.#world = world;
    this.capacity = plan.capacity;
    this.#changedMs = world.nowMs();
    this.#commands = world.generation * COMMANDS_MAX;
    this.#name = `${world.id}/${world.generation}`;
    this.robots = new HostedRobots({
      ...world,
      requeue: (robot) =>
        this.#send("release", [robot], () => this.#send("request", [[robot]], () => {})),
    });
    this.#poll();
    for (let worker = 0; worker < WORKERS; worker++) this.#work();
  }

  receive(message: HostMessage): void {
    if (!("result" in message)) return;
    const awaited = this.#awaited.get(message.number);
    this.#awaited.delete(message.number);
    awaited?.cancel();
    awaited?.settle(message.result as never);
  }

  operate({ kill, forMs }: Operation): RobotId | undefined {
    const process = this.robots.children[kill];
    if (process === undefined) return undefined;
    this.robots.recordOf(process.robot).downMs = forMs;
    process.kill();
    return process.robot;
  }

  get running(): RobotId[] {
    return this.robots.children.map(({ robot }) => robot);
  }

  /** Time since a robot last started or exited on this host. */
  get stableMs(): number {
    return this.#world.nowMs() - this.#changedMs;
  }

  /** Renews leases, rebalances robots and takes over abandoned ones, as the real `Host` does. */
  #poll(): void {
    this.#world.after(POLL_MS, () => this.#poll());
    if (this.#polling) return;
    this.#polling = true;
    const end = (): void => void (this.#polling = false);
    const { slots, capacity } = this.#plan;
    const balance = (announced: [string, { capacity: number; beat: number }][]): void => {
      const nowMs = this.#world.nowMs();
      const [alive, dead] = [true, false].map((isAlive) =>
        announced.filter(
          ([host, { beat }]) => this.#liveness.isAlive(host, beat, nowMs) === isAlive,
        ),
      ) as [typeof announced, typeof announced];
      if (dead.length > 0) this.#send("withdraw", [dead.map(([host]) => host)], () => {});
      const loads = alive.map(([id, { capacity: hostCapacity }]) => ({
        id,
        capacity: hostCapacity,
      }));
      this.robots.balance(fairShares(loads, slots.length).get(this.#name) ?? 0);
      this.#recordContact();
      if (this.robots.spareCapacity <= 0) end();
      else this.#send("holders", [slots], adopt, end);
    };
    const adopt = (holders: [RobotId, string | null][]): void => {
      const held = new Map(holders.map(([robot, holder]) => [robot, holder ?? undefined]));
      const abandoned = this.robots.abandoned(held);
      if (abandoned.length === 0) end();
      else this.#send("request", [abandoned], end, end);
    };
    const renewed = (lost: RobotId[]): void => {
      for (const robot of lost) this.robots.leaseLost(robot);
      this.#send("announce", [{ capacity, beat: (this.#beat += 1) }], balance, end);
    };
    this.#send("renew", [this.robots.held], renewed, end);
  }

  #recordContact(): void {
    const nowMs = this.#world.nowMs();
    if (nowMs - this.lastPollMs > 2 * RENEW_MS) this.healthySinceMs = nowMs;
    this.lastPollMs = nowMs;
  }

  /** Handles queued requests to start robots, one at a time. */
  #work(): void {
    const idle = (): void => void this.#world.after(IDLE_MS, () => this.#work());
    this.#send(
      "take",
      [],
      (robot) => {
        if (robot === null) return idle();
        this.#ensure(robot, (hadCapacity) => {
          const next = hadCapacity ? () => this.#work() : idle;
          this.#send("settle", [robot, hadCapacity], next, next);
        });
      },
      idle,
    );
  }

  #ensure(robot: RobotId, settle: (hadCapacity: boolean) => void): void {
    const decision = this.robots.request(robot);
    if (decision !== "start") return settle(decision !== "full");
    const record = this.robots.recordOf(robot);
    const fail = (): void => {
      this.robots.notStarted(record);
      settle(true);
    };
    const start = (): void => {
      this.robots.started(record, this.#process(robot));
      this.#changed();
      this.starts.push({ robot, atMs: this.#world.nowMs() });
      settle(true);
    };
    // After acquiring the lease, a real host fetches the robot's data from Redis. Send a dummy
    // command to simulate that round trip.
    const acquired = (hasLease: boolean): void =>
      hasLease ? this.#send("holders", [[robot]], start, fail) : fail();
    this.#send("acquire", [robot], acquired, fail);
  }

  #process(robot: RobotId): SimulatedProcess {
    const { nowMs, after, random } = this.#world;
    const spawnedAtMs = nowMs();
    let isAlive = true;
    const exit = (): void => {
      if (!isAlive) return;
      isAlive = false;
      this.#changed();
      if (this.robots.exited(this.robots.recordOf(robot), nowMs() - spawnedAtMs) === "failed")
        this.#send("giveUp", [robot], () => {});
    };
    if (this.#plan.broken.includes(robot)) after(500 * random(), exit);
    return {
      robot,
      stop: () => void (random() < HANG_RATE || after(500 * random(), exit)),
      kill: () => void after(10 * random(), exit),
    };
  }

  #changed(): void {
    this.#changedMs = this.#world.nowMs();
  }

  /**
   * Sends a command once, with a timeout. After a timeout, Redis may or may not have executed it.
   */
  #send<M extends Method>(
    method: M,
    args: Rest<SimulatedRedis[M]>,
    settle: (result: ReturnType<SimulatedRedis[M]>) => void,
    fail: () => void = () => {},
  ): void {
    const number = (this.#commands += 1);
    const cancel = this.#world.after(COMMAND_TIMEOUT_MS, () => {
      this.#awaited.delete(number);
      fail();
    });
    this.#awaited.set(number, { settle, cancel });
    this.#world.send(this.#plan.redis, { host: this.#name, number, method, args });
  }
}
