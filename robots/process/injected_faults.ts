/**
 * Injects faults from inside a robot process: clock skew, tick faults, failures to claim the winner
 * key or write the result, and crashes at specific points. External faults (SIGKILL, SIGSTOP) are
 * injected by the coordinator. This module is loaded only for plans that need it.
 *
 * @module
 */
import type { Attempt } from "../redis/attempt.ts";
import type { RobotId } from "../../lib/ids.ts";
import { FaultyClocks } from "../../lib/faults/faulty_clocks.ts";
import { LifecycleFaults } from "../../lib/faults/lifecycle_faults.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { StoreFaults } from "../../lib/faults/store_faults.ts";
import { TickFaults } from "../../lib/faults/tick_faults.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import type { ClaimOutcome } from "../secret/winner_protocol.ts";
import { ignoreOutage } from "../../redis/errors.ts";
import type { PublishingFaults } from "./publish_result.ts";
import type { RobotList } from "../../lib/robot_list.ts";
import { processVersionOf } from "../redis/fault_store.ts";

/**
 * Number of sequence numbers reserved per robot start. Each fault injection decision uses one
 * number. The range is far larger than a process needs.
 */
const SEQUENCES_PER_GENERATION = 1 << 20;

/**
 * Maximum number of delayed ticks that may be pending. A tick can be delayed by up to ten minutes,
 * so without a limit they could pile up.
 */
const DELAYED_TICKS_MAX = 1000;

export interface GroupFaultsOptions {
  readonly plan: FaultPlan;
  /** Version of the fault plan. Injected crashes are counted separately for each process version. */
  readonly version: string | undefined;
  /** The run's seed, so that all robots make the same random choices. */
  readonly seed: string;
  /** The initial robots, followed by those of this process if it joined later. */
  readonly robots: RobotList;
  /** Start time of the run; see `RunDescription`. */
  readonly startedAtMs: number;
  readonly attempt: Attempt;
  readonly fired: (rule: number, count: number) => void;
  /** Announces an injected crash and flushes buffered events. Rejects if Redis is unavailable. */
  readonly report: () => Promise<void>;
}

/** One fault plan, compiled once for all robots of a process. */
export class GroupFaults {
  readonly options: GroupFaultsOptions;
  readonly clocks: FaultyClocks;
  readonly ticks: TickFaults;
  readonly lifecycle: LifecycleFaults;
  readonly store: StoreFaults;

  constructor(options: GroupFaultsOptions) {
    const { plan, seed, robots, fired } = options;
    const onFired = (rule: number, count = 1): void => fired(rule, count);
    this.options = options;
    this.clocks = new FaultyClocks(plan, seed, robots, onFired);
    this.ticks = new TickFaults(plan, seed, robots, onFired);
    this.lifecycle = new LifecycleFaults(plan, seed, robots, onFired);
    this.store = new StoreFaults(plan, seed, robots, onFired);
  }

  forRobot(robot: RobotId, generation: number): RobotFaults {
    return new RobotFaults(this, this.options.robots.indexOf(robot), generation);
  }
}

/** Applies one fault plan to one robot instance. */
export class RobotFaults implements PublishingFaults {
  readonly #group: GroupFaults;
  readonly #self: number;
  /** Created on first use, because an empty set for each robot adds up in a large group. */
  #delayedTicks: Set<NodeJS.Timeout> | undefined;
  #sequence: number;

  /** @param self The robot's index in the list of all robots. */
  constructor(group: GroupFaults, self: number, generation: number) {
    this.#group = group;
    this.#self = self;
    this.#sequence = generation * SEQUENCES_PER_GENERATION;
  }

  /** Reads the robot's faulty clock, in milliseconds since the Unix epoch. It may go backward. */
  now(trueMs = monotonicNowMs()): number {
    if (this.#group.clocks.idle) return trueMs;
    const { startedAtMs } = this.#group.options;
    return startedAtMs + this.#group.clocks.read(this.#self, trueMs - startedAtMs);
  }

  /** Returns how many times as fast as true time the robot's timers run. */
  timerRate(): number {
    return this.#group.clocks.rate(this.#self, this.#sinceStartMs());
  }

  /** Records the late-start fault and returns the startup delay in milliseconds. */
  lateStartMs(): number {
    return this.#group.lifecycle.lateStartMs(this.#self);
  }

  /** Whether a rule may delay the inputs of this robot. */
  get canBeSlow(): boolean {
    return this.#group.lifecycle.canBeSlow(this.#self);
  }

  /** Returns the processing delay for the current input, in milliseconds, and records the fault. */
  slowMs(): number {
    return this.#group.lifecycle.idle
      ? 0
      : this.#group.lifecycle.slowMs(this.#self, this.#sinceStartMs());
  }

  /** Runs a tick by calling `perform`. The fault plan may skip, repeat or delay the call. */
  tick(perform: () => void): void {
    const { ticks, delayMs } = this.#group.ticks.decide(
      this.#self,
      this.#nextSequence(),
      this.#sinceStartMs(),
    );
    for (let i = 0; i < ticks; i++) {
      if (delayMs <= 0) perform();
      else this.#tickLater(perform, delayMs);
    }
  }

