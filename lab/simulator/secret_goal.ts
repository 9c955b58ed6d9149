/**
 * The rules that end a simulated run in which robots spread a secret: a winner, a die-out, a split
 * graph, the target coverage or a time limit.
 *
 * After the faults heal, a protocol that promises convergence must achieve it within a deadline
 * that depends on the graph; see lib/gossip/spread_rounds.ts.
 *
 * @module
 */
import type { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { coverageTimes, type DieOut, measure } from "../../lib/gossip/measurements.ts";
import type { RunEnding } from "../../lib/gossip/result.ts";
import { SPLIT_ROUNDS_MAX } from "../../robots/protocols/choice.ts";
import { EVENT, LOOKAHEAD_US } from "./events.ts";
import {
  type GoalOptions,
  type GoalOutcome,
  type RunGoal,
  SecretHolders,
  type WorldState,
} from "./goal.ts";
import { ResultPublishing } from "./result_publishing.ts";
import { timeLimitMsMax, virtualUsMax } from "./scenario.ts";
import { WHEEL_US_MAX } from "./timing_wheel.ts";
import { describeCongestion } from "../../lib/gossip/network.ts";

/** Virtual time kept free after the last event for scheduling retries, which wait 200 ms. */
const END_MARGIN_US = 1_000_000;

export class SecretGoal implements RunGoal {
  readonly #world: WorldState;
  readonly #options: GoalOptions;
  /** The counts of robots and the winner concern only the survivors. */
  readonly #crashes: PermanentCrashes;
  readonly #gossipUs: number;
  readonly #healUs: number;
  /** Whether robots keep being killed or paused, so that they may never all be done at once. */
  readonly #hasEndlessOutages: boolean;
  /**
   * Whether gossip counts as stopped although robots are about to restart. Under endless outages
   * some robot is always down, which must not keep the run of a dead rumor open.
   */
  readonly #stopsDespiteOutages: boolean;
  readonly #publishing: ResultPublishing;
  readonly #complete: Uint8Array;
  readonly #done: Uint8Array;
  /** Unlike `#complete`, this does not wait for a robot's first tick if its share is the secret. */
  readonly #holders: SecretHolders;
  /** The fraction of the robots at which the run stops early, or infinity if it must not. */
  readonly #targetCoverage: number;
  /**
   * While the target coverage is met, the end of the timeline sample in which that happened. A
   * reading covers its whole sample, and a crash within the sample can still undo it.
   */
  #stopAfterMs = Infinity;
  #completeCount = 0;
  #doneCount = 0;
  /** Whether a timed rule has yet to start or end. Tracked only if the faults never heal. */
  #isPlanPending = false;
  /** The coverage when gossip came to an end, null if it was complete, and `undefined` until then. */
  #dieOut: DieOut | null | undefined;
  /** Rounds for which a protocol has stayed active although each component had converged. */
  #splitRounds = 0;
  #finished = false;
  #hasTimedOut = false;
  #convergedUs: number | undefined;

  constructor(world: WorldState, options: GoalOptions) {
    const { scenario, population, wheel, faults, steps } = options;
    this.#world = world;
    this.#options = options;
    this.#crashes = population.crashes;
    this.#gossipUs = Math.round(scenario.gossipMs * 1000);
    this.#healUs = Math.round(scenario.faultsMs * 1000);
    this.#hasEndlessOutages = world.hasEndlessOutages;
    this.#stopsDespiteOutages = this.#hasEndlessOutages && !scenario.protocol.promisesConvergence;
    this.#targetCoverage = scenario.protocol.promisesConvergence
      ? (options.untilCoverage ?? Infinity)
      : Infinity;
    this.#complete = new Uint8Array(scenario.robots);
    this.#done = new Uint8Array(scenario.robots);
    this.#holders = new SecretHolders(world, options);
    this.#publishing = new ResultPublishing({
      population,
      wheel,
      faults,
      steps,
      crash: (robot, reason) =>
        this.#world.processes.crash(robot, scenario.gossipMs, reason, this.#world.nowUs),
      onMismatch: (robot) =>
        this.#world.processes.panic(
          robot,
          "the reconstructed result differs from the secret",
          this.#world.nowUs,
        ),
    });
  }

  /**
   * Whether gossip has stopped under endless outages, and only the claim is still to come. A restart
   * could revive it, which would make its cost depend on the quiet period.
   */
  get preventsRestarts(): boolean {
    return (
      this.#stopsDespiteOutages &&
      this.#dieOut !== undefined &&
      this.#world.nowUs > this.#lastChangeMs * 1000
    );
  }

  start(): void {
    const { wheel, scenario } = this.#options;
    if (this.#world.neverHeals) {
      // Run for one more round, so that the last change can take effect.
      const lastMs = Math.min(this.#lastChangeMs + scenario.gossipMs, scenario.faultsMs);
      this.#isPlanPending = true;
      wheel.schedule(Math.round(lastMs * 1000), EVENT.planSettled, 0, 0);
      wheel.schedule(this.#healUs, EVENT.end, 0, 0);
      return;
    }
    wheel.schedule(this.#endUs(), EVENT.end, 0, 0);
  }

  perform(kind: number, subject: number, detail: number): void {
    switch (kind) {
      case EVENT.checkComponents:
        this.#checkComponents();
        return;
      case EVENT.planSettled:
        this.#isPlanPending = false;
        this.#checkCompletion();
        return;
      case EVENT.end:
        this.#end();
        return;
      default:
        this.#publish(kind, subject, detail);
    }
  }

  endsBefore(atUs: number): boolean {
    return this.#finished || atUs > this.#stopAfterMs * 1000;
  }

  finish(): GoalOutcome {
    const { untilCoverage } = this.#options;
    this.#runFinalChecks();
    const { samples } = this.#world.timeline;
    const hasStopped = this.#world.activity?.hasStopped ?? false;
    const run = this.#holders.measuredRun(hasStopped || this.#dieOut !== undefined);
    const measurements = measure(samples, run);
    return {
      rounds: this.#hasConverged ? measurements.all?.rounds : undefined,
      result: { ending: this.#ending, measurements, diedOut: this.#dieOut ?? null, hasStopped },
      recoveryMs: this.#recoveryMs,
      ...(untilCoverage !== undefined && { coverageMs: coverageTimes(samples, run) }),
      ...(this.#isStillActive && { isStillActive: true }),
    };
  }

  onStart(robot: number): void {
    if (this.#options.population.robot(robot)!.complete) this.#recordCompletion(robot);
  }

  onExit(robot: number): void {
    if (this.#holders.remove(robot)) this.#checkTarget();
    this.#world.activity?.leave(robot, this.#stopsDespiteOutages);
    if (!this.#crashes.survives(robot)) return;
    if (!this.#stopsDespiteOutages) this.#dieOut = undefined;
    this.#completeCount -= this.#complete[robot]!;
    this.#doneCount -= this.#done[robot]!;
    this.#complete[robot] = 0;
    this.#done[robot] = 0;
    if (this.#world.neverHeals) this.#convergedUs = undefined;
    this.#publishing.ended(robot);
  }

  onGossip(): void {
    this.#dieOut = undefined;
  }

  /** Ends a run whose gossip has stopped, unless a fault may revive it or a claim is still to come. */
  onGossipStopped(): void {
    const { population } = this.#options;
    if (this.#dieOut === undefined)
      this.#dieOut =
        this.#holders.count < this.#crashes.survivors
          ? population.coverage(this.#hasEndlessOutages)
          : null;
    if (this.#awaitsFaults) return;
    if (this.#hasBrokenPromise) this.#finished = true;
    else this.#finished ||= this.#publishing.finishedCount === this.#holders.count;
  }

  onConverged(robot: number): void {
    if (!this.#crashes.survives(robot)) return;
    this.#recordCompletion(robot);
    this.#complete[robot] = 1;
    this.#completeCount += 1;
    this.#checkCompletion();
  }

  onDone(robot: number): void {
    // The winner must be able to finish the file, and a crash for good could prevent that.
    if (!this.#crashes.survives(robot)) return;
    this.#done[robot] = 1;
    this.#doneCount += 1;
    // Publish the result in a separate event, because the robot is still in the middle of a tick.
    const generation = this.#options.population.generation(robot);
    this.#options.wheel.schedule(
      this.#world.nowUs + LOOKAHEAD_US,
      EVENT.publish,
      robot,
      generation,
    );
  }

  onHeal(): void {
    this.#checkCompletion();
  }

  onLastPermanentCrash(): void {
    const { population, wheel } = this.#options;
    this.#checkCompletion();
    if (!population.components) return;
    // The last messages of the crashed robots may still bring words into a component.
    const { latencyUsMax, delayedUntilUs } = this.#world.medium;
    const arrivedUs = Math.max(this.#world.nowUs + latencyUsMax, delayedUntilUs);
    wheel.schedule(Math.min(arrivedUs + this.#gossipUs, WHEEL_US_MAX), EVENT.checkComponents, 0, 0);
  }

  forgetWinner(): boolean {
    return this.#publishing.forget();
  }

  /** Whether the robots have converged, and no later crash has left one without the secret. */
  get #hasConverged(): boolean {
    if (this.#isAtTarget) return this.#holders.count === this.#crashes.survivors;
    if (this.#stopsDespiteOutages) return this.#dieOut === null;
    return this.#convergedUs !== undefined;
  }

  /** Whether the time ran out before the run had a result. */
  get #isStillActive(): boolean {
    if (!this.#hasTimedOut || this.#isAtTarget || this.#world.activity?.hasStopped) return false;
    return !this.#hasConverged || !this.#options.scenario.protocol.promisesConvergence;
  }

  /** The ending of a finished run. Like `run --wait-for-all`, it times out if a robot is cut off. */
  get #ending(): RunEnding {
    const { winner } = this.#publishing;
    if (winner !== undefined && !this.#isStillActive) return { kind: "won", winner };
    if (this.#dieOut?.components) return { kind: "died-out", reason: "crashes split the graph" };
    if (this.#dieOut || (this.#stopsDespiteOutages && this.#dieOut === null))
      return { kind: "died-out", reason: "gossip died out" };
    if (this.#isAtTarget) return { kind: "stopped", reason: "stopped at the target coverage" };
    if (this.#hasTimedOut) return { kind: "timed-out", reason: "the time limit was reached" };
    return { kind: "failed", reason: "an invariant was violated" };
  }

  /** Time from the end of the fault phase to convergence, if the run has had both. */
  get #recoveryMs(): number | undefined {
    if (this.#convergedUs === undefined || this.#healUs === 0 || !this.#world.isHealed)
      return undefined;
    return (this.#convergedUs - this.#healUs) / 1000;
  }

  get #isAtTarget(): boolean {
    return this.#holders.count / this.#crashes.survivors >= this.#targetCoverage;
  }

  get #lastChangeMs(): number {
    const { rules } = this.#options.scenario.plan;
    const timesMs = rules.map(({ afterMs = 0, untilMs }) => untilMs ?? afterMs);
    return Math.max(this.#crashes.lastMs, ...timesMs);
  }

  get #hasBrokenPromise(): boolean {
    if (!this.#dieOut || this.#dieOut.components) return false;
    return this.#options.scenario.protocol.promisesConvergence;
  }

  /** Whether the plan will change the faults again, so that the run must go on. */
  get #awaitsFaults(): boolean {
    return (
      this.#world.hasPendingCrashes ||
      (this.#world.neverHeals ? this.#isPlanPending : !this.#world.isHealed)
    );
  }

  #runFinalChecks(): void {
    const { steps } = this.#options;
    if (this.#isAtTarget) return;
    // The final checks test liveness, which is guaranteed only at the deadline after faults end.
    // An exceeded bandwidth delays and drops messages like a fault that never ends.
    const neverHeals =
      this.#world.neverHeals || describeCongestion(this.#world.uploads) !== undefined;
    const isCutShort = this.#hasTimedOut && (neverHeals || this.#world.nowUs < this.#deadlineUs());
    if (this.#dieOut) steps.diedOut(this.#dieOut.components !== undefined);
    const mayBeUnfinished = this.#hasEndlessOutages
      ? !this.#hasBrokenPromise
      : isCutShort && !this.#dieOut;
    if (mayBeUnfinished && !steps.failed) return;
    steps.finish((robot) => this.#world.processes.isAlive(robot));
  }

  #recordCompletion(robot: number): void {
    if (this.#holders.add(robot)) this.#checkTarget();
  }

  #checkTarget(): void {
    this.#stopAfterMs = this.#isAtTarget ? this.#world.sample().atMs : Infinity;
  }

  #deadlineUs(): number {
    // A protocol need not repeat itself, so its faults last until the delayed messages have arrived.
    const delayedUs =
      this.#world.activity && this.#healUs > 0 ? this.#world.medium.delayedUntilUs : 0;
    const rounds = Math.max(this.#options.scenario.convergenceRoundsMax, 1);
    return (
      Math.max(this.#healUs, delayedUs, Math.round(this.#crashes.lastMs * 1000)) +
      rounds * this.#gossipUs +
      this.#world.medium.extraTimeUs
    );
  }

  /** Returns the time limit or the deadline, or the end of virtual time if that comes first, as on a large ring. */
  #endUs(): number {
    const { neverHeals, medium } = this.#world;
    if (neverHeals)
      return Math.min(
        this.#healUs + medium.extraTimeUs,
        1000 * timeLimitMsMax(this.#options.scenario),
      );
    const lastUs = virtualUsMax(this.#options.scenario);
    return Math.min(this.#deadlineUs(), lastUs - this.#gossipUs - END_MARGIN_US);
  }

  #end(): void {
    if (this.#world.nowUs >= this.#endUs()) this.#finished = this.#hasTimedOut = true;
    else this.#options.wheel.schedule(this.#endUs() + LOOKAHEAD_US, EVENT.end, 0, 0);
  }

  /**
   * Runs the next step in publishing a robot's result. If the robot is paused, the step is
   * postponed.
   */
  #publish(kind: number, robot: number, generation: number): void {
    const { wheel, population } = this.#options;
    if (population.generation(robot) !== generation || !this.#world.processes.isAlive(robot))
      return;
    if (!this.#world.processes.isActive(robot)) {
      wheel.schedule(this.#world.nowUs + this.#gossipUs, kind, robot, generation);
      return;
    }
    this.#publishing.perform(kind, robot, generation, this.#world.nowUs);
    this.#checkCompletion();
  }

  /** Ends a run on a disconnected graph, where a protocol might otherwise keep trying forever. */
  #checkComponents(): void {
    const { population, scenario, wheel } = this.#options;
    wheel.schedule(this.#world.nowUs + this.#gossipUs, EVENT.checkComponents, 0, 0);
    if (this.#awaitsFaults || this.#holders.count === this.#crashes.survivors) return;
    const { winner, finishedCount } = this.#publishing;
    const awaitsWinner = winner === undefined && finishedCount < this.#holders.count;
    if (awaitsWinner || !population.haveComponentsConverged(this.#hasEndlessOutages)) return;
    if (!scenario.protocol.promisesConvergence) {
      if (this.#world.activity!.areAllIdle || (this.#splitRounds += 1) <= SPLIT_ROUNDS_MAX) return;
    }
    this.#dieOut = population.coverage(this.#hasEndlessOutages);
    this.#finished = true;
  }

  /**
   * Records the time at which the robots converge, and stops the simulation once its end condition
   * is met.
   */
  #checkCompletion(): void {
    const isMeasuring = this.#world.isHealed || this.#world.neverHeals;
    const { survivors } = this.#crashes;
    if (this.#completeCount < survivors || !isMeasuring) return;
    this.#convergedUs ??= this.#world.nowUs;
    if (this.#awaitsFaults || this.#stopsDespiteOutages) return;
    if (this.#hasEndlessOutages || (this.#doneCount === survivors && !this.#awaitsStop()))
      this.#finished ||= this.#publishing.winner !== undefined;
  }

  /** Returns whether gossip is expected to stop, so that the run can count all of its messages. */
  #awaitsStop(): boolean {
    const { protocol } = this.#options.scenario;
    return !protocol.promisesConvergence || this.#world.activity?.areAllIdle === true;
  }
}
