/**
 * Injects the process and store faults of a plan into one robot, from inside its process: into its
 * clock, ticks, claims and file, and crashes at certain moments. Faults from outside (kill -9,
 * SIGSTOP) are the nemesis' work. Loaded only for plans that have such rules.
 *
 * @module
 */
import type { Redis } from "ioredis";
import type { RobotId } from "../engine/ids.ts";
import { FaultyClocks } from "../faults/faulty_clocks.ts";
import { LifecycleFaults } from "../faults/life_faults.ts";
import type { FaultPlan } from "../faults/plan.ts";
import { StoreFaults } from "../faults/store_faults.ts";
import { TickFaults } from "../faults/tick_faults.ts";
import { monotonicNowMs } from "../platform/clock.ts";
import { sleep } from "../platform/deadline.ts";
import type { ClaimOutcome } from "../secret/winner_protocol.ts";
import type { RunKeys } from "../redis/keys.ts";
import type { PublishingFaults } from "./publish_result.ts";

/** Numbers of ticks and tries of one life: no life comes to so many. */
const NUMBERS_IN_A_GENERATION = 1 << 20;

/** Ticks that may be late at once: jitter is ten minutes at most, and more would only pile up. */
const LATE_TICKS_MAX = 1000;

export interface RobotFaultsOptions {
  readonly plan: FaultPlan;
  /** Deaths are counted separately for each version. */
  readonly version: string | undefined;
  /** The run's, not this instance's: all robots draw the same. */
  readonly seed: string;
  readonly robot: RobotId;
  readonly generation: number;
  readonly places: readonly RobotId[];
  /** As `RunDescription` has it. */
  readonly startedAtMs: number;
  readonly redis: Redis;
  readonly keys: RunKeys;
  readonly fired: (rule: number, count: number) => void;
  /** Sends the reports on; rejects when Redis is away. */
  readonly report: () => Promise<void>;
}

/** The faults of one plan in one robot instance. */
export class RobotFaults implements PublishingFaults {
  readonly #options: RobotFaultsOptions;
  readonly #robots: readonly RobotId[];
  readonly #self: number;
  readonly #clocks: FaultyClocks;
  readonly #ticks: TickFaults;
  readonly #generations: LifecycleFaults;
  readonly #store: StoreFaults;
  readonly #lateTicks = new Set<NodeJS.Timeout>();
  #number: number;

  constructor(options: RobotFaultsOptions) {
    const { plan, seed, places, robot, generation, fired } = options;
    this.#options = options;
    this.#robots = places.includes(robot) ? places : [...places, robot];
    this.#self = this.#robots.indexOf(robot);
    const note = (rule: number, count = 1): void => fired(rule, count);
    this.#clocks = new FaultyClocks(plan, seed, this.#robots, note);
    this.#ticks = new TickFaults(plan, seed, this.#robots, note);
    this.#generations = new LifecycleFaults(plan, seed, this.#robots, note);
    this.#store = new StoreFaults(plan, seed, this.#robots, note);
    this.#number = generation * NUMBERS_IN_A_GENERATION;
  }

  /** What the robot's own clock shows, milliseconds since the Unix epoch; it may go back. */
  now(): number {
    const trueMs = monotonicNowMs();
    if (this.#clocks.idle) return trueMs;
    const { startedAtMs } = this.#options;
    return startedAtMs + this.#clocks.read(this.#self, trueMs - startedAtMs);
  }

  /** How much later than the others the robot begins its first life, milliseconds. Notes it. */
  lateStartMs(): number {
    return this.#generations.lateStartMs(this.#self);
  }

  /** How long the robot takes for what has come now, milliseconds. Notes it. */
  slowMs(): number {
    return this.#generations.idle ? 0 : this.#generations.slowMs(this.#self, this.#sinceStartMs());
  }

  /** Handles a tick: calls `perform` as often and as late as the plan requires. */
  tick(perform: () => void): void {
    const { ticks, delayMs } = this.#ticks.fate(this.#self, this.#next(), this.#sinceStartMs());
    for (let i = 0; i < ticks; i++) {
      if (delayMs <= 0) perform();
      else this.#tickLater(perform, delayMs);
    }
  }

  /** Ends what is under way: no late tick comes any more. */
  close(): void {
    for (const timer of this.#lateTicks) clearTimeout(timer);
    this.#lateTicks.clear();
  }

  reach(): void {
    if (this.#store.awayMs(this.#self, this.#sinceStartMs()) > 0) {
      throw new Error("the store is away: the fault plan says so");
    }
  }

  async claim(ask: () => Promise<ClaimOutcome>): Promise<ClaimOutcome> {
    this.reach();
    const { replyLost, delayMs } = this.#store.claim(
      this.#self,
      this.#next(),
      this.#sinceStartMs(),
    );
    const outcome = await ask();
    await this.#perhapsDie((generations) =>
      generations.diesAtClaim(this.#self, this.#sinceStartMs()),
    );
    if (delayMs > 0) await sleep(delayMs);
    if (replyLost) throw new Error("the answer to the claim got lost, as the fault plan says");
    return outcome;
  }

  openFile(): void {
    if (!this.#store.failsToWrite(this.#self, this.#next(), this.#sinceStartMs())) return;
    const error = new Error("ENOSPC: no space left on device, as the fault plan says");
    throw Object.assign(error, { code: "ENOSPC" });
  }

  halfWritten(): Promise<void> {
    return this.#perhapsDie((generations) =>
      generations.diesAtWrite(this.#self, this.#sinceStartMs()),
    );
  }

  /**
   * Kills this process if a rule requires it. A rule has a limited number of deaths, which are
   * counted in Redis.
   *
   * @throws Error when Redis does not answer: then the process continues.
   */
  async #perhapsDie(asks: (generations: LifecycleFaults) => boolean): Promise<void> {
    const { plan, seed, redis, keys, fired, report } = this.#options;
    const deadly = plan.rules.flatMap(({ kind }, rule) =>
      kind === "crash-at-claim" || kind === "crash-at-write" ? [rule] : [],
    );
    if (deadly.length === 0) return;
    const counts = await redis.hmget(keys.faults, ...deadly.map((rule) => this.#deaths(rule)));
    const before = plan.rules.map(() => 0);
    for (const [i, rule] of deadly.entries()) before[rule] = Number(counts[i] ?? 0);
    let due: number | undefined;
    const note = (rule: number): void => {
      due = rule;
    };
    if (!asks(new LifecycleFaults(plan, seed, this.#robots, note, before)) || due === undefined)
      return;
    // Another robot may die of the same rule now: only the first to count it does.
    if ((await redis.hincrby(keys.faults, this.#deaths(due), 1)) !== before[due]! + 1) return;
    fired(due, 1);
    await report().catch(() => {});
    process.kill(process.pid, "SIGKILL");
    await new Promise(() => {});
  }

  #deaths(rule: number): string {
    return `deaths:${this.#options.version}:${rule}`;
  }

  #tickLater(perform: () => void, delayMs: number): void {
    if (this.#lateTicks.size >= LATE_TICKS_MAX) return;
    const timer = setTimeout(() => {
      this.#lateTicks.delete(timer);
      perform();
    }, delayMs);
    this.#lateTicks.add(timer);
  }

  #sinceStartMs(): number {
    return monotonicNowMs() - this.#options.startedAtMs;
  }

  /** A number that no other tick or try of this robot has. */
  #next(): number {
    this.#number += 1;
    return this.#number;
  }
}