  /** Cancels all delayed ticks. */
  close(): void {
    for (const timer of this.#delayedTicks ?? []) clearTimeout(timer);
    this.#delayedTicks = undefined;
  }

  checkReachable(): void {
    if (this.#group.store.outageMs(this.#self, this.#sinceStartMs()) > 0) {
      throw new Error("the store is unavailable (injected fault)");
    }
  }

  async claim(send: () => Promise<ClaimOutcome>): Promise<ClaimOutcome> {
    this.checkReachable();
    const { replyLost, delayMs } = this.#group.store.claim(
      this.#self,
      this.#nextSequence(),
      this.#sinceStartMs(),
    );
    const outcome = await send();
    await this.#maybeCrash((lifecycle) =>
      lifecycle.crashesAtClaim(this.#self, this.#sinceStartMs()),
    );
    if (delayMs > 0) await sleep(delayMs);
    if (replyLost)
      throw new Error("no response from the store after writing the winner key (injected fault)");
    return outcome;
  }

  openFile(): void {
    if (!this.#group.store.failsToWrite(this.#self, this.#nextSequence(), this.#sinceStartMs()))
      return;
    const error = new Error("ENOSPC: no space left on device (injected fault)");
    throw Object.assign(error, { code: "ENOSPC" });
  }

  halfWritten(): Promise<void> {
    return this.#maybeCrash((lifecycle) =>
      lifecycle.crashesAtWrite(this.#self, this.#sinceStartMs()),
    );
  }

  /**
   * Kills this process if a crash rule fires. Each rule allows a limited number of crashes, counted
   * in Redis.
   *
   * @throws Error if Redis is unavailable, in which case the process keeps running.
   */
  async #maybeCrash(shouldCrash: (lifecycle: LifecycleFaults) => boolean): Promise<void> {
    const { plan, seed, robots, attempt, fired, report } = this.#group.options;
    const { redis, keys } = attempt;
    const crashRules = plan.rules.flatMap(({ kind }, rule) =>
      kind === "crash-at-claim" || kind === "crash-at-write" ? [rule] : [],
    );
    if (crashRules.length === 0) return;
    const counts = await redis.hmget(
      keys.faults,
      ...crashRules.map((rule) => this.#crashCountField(rule)),
    );
    const before = plan.rules.map(() => 0);
    for (const [i, rule] of crashRules.entries()) before[rule] = Number(counts[i] ?? 0);
    let due: number | undefined;
    const onFired = (rule: number): void => {
      due = rule;
    };
    if (!shouldCrash(new LifecycleFaults(plan, seed, robots, onFired, before)) || due === undefined)
      return;
    // The same rule may fire on two robots at once. Only the robot that increments the counter
    // first will crash.
    if (
      (await attempt.write("HINCRBY", keys.faults, this.#crashCountField(due), 1)) !==
      before[due]! + 1
    )
      return;
    fired(due, 1);
    await report().catch(ignoreOutage);
    process.kill(process.pid, "SIGKILL");
    await new Promise(() => {});
  }

  #crashCountField(rule: number): string {
    return `deaths:${processVersionOf(this.#group.options.version)}:${rule}`;
  }

  #tickLater(perform: () => void, delayMs: number): void {
    const timers = (this.#delayedTicks ??= new Set());
    if (timers.size >= DELAYED_TICKS_MAX) return;
    const timer = setTimeout(() => {
      timers.delete(timer);
      perform();
    }, delayMs);
    timers.add(timer);
  }

  #sinceStartMs(): number {
    return monotonicNowMs() - this.#group.options.startedAtMs;
  }

  /** Returns a unique sequence number for this robot's next fault decision. */
  #nextSequence(): number {
    this.#sequence += 1;
    return this.#sequence;
  }
}
