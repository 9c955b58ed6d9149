/**
 * Injects the scheduled faults of the plan in force from outside: kills and pauses processes,
 * deletes shares and claims. The process that executes a command reports that its rule fired.
 *
 * @module
 */
import { isRobotId, type RobotId } from "../../../robots/engine/ids.ts";
import { describeRule } from "../../../robots/faults/describe.ts";
import { LifecycleFaults } from "../../../robots/faults/life_faults.ts";
import { type FaultPlan, NO_FAULTS } from "../../../robots/faults/plan.ts";
import {
  type ProcessFault,
  type RuleSchedule,
  schedulesOf,
} from "../../../robots/faults/process_schedule.ts";
import { monotonicNowMs } from "../../../robots/platform/clock.ts";
import type { HearsayEvent } from "../../../robots/runtime/events.ts";
import type { Logger } from "../../../robots/platform/logger.ts";
import { mayForget } from "../policy/share_redundancy.ts";
import { placeNames, robotsInOrder } from "../../../robots/redis/robot_names.ts";
import { type ControlCommand, sendControl } from "../host/control.ts";
import { appendEvents } from "../../../robots/redis/event_stream.ts";
import { execAll } from "../../../robots/redis/pipeline.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { readWinner } from "../../../robots/redis/winner_key.ts";

const BEAT_MS = 50;

/** Checks between two reads of the plan, so that it reads it as often as robots do. */
const BEATS_PER_LOOK = 5;

export interface FaultNemesisOptions {
  readonly store: RunStore;
  readonly config: RunConfig;
  /** As `RunDescription` has it. */
  readonly startedAtMs: number;
  /** Has a command obeyed by this process; `false` when the robot does not run here. */
  readonly obey: (command: ControlCommand) => boolean;
  /** A robot's share is lost for good and must not be restored. */
  readonly forgot: (robot: RobotId) => void;
  readonly logger: Logger;
}

/** The next death of a robot in a crash loop. */
interface DueDeath {
  readonly atMs: number;
  readonly robot: RobotId;
  readonly generation: number;
  readonly downMs: number;
  readonly reason: string;
}

export class FaultNemesis {
  readonly #options: FaultNemesisOptions;
  #version: string | undefined;
  #plan: FaultPlan = NO_FAULTS;
  #robots: readonly RobotId[];
  #strikers: readonly RuleSchedule[] = [];
  #loops: LifecycleFaults | undefined;
  /** The rule that a crash loop's next death comes of. */
  #looping = 0;
  #deaths: DueDeath[] = [];
  /** Until when robots stand still or are down, since the run's start. */
  readonly #paused = new Map<RobotId, number>();
  readonly #down = new Map<RobotId, number>();
  readonly #generations = new Map<string, number>();
  /** Up to here everything that was due has been done. */
  #doneMs = 0;
  #beats = 0;
  #forgotClaims = 0;
  #timer: NodeJS.Timeout | undefined;
  #beating: Promise<void> | undefined;

  constructor(options: FaultNemesisOptions) {
    this.#options = options;
    this.#robots = placeNames(options.config.robots);
  }

  /** How often the winner key was deleted. */
  get forgotClaims(): number {
    return this.#forgotClaims;
  }

  start(): void {
    this.#timer = setInterval(() => this.#beat(), BEAT_MS);
  }

  /** Strikes no more; settles when the strike under way is over. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#beating;
  }

  /** Notices restarts, after which a crash loop kills again. */
  heard({ kind, robot, generation }: HearsayEvent): void {
    if (
      kind !== "started" ||
      !generation ||
      generation <= (this.#generations.get(robot) ?? 0) ||
      !isRobotId(robot)
    )
      return;
    this.#generations.set(robot, generation);
    const place = this.#robots.indexOf(robot);
    const sinceMs = this.#sinceStartMs();
    const death = place < 0 ? undefined : this.#loops?.deathAfterStart(place, sinceMs);
    if (death === undefined) return;
    const { afterMs, downMs } = death;
    const reason = describeRule(this.#plan.rules[this.#looping]!);
    this.#deaths.push({ atMs: sinceMs + afterMs, robot, generation, downMs, reason });
  }

  #beat(): void {
    this.#beating ??= this.#perform()
      .catch((error: unknown) => {
        this.#options.logger.debug({ event: "nemesis-failed", error: String(error) });
      })
      .finally(() => {
        this.#beating = undefined;
      });
  }

  async #perform(): Promise<void> {
    if (this.#beats++ % BEATS_PER_LOOK === 0) await this.#lookAtPlan();
    const fromMs = this.#doneMs;
    const untilMs = this.#sinceStartMs();
    // What fails is not tried again: another strike will come.
    this.#doneMs = untilMs;
    for (const striker of this.#strikers) {
      for (const strike of striker.schedule.between(fromMs, untilMs)) {
        await this.#strike(striker, strike);
      }
    }
    const due = this.#deaths.filter(({ atMs }) => atMs <= untilMs);
    this.#deaths = this.#deaths.filter(({ atMs }) => atMs > untilMs);
    for (const death of due) await this.#endLoop(death);
  }

  async #lookAtPlan(): Promise<void> {
    const { store } = this.#options;
    const version = await store.redis.hget(store.keys.faults, "version");
    // If Redis has lost the plan, the last one stays active.
    if (version === null || version === this.#version) return;
    const isFirst = this.#version === undefined;
    const { plan } = await store.faults();
    this.#version = version;
    if (plan === undefined) return;
    if (!isFirst) await this.#release();
    await this.#take(plan);
  }

  async #take(plan: FaultPlan): Promise<void> {
    const { store, config } = this.#options;
    const { robots } = await store.pulse();
    this.#plan = plan;
    this.#robots = robotsInOrder(placeNames(config.robots), robots);
    this.#strikers = schedulesOf(plan, config.seed, this.#robots);
    this.#loops = undefined;
    if (plan.rules.some(({ kind }) => kind === "crash-loop")) {
      const note = (rule: number): void => {
        this.#looping = rule;
      };
      this.#loops = new LifecycleFaults(plan, config.seed, this.#robots, note);
    }
  }

