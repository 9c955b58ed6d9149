/**
 * The guarantees about attempts, checked against the restarts of Redis, the settings of the robot
 * processes, and what observer_program.ts finds in Redis.
 *
 * @module
 */
import assert from "node:assert/strict";

import type { RunResult } from "../../../results/run_result.ts";
import type { Simulation } from "../../../workbench/programs/mod.ts";
import type { Observation } from "./observer_program.ts";
import { type JobScenario, REDIS } from "./scenario.ts";

export class AttemptInvariants {
  /** The keys that contained a word of the secret when the observer last searched for one. */
  keysWithWords: readonly string[] = [];
  /** The times that a coordinator has attached to an observed run. Each may cost an attempt. */
  lostObservers = 0;
  /** Whether an observer has reached its last round. */
  isMeasured = false;
  readonly #sim: Simulation;
  /** The time from which faults may make the clocks jump or drift. */
  readonly #clockFaultsFromMs: number;
  #redisPid: number | undefined;
  /** The times at which a Redis process has ended or has been demoted. */
  readonly #crashesMs: number[] = [];
  /** The periods whose writes a failover has lost. */
  readonly #rollbacks: { readonly fromMs: number; readonly untilMs: number }[] = [];
  /** The seed of each attempt, by its ID. Faults can hide an attempt from the observer. */
  readonly #seeds = new Map<string | undefined, string>();
  /** The winner of each attempt, by its ID. */
  readonly #winners = new Map<string | undefined, string>();

  constructor(sim: Simulation, { faults }: JobScenario) {
    const hasClockFaults = faults.kinds?.some((kind) => kind.startsWith("clock")) ?? true;
    this.#clockFaultsFromMs = hasClockFaults ? faults.afterMs : Infinity;
    this.#sim = sim;
  }

  /** The number of different seeds. Each belongs to one run, because the job draws them at random. */
  get runCount(): number {
    return new Set(this.#seeds.values()).size;
  }

  get hasSucceeded(): boolean {
    return this.#winners.size > 0 || this.isMeasured;
  }

  /** The number of attempts that may have been lost. */
  get lossCount(): number {
    return this.crashCount() + this.lostObservers;
  }

  /** Notices a crash of Redis. It must be called more often than Redis can restart. */
  watchRedis(): void {
    const pid = this.#sim.processes(REDIS)[0]?.pid;
    if (this.#redisPid !== undefined && pid !== this.#redisPid)
      this.#crashesMs.push(this.#sim.nowMs());
    this.#redisPid = pid;
  }

  onFailover(lagMs: number): void {
    const nowMs = this.#sim.nowMs();
    this.#crashesMs.push(nowMs);
    if (lagMs > 0) this.#rollbacks.push({ fromMs: nowMs - lagMs, untilMs: nowMs });
  }

  /** Returns whether a failover has lost the writes of any part of a period. */
  isRolledBack(fromMs: number, untilMs = Infinity): boolean {
    return this.#rollbacks.some((lost) => lost.fromMs <= untilMs && fromMs <= lost.untilMs);
  }

  /** Counts the crashes and failovers of Redis in a period, by default the whole simulation. */
  crashCount(fromMs = 0, untilMs = Infinity): number {
    return this.#crashesMs.filter((atMs) => fromMs <= atMs && atMs <= untilMs).length;
  }

  onObservation(observation: Observation): void {
    if (observation[0] === "words") return void (this.keysWithWords = observation.slice(1));
    if (observation[0] === "gossip") return this.#checkStart(observation[1]);
    const [, id, seed, isClaimed] = observation;
    assert.ok(id || !isClaimed, "a robot has set the winner key outside its attempt");
    if (!id || !seed) return;
    this.#seeds.set(id, seed);
    assert.ok(
      this.#seenCount(seed) <= 1 + this.lossCount,
      "a new attempt has started without a restart of Redis",
    );
  }

  onWin(id: string | undefined, winner: string): void {
    const first = this.#winners.get(id) ?? winner;
    assert.ok(first === winner, `${first} and ${winner} both won`);
    this.#winners.set(id, winner);
  }

  /** Returns whether each field of the summary that concerns attempts is true. */
  judge({
    seed,
    ending,
    attempts,
    lostAttempts,
  }: RunResult): Partial<Record<keyof RunResult, boolean>> {
    const seenCount = this.#seenCount(seed);
    this.#sim.count("lost attempts", attempts - 1);
    this.#sim.count("attempts that the observer missed", attempts - seenCount);
    return {
      ending: this.isMeasured
        ? ending.kind === "measured"
        : ending.kind === "won" &&
          this.#winners
            .entries()
            .some(
              ([id, robot]) => robot === ending.winner && (this.#seeds.get(id) ?? seed) === seed,
            ),
      attempts: seenCount <= attempts && attempts <= 1 + this.lossCount,
      lostAttempts: lostAttempts.length === attempts - 1,
    };
  }

  #checkStart(earlyMs: number | "unset"): void {
    assert.ok(earlyMs !== "unset", "a robot has gossiped before time zero was set");
    assert.ok(
      earlyMs === 0 || this.#sim.nowMs() >= this.#clockFaultsFromMs,
      `a robot has gossiped ${earlyMs} ms before time zero`,
    );
  }

  #seenCount(seed: string): number {
    return [...this.#seeds.values()].filter((each) => each === seed).length;
  }
}
