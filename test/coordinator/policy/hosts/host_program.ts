/**
 * A host that runs the real scheduling policy, with fake processes and connections. Its argument is
 * a {@linkcode HostPlan}, and it prints a {@linkcode HostReport} whenever its state changes.
 *
 * @module
 */
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { hostname } from "node:os";
import { fairShares } from "../../../../coordinator/policy/fair_share.ts";
import { HostedRobots, type RobotProcess } from "../../../../coordinator/policy/hosted_robots.ts";
import { HostLiveness } from "../../../../coordinator/policy/host_liveness.ts";
import type { RobotId } from "../../../../lib/ids.ts";
import type { Cancel, Environment } from "../../../../lib/environment.ts";
import { type Command, REDIS_PORT, type SimulatedRedis } from "./simulated_redis.ts";

/** Interval at which an operator may kill one of the robots. */
const KILL_MS = 2000;

/** Number of start jobs that a host processes concurrently. */
const WORKERS = 2;

/** Polling delay when the queue is empty or the host has no spare capacity. */
const IDLE_MS = 200;

/** Probability that a process hangs when asked to exit. */
const HANG_RATE = 0.5;

type Method = Command["method"];
type Rest<F> = F extends (host: string, ...rest: infer R) => unknown ? R : [];

/** The time limits are passed in, because the modules that define them are slow to load. */
export interface HostPlan {
  readonly capacity: number;
  readonly slots: readonly RobotId[];
  /** Robots that always crash shortly after starting. */
  readonly broken: readonly RobotId[];
  /** Wall-clock time until which an operator kills robots. */
  readonly killsUntilMs: number;
  readonly leaseMs: number;
  readonly renewMs: number;
  readonly timeoutMs: number;
}

export interface HostReport {
  readonly running: readonly RobotId[];
  readonly held: readonly RobotId[];
  /** Present in the first report of a process. */
  readonly capacity?: number;
  /** Whether the host has just renewed its leases and sent a heartbeat. */
  readonly isPolled?: boolean;
  readonly started?: RobotId;
  readonly exited?: RobotId;
  /** A robot that was killed and must stay down for `forMs`. */
  readonly killed?: { readonly robot: RobotId; readonly forMs: number };
}

interface SimulatedProcess extends RobotProcess {
  readonly robot: RobotId;
}

class Host {
  readonly #robots: HostedRobots<SimulatedProcess>;
  readonly #plan: HostPlan;
  readonly #redisIp: string;
  readonly #socket = createSocket("udp4", (bytes) => this.#receive(bytes));
  readonly #host = hostname();
  readonly #generation = Date.now();
  readonly #name = `${this.#host}/${this.#generation}`;
  readonly #liveness: HostLiveness;
  readonly #awaited = new Map<number, { settle: (result: never) => void; cancel: Cancel }>();
  /** A host sends far fewer than 1,000 commands per millisecond. */
  #commands = this.#generation * 1000;
  #beat = 0;
  #polling = false;
  #reportedState = "";
  readonly #world: Environment = {
    nowMs: () => performance.now(),
    random: Math.random,
    after: (delayMs, action) => {
      const timer = setTimeout(() => {
        action();
        this.#report();
      }, delayMs);
      return () => clearTimeout(timer);
    },
  };

  constructor(plan: HostPlan, redisIp: string) {
    this.#plan = plan;
    this.#redisIp = redisIp;
    this.#liveness = new HostLiveness(plan.leaseMs);
    this.#robots = new HostedRobots({
      ...this.#world,
      requeue: (robot) =>
        this.#send("release", [robot], () => this.#send("request", [[robot]], () => {})),
    });
  }

  start(): void {
    this.#report({ capacity: this.#plan.capacity });
    this.#poll();
    for (let worker = 0; worker < WORKERS; worker++) this.#work();
    this.#world.after(KILL_MS * Math.random(), () => this.#killOne());
  }

  #receive(bytes: Buffer): void {
    const reply = JSON.parse(String(bytes)) as { number: number; result?: unknown };
    if (!("result" in reply)) return;
    const awaited = this.#awaited.get(reply.number);
    this.#awaited.delete(reply.number);
    awaited?.cancel();
    awaited?.settle(reply.result as never);
    this.#report();
  }

  /** Prints an event, or the state alone if it has changed. */
  #report(event?: Omit<HostReport, "running" | "held">): void {
    const { children, held } = this.#robots;
    const running = children.map(({ robot }) => robot);
    const state = `${running.join()} ${held.join()}`;
    if (event !== undefined || state !== this.#reportedState)
      console.log(JSON.stringify({ ...event, running, held }));
    this.#reportedState = state;
  }

  #killOne(): void {
    const { killsUntilMs, slots, leaseMs } = this.#plan;
    if (Date.now() >= killsUntilMs) return;
    this.#world.after(KILL_MS, () => this.#killOne());
    const child = this.#robots.children[Math.floor(Math.random() * 2 * slots.length)];
    if (child === undefined) return;
    const forMs = Math.random() < 0.5 ? 0 : 2 * leaseMs;
    this.#robots.recordOf(child.robot).downMs = forMs;
    child.kill();
    this.#report({ killed: { robot: child.robot, forMs } });
  }

  /** Renews leases, rebalances robots and takes over abandoned ones, as the real `Host` does. */
  #poll(): void {
    this.#world.after(this.#plan.renewMs / 2, () => this.#poll());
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
      this.#robots.balance(fairShares(loads, slots.length).get(this.#name) ?? 0);
      this.#report({ isPolled: true });
      if (this.#robots.spareCapacity <= 0) end();
      else this.#send("holders", [slots], adopt, end);
    };
    const adopt = (holders: [RobotId, string | null][]): void => {
      const held = new Map(holders.map(([robot, holder]) => [robot, holder ?? undefined]));
      const abandoned = this.#robots.abandoned(held);
      if (abandoned.length === 0) end();
      else this.#send("request", [abandoned], end, end);
    };
    const renewed = (lost: RobotId[]): void => {
      for (const robot of lost) this.#robots.leaseLost(robot);
      this.#send("announce", [{ capacity, beat: (this.#beat += 1) }], balance, end);
    };
    this.#send("renew", [this.#robots.held], renewed, end);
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
    const decision = this.#robots.request(robot);
    if (decision !== "start") return settle(decision !== "full");
    const record = this.#robots.recordOf(robot);
    const fail = (): void => {
      this.#robots.notStarted(record);
      settle(true);
    };
    const start = (): void => {
      this.#robots.started(record, this.#process(robot));
      this.#report({ started: robot });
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
      if (this.#robots.exited(this.#robots.recordOf(robot), nowMs() - spawnedAtMs) === "failed")
        this.#send("giveUp", [robot], () => {});
      this.#report({ exited: robot });
    };
    if (this.#plan.broken.includes(robot)) after(500 * random(), exit);
    return {
      robot,
      stop: () => void (random() < HANG_RATE || after(500 * random(), exit)),
      kill: () => void after(10 * random(), exit),
    };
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
    const cancel = this.#world.after(this.#plan.timeoutMs, () => {
      this.#awaited.delete(number);
      fail();
    });
    this.#awaited.set(number, { settle, cancel });
    const sender = { host: this.#host, generation: this.#generation };
    const command: Command = { ...sender, number, sentMs: Date.now(), method, args };
    this.#socket.send(JSON.stringify(command), REDIS_PORT, this.#redisIp);
  }
}

new Host(JSON.parse(process.argv[2]!) as HostPlan, (await lookup("redis")).address).start();
