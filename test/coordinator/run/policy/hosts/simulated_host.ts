/**
 * A host in virtual time: the real decisions, and processes and connections as the real ones behave.
 *
 * @module
 */
import { fairShares } from "../../../../../coordinator/run/policy/fair_share.ts";
import {
  HostedRobots,
  type RobotProcess,
} from "../../../../../coordinator/run/policy/hosted_robots.ts";
import { LivingHosts } from "../../../../../coordinator/run/policy/living_hosts.ts";
import { COMMAND_TIMEOUT_MS } from "../../../../../robots/redis/connect.ts";
import { LEASE_MS, RENEW_MS } from "../../../../../coordinator/run/host/leases.ts";
import type {
  SystemNode,
  SystemEnvironment,
} from "../../../../../coordinator/simulator/world/system/system.ts";
import type { RobotId } from "../../../../../robots/engine/ids.ts";
import type { Cancel } from "../../../../../robots/engine/surroundings.ts";
import type { Command, HostMessage } from "./redis_node.ts";
import type { SimulatedRedis } from "./simulated_redis.ts";

const PULSE_MS = RENEW_MS / 2;

/** Requests that a host works on at once. */
const WORKERS = 2;

/** Commands of one life. */
const COMMANDS_MAX = 1e6;

/** Pause before a worker without a request, or without room, looks again. */
const IDLE_MS = 200;

/** How often a process hangs when it is asked to end. */
const HANG_RATE = 0.2;

type Method = Command["method"];
type Rest<F> = F extends (host: string, ...rest: infer R) => unknown ? R : [];

/** Kills one of a host's robots, the `kill`-th, which stays down for `forMs` at least. */
export interface Operation {
  readonly kill: number;
  readonly forMs: number;
}

export interface HostPlan {
  readonly redis: string;
  readonly capacity: number;
  readonly places: readonly RobotId[];
  /** Robots that die young each time. */
  readonly broken: readonly RobotId[];
}

interface SimulatedProcess extends RobotProcess {
  readonly robot: RobotId;
}

export class SimulatedHost implements SystemNode<HostMessage, Operation> {
  readonly capacity: number;
  readonly robots: HostedRobots<SimulatedProcess>;
  /** Since when it has renewed its leases in time without a break. */
  wellSinceMs = Infinity;
  /** When it last renewed its leases and heard of the other hosts. */
  pulseMs = -Infinity;
  /** Each start of a process. */
  readonly starts: { readonly robot: RobotId; readonly atMs: number }[] = [];
  readonly #plan: HostPlan;
  readonly #world: SystemEnvironment<HostMessage>;
  readonly #name: string;
  readonly #living = new LivingHosts(LEASE_MS);
  readonly #awaited = new Map<number, { settle: (result: never) => void; cancel: Cancel }>();
  #commands: number;
  #beat = 0;
  #pulsing = false;
  /** When a robot was started or ended here for the last time. */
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
      giveAway: (robot) =>
        this.#ask("release", [robot], () => this.#ask("request", [[robot]], () => {})),
    });
    this.#pulse();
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
    this.robots.of(process.robot).downMs = forMs;
    process.kill();
    return process.robot;
  }

  get running(): RobotId[] {
    return this.robots.children.map(({ robot }) => robot);
  }

  /** For how long nothing has started or ended here. */
  get calmMs(): number {
    return this.#world.nowMs() - this.#changedMs;
  }

  /** Renews the leases, balances and adopts, as Host does. */
  #pulse(): void {
    this.#world.after(PULSE_MS, () => this.#pulse());
    if (this.#pulsing) return;
    this.#pulsing = true;
    const end = (): void => void (this.#pulsing = false);
    const { places, capacity } = this.#plan;
    const balance = (announced: [string, { capacity: number; beat: number }][]): void => {
      const nowMs = this.#world.nowMs();
      const [living, dead] = [true, false].map((generations) =>
        announced.filter(
          ([host, { beat }]) => this.#living.generations(host, beat, nowMs) === generations,
        ),
      ) as [typeof announced, typeof announced];
      if (dead.length > 0) this.#ask("withdraw", [dead.map(([host]) => host)], () => {});
      const loads = living.map(([id, { capacity: room }]) => ({ id, capacity: room }));
      this.robots.balance(fairShares(loads, places.length).get(this.#name) ?? 0);
      this.#noteContact();
      if (this.robots.room <= 0) end();
      else this.#ask("holders", [places], adopt, end);
    };
    const adopt = (holders: [RobotId, string | null][]): void => {
      const held = new Map(holders.map(([robot, holder]) => [robot, holder ?? undefined]));
      const abandoned = this.robots.abandoned(held);
      if (abandoned.length === 0) end();
      else this.#ask("request", [abandoned], end, end);
    };
    const renewed = (lost: RobotId[]): void => {
      for (const robot of lost) this.robots.lost(robot);
      this.#ask("announce", [{ capacity, beat: (this.#beat += 1) }], balance, end);
    };
    this.#ask("renew", [this.robots.held], renewed, end);
  }

  #noteContact(): void {
    const nowMs = this.#world.nowMs();
    if (nowMs - this.pulseMs > 2 * RENEW_MS) this.wellSinceMs = nowMs;
    this.pulseMs = nowMs;
  }

  /** Takes start requests, one after the other. */
  #work(): void {
    const idle = (): void => void this.#world.after(IDLE_MS, () => this.#work());
    this.#ask(
      "take",
      [],
      (robot) => {
        if (robot === null) return idle();
        this.#ensure(robot, (hadRoom) => {
          const next = hadRoom ? () => this.#work() : idle;
          this.#ask("settle", [robot, hadRoom], next, next);
        });
      },
      idle,
    );
  }

  #ensure(robot: RobotId, settle: (hadRoom: boolean) => void): void {
    const answer = this.robots.request(robot);
    if (answer !== "start") return settle(answer !== "no-room");
    const it = this.robots.of(robot);
    const fail = (): void => {
      this.robots.notStarted(it);
      settle(true);
    };
    const start = (): void => {
      this.robots.started(it, this.#process(robot));
      this.#changed();
      this.starts.push({ robot, atMs: this.#world.nowMs() });
      settle(true);
    };
    // The second command stands for what a robot's process is given: its number and its share.
    const acquired = (isOurs: boolean): void =>
      isOurs ? this.#ask("holders", [[robot]], start, fail) : fail();
    this.#ask("acquire", [robot], acquired, fail);
  }

  #process(robot: RobotId): SimulatedProcess {
    const { nowMs, after, random } = this.#world;
    const bornMs = nowMs();
    let generations = true;
    const exit = (): void => {
      if (!generations) return;
      generations = false;
      this.#changed();
      if (this.robots.exited(this.robots.of(robot), nowMs() - bornMs) === "failed")
        this.#ask("giveUp", [robot], () => {});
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

  /** A command is sent once and settles in time; after a failure it is unknown whether Redis has run it. */
  #ask<M extends Method>(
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