  /** Another plan begins: what the last one did to robots ends. */
  async #release(): Promise<void> {
    const sinceMs = this.#sinceStartMs();
    for (const [robot, untilMs] of [...this.#paused, ...this.#down]) {
      if (untilMs > sinceMs) await this.#order({ command: "resume", robot });
    }
    this.#paused.clear();
    this.#down.clear();
    this.#deaths = [];
  }

  async #strike({ rule }: RuleSchedule, { robot: place, forMs }: ProcessFault): Promise<void> {
    const reason = describeRule(rule);
    if (rule.kind === "store-amnesia") return this.#forgetClaim(reason);
    const robot = this.#robots[place];
    if (robot === undefined || !(await this.#isAlive(robot))) return;
    const untilMs = this.#sinceStartMs() + forMs;
    if (rule.kind === "pause") {
      if ((this.#paused.get(robot) ?? 0) > this.#sinceStartMs()) return;
      this.#paused.set(robot, untilMs);
      return this.#order({ command: "pause", robot, forMs, reason });
    }
    if (rule.kind === "crash-amnesia") return this.#forgetShare(robot, forMs, reason);
    await this.#kill({ command: "kill", robot, forMs, reason });
  }

  async #endLoop({ robot, generation, downMs: forMs, reason }: DueDeath): Promise<void> {
    if (this.#generations.get(robot) !== generation || !(await this.#isAlive(robot))) return;
    await this.#kill({ command: "kill", robot, forMs, reason });
  }

  /** Kills a robot together with its share, if no word is lost with it. */
  async #forgetShare(robot: RobotId, forMs: number, reason: string): Promise<void> {
    const { store, config, forgot } = this.#options;
    const shares = await store.redis.hgetallBuffer(store.keys.shares);
    if (!mayForget(new Map(Object.entries(shares)), robot, config.secret.wordCount)) return;
    forgot(robot);
    await store.redis.hdel(store.keys.shares, robot);
    // Every host may have a copy, so all of them need the command.
    this.#down.set(robot, this.#sinceStartMs() + forMs);
    await sendControl(store.redis, store.keys, {
      command: "kill",
      robot,
      forMs,
      forget: true,
      reason,
    });
  }

  /**
   * Deletes the winner key, as if Redis had lost its data. Without the epoch all processes restore
   * what they know.
   */
  async #forgetClaim(reason: string): Promise<void> {
    const { store } = this.#options;
    const held = await readWinner(store.redis, store.keys);
    if (held === undefined) return;
    const steps = store.redis.multi().del(store.keys.winner).hdel(store.keys.run, "epoch");
    const [gone] = await execAll(steps);
    if (gone !== 1) return;
    this.#forgotClaims += 1;
    const { claimant: robot, generation } = held;
    const event = {
      kind: "faulted" as const,
      robot,
      generation,
      count: 1,
      atMs: monotonicNowMs(),
      reason,
    };
    await appendEvents(store.redis, store.keys, [event]);
  }

  async #kill(command: ControlCommand): Promise<void> {
    this.#down.set(command.robot, this.#sinceStartMs() + (command.forMs ?? 0));
    // A paused robot also dies.
    this.#paused.delete(command.robot);
    await this.#order(command);
  }

  async #order(command: ControlCommand): Promise<void> {
    const { store, obey } = this.#options;
    if (!obey(command)) await sendControl(store.redis, store.keys, command);
  }

  async #isAlive(robot: RobotId): Promise<boolean> {
    return (await this.#options.store.rosterEntry(robot))?.state === "running";
  }

  #sinceStartMs(): number {
    return monotonicNowMs() - this.#options.startedAtMs;
  }
}
