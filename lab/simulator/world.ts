/**
 * The simulator's event loop, which runs nodes in virtual time. The scenario is its only input, so
 * runs are exactly reproducible.
 *
 * @module
 */
import {
  coverageTimes,
  type DieOut,
  measure,
  type GossipMeasurements,
  GossipTimeline,
  TimelineSample,
} from "../../lib/gossip/measurements.ts";
import { type Draft, emptyDraft } from "../../robots/engine/message.ts";
import { KeyedRandom } from "../../lib/random.ts";
import { PeerBlocks, type PeerRange } from "../../robots/engine/peer_blocks.ts";
import { InvariantViolation } from "../../robots/engine/replica.ts";
import type { Effects, RobotEvent } from "../../robots/engine/robot.ts";
import { messageId, type RobotId } from "../../lib/ids.ts";
import type { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { namedSources } from "../../lib/robot_list.ts";
import { isOutageRule, robotsInPlan } from "../../lib/faults/plan.ts";
import { ON_TIME } from "../../lib/faults/tick_faults.ts";
import { decodeMessage } from "../../robots/engine/envelope.ts";
import { EVENT, LOOKAHEAD_US } from "./events.ts";
import { SimulatedProcesses } from "./processes.ts";
import { Prefetcher } from "./prefetch.ts";
import type { Population } from "./population.ts";
import { ResultPublishing } from "./result_publishing.ts";
import type { SharedLink } from "./shared_link.ts";
import type { StepDispatcher } from "./step_dispatcher.ts";
import { Medium } from "./medium.ts";
import { InboxDelivery } from "./inbox_delivery.ts";
import type { RobotScenario, SkippedTick } from "./scenario.ts";
import { ProtocolActivity } from "./protocol_activity.ts";
import { BATCH_MAX, EventBatch, type TimingWheel, WHEEL_US_MAX } from "./timing_wheel.ts";
import type { RuleFault, ScenarioFaults } from "../../lib/simulation/scenario_faults.ts";
import { isAntiEntropy, SPLIT_ROUNDS_MAX } from "../../robots/protocols/choice.ts";
import type { RunEnding } from "../../lib/gossip/result.ts";
import type { SecretMessage } from "../invariants/checker.ts";
import type { SecretSummary, SecretUpdate } from "../../robots/secret/secret_replica.ts";

/**
 * Robot count threshold for large-cluster mode. In this mode, interchangeable robots tick in
 * index order. Robots also share one state object, unless checkers or a recorder are attached.
 */
export const LARGE_CLUSTER_ROBOTS = 1000;

/** Time for which faults are scheduled in advance. It covers most of a typical run. */
const FAULT_WINDOW_MS = 2000;

/**
 * Key used to derive a robot's random tick offset. It differs from all keys used for peer
 * selection.
 */
const TICK_PHASE_KEY = -1;

/** Key of the random number that the robots of a group share in each round. */
const GROUP_DRAW_KEY = -2;

/** Virtual time kept free after the last event for scheduling retries, which wait 200 ms. */
const END_MARGIN_US = 1_000_000;

/** Flags of a robot that has the whole secret now, and of one that has had it at any time. */
const HAS_SECRET = 1;
const HAD_SECRET = 2;

export interface WorldOptions {
  readonly scenario: RobotScenario;
  readonly population: Population;
  readonly wheel: TimingWheel;
  readonly faults: ScenarioFaults;
  readonly steps: StepDispatcher;
  readonly currentCall: Int32Array | undefined;
  readonly wire: boolean;
  readonly link?: SharedLink | undefined;
  /** See the option of `simulate`. */
  readonly untilCoverage: number | undefined;
}

export class World implements Effects<SecretSummary, SecretUpdate> {
  readonly draft: Draft<SecretSummary, SecretUpdate> = emptyDraft();
  readonly medium: Medium;
  readonly processes: SimulatedProcesses;
  /** Absent for anti-entropy, which never stops and sends a bounded number of messages. */
  readonly activity: ProtocolActivity | undefined;
  readonly #options: WorldOptions;
  readonly #robots: number;
  /** The timeline, the counts of robots and the winner concern only the survivors. */
  readonly #crashes: PermanentCrashes;
  readonly #gossipUs: number;
  readonly #healUs: number;
  readonly #neverHeals: boolean;
  /** Whether robots keep being killed or paused, so that they may never all be done at once. */
  readonly #hasEndlessOutages: boolean;
  /**
   * Whether gossip counts as stopped although robots are about to restart. Under endless outages
   * some robot is always down, which must not keep the run of a dead rumor open.
   */
  readonly #stopsDespiteOutages: boolean;
  readonly #ticksInOrder: boolean;
  readonly #scheduledFaults: RuleFault[] = [];
  readonly #delivery: InboxDelivery;
  readonly #publishing: ResultPublishing;
  readonly #peers: KeyedRandom;
  readonly #blocks: PeerBlocks | undefined;
  readonly #incoming: Draft<SecretSummary, SecretUpdate> = emptyDraft();
  /** Tick count of each robot, across restarts. */
  readonly #ticks: Int32Array;
  readonly #skipped: ReadonlySet<number>;
  readonly #complete: Uint8Array;
  readonly #done: Uint8Array;
  readonly #timeline = new GossipTimeline();
  #lastSample = this.#timeline.at(0);
  /** Takes the work of the robots that do not survive. Nothing reads it. */
  readonly #unmeasured = new TimelineSample(0);
  /** Unlike `#complete`, this does not wait for a robot's first tick if its share is the secret. */
  readonly #secretFlags: Uint8Array;
  /** Number of robots that have the flag `HAS_SECRET`. */
  #holderCount = 0;
  /** The fraction of the robots at which the run stops early, or infinity if it must not. */
  readonly #targetCoverage: number;
  /**
   * While the target coverage is met, the end of the timeline sample in which that happened. A
   * reading covers its whole sample, and a crash within the sample can still undo it.
   */
  #stopAfterMs = Infinity;
  #completeCount = 0;
  #doneCount = 0;
  #acting = 0;
  /** Number of words that the acting robot has learned from the message that it is handling. */
  #newWords = 0;
  #nowUs = 0;
  #events = 0;
  #healed: boolean;
  /** Whether a timed rule has yet to start or end. Tracked only if the faults never heal. */
  #isPlanPending = false;
  /** Number of entries in the schedule of permanent crashes that are still to come. */
  #pendingCrashes: number;
  /** The coverage when gossip came to an end, null if it was complete, and `undefined` until then. */
  #dieOut: DieOut | null | undefined;
  /** Rounds for which a protocol has stayed active although each component had converged. */
  #splitRounds = 0;
  #finished = false;
  #hasTimedOut = false;
  #convergedUs: number | undefined;

  constructor(options: WorldOptions) {
    const { scenario, population, wheel, faults, steps, wire } = options;
    this.#options = options;
    this.#robots = scenario.robots;
    this.#crashes = population.crashes;
    this.#pendingCrashes = population.crashes.schedule.length;
    this.#gossipUs = Math.round(scenario.gossipMs * 1000);
    this.#healUs = Math.round(scenario.faultsMs * 1000);
    this.#healed = this.#healUs === 0;
    this.#neverHeals = scenario.heal === false && !this.#healed;
    this.#hasEndlessOutages =
      this.#neverHeals &&
      scenario.plan.rules.some(
        (rule) => isOutageRule(rule) && "everyMs" in rule && rule.untilMs === undefined,
      );
    this.#stopsDespiteOutages = this.#hasEndlessOutages && !scenario.protocol.promisesConvergence;
    this.#ticksInOrder = this.#robots >= LARGE_CLUSTER_ROBOTS && areInterchangeable(scenario);
    this.#targetCoverage = scenario.protocol.promisesConvergence
      ? (options.untilCoverage ?? Infinity)
      : Infinity;
    this.#peers = new KeyedRandom(`${scenario.seed}:peers`);
    const { protocol, robotsPerProcess } = scenario;
    this.#blocks = isAntiEntropy(protocol)
      ? new PeerBlocks({ robotsPerProcess, fanout: protocol.parameters.fanout })
      : undefined;
    this.#ticks = new Int32Array(this.#robots);
    this.#skipped = new Set((scenario.skippedTicks ?? []).map(tickKey));
    this.#complete = new Uint8Array(this.#robots);
    this.#done = new Uint8Array(this.#robots);
    this.#secretFlags = new Uint8Array(this.#robots);
    this.#timeline.originMs = 0;
    this.medium = new Medium({
      scenario,
      population,
      wheel,
      injector: faults.injector,
      steps,
      wire,
      link: options.link,
    });
    this.activity = isAntiEntropy(scenario.protocol)
      ? undefined
      : new ProtocolActivity(scenario, this.medium.inFlight, options.currentCall);
    this.#delivery = new InboxDelivery({
      scenario,
      population,
      wheel,
      faults,
      steps,
      inFlight: this.medium.inFlight,
      isActive: (robot) => this.processes.isActive(robot),
      isAlive: (robot) => this.processes.isAlive(robot),
      receive: (slot) => this.#receive(slot),
    });
    this.processes = new SimulatedProcesses({
      population,
      wheel,
      steps,
      draws: new KeyedRandom(`${scenario.seed}:lives`),
      faults,
      onStart: (robot) => this.#onStart(robot),
      onResume: (robot, nowUs) => this.#delivery.drain(robot, nowUs),
      onExit: (robot) => this.#onExit(robot),
    });
    this.#publishing = new ResultPublishing({
      population,
      wheel,
      faults,
      steps,
      crash: (robot, reason) => this.processes.crash(robot, scenario.gossipMs, reason, this.#nowUs),
      onMismatch: (robot) =>
        this.processes.panic(
          robot,
          "the reconstructed result differs from the secret",
          this.#nowUs,
        ),
    });
  }

  get events(): number {
    return this.#events;
  }

  get nowUs(): number {
    return this.#nowUs;
  }

  /** Whether the robots have converged, and no later crash has left one without the secret. */
  get hasConverged(): boolean {
    if (this.#isAtTarget) return this.#holderCount === this.#crashes.survivors;
    if (this.#stopsDespiteOutages) return this.#dieOut === null;
    return this.#convergedUs !== undefined;
  }

  /** The coverage if a survivor lacks words, and gossip has stopped or cannot reach it. */
  get dieOut(): DieOut | null {
    return this.#dieOut ?? null;
  }

  /** Whether the time ran out before the run had a result. */
  get isStillActive(): boolean {
    if (!this.#hasTimedOut || this.#isAtTarget || this.activity?.hasStopped) return false;
    return !this.hasConverged || !this.#options.scenario.protocol.promisesConvergence;
  }

  /** The ending of a finished run. Like `run --wait-for-all`, it times out if a robot is cut off. */
  get ending(): RunEnding {
    const { winner } = this.#publishing;
    if (winner !== undefined && !this.isStillActive) return { kind: "won", winner };
    if (this.#dieOut?.components) return { kind: "died-out", reason: "crashes split the graph" };
    if (this.#dieOut || (this.#stopsDespiteOutages && this.#dieOut === null))
      return { kind: "died-out", reason: "gossip died out" };
    if (this.#isAtTarget) return { kind: "stopped", reason: "stopped at the target coverage" };
    if (this.#hasTimedOut) return { kind: "timed-out", reason: "the time limit was reached" };
    return { kind: "failed", reason: "an invariant was violated" };
  }

  /** Time from the end of the fault phase to convergence, if the run has had both. */
  get recoveryMs(): number | undefined {
    if (this.#convergedUs === undefined || this.#healUs === 0 || !this.#healed) return undefined;
    return (this.#convergedUs - this.#healUs) / 1000;
  }

  measure(): GossipMeasurements {
    const { survivors } = this.#crashes;
    const robotsEverComplete = this.#secretFlags.filter((flags) => flags !== 0).length;
    return measure(this.#timeline.samples, {
      robots: survivors,
      robotsEverComplete,
      delivered: robotsEverComplete === survivors ? 1 : this.#options.population.delivered(),
      gossipMs: this.#options.scenario.gossipMs,
      startedAtMs: 0,
    });
  }

  coverageTimes(): number[] {
    return coverageTimes(this.#timeline.samples, {
      robots: this.#crashes.survivors,
      startedAtMs: 0,
    });
  }

  run(): void {
    const { wheel, steps, population } = this.#options;
    this.#start();
    const batch = new EventBatch();
    const prefetcher = new Prefetcher(
      population,
      this.medium.inFlight,
      this.processes,
      this.activity,
    );
    while (!this.#finished) {
      wheel.take(batch, LOOKAHEAD_US);
      if (batch.size === 0) break;
      // Only a large cluster fills its batches, and a small one fits in the cache anyway.
      if (batch.size === BATCH_MAX) prefetcher.prefetch(batch);
      this.#performBatch(batch);
    }
    if (this.#isAtTarget) return;
    // The final checks test liveness, which is guaranteed only at the deadline after faults end.
    const isCutShort = this.#hasTimedOut && (this.#neverHeals || this.#nowUs < this.#deadlineUs());
    if (this.#dieOut) steps.diedOut(this.#dieOut.components !== undefined);
    const mayBeUnfinished = this.#hasEndlessOutages
      ? !this.#hasBrokenPromise
      : isCutShort && !this.#dieOut;
    if (mayBeUnfinished && !steps.failed) return;
    steps.finish((robot) => this.processes.isAlive(robot));
  }

  send(to: RobotId, message: SecretMessage, position: number): void {
    const { steps, population } = this.#options;
    if (steps.hasListeners && population.ids[position] !== to) {
      throw new Error(`cannot send message: recipient ${to} is not at roster position ${position}`);
    }
    this.activity?.recordSend(this.#acting, message.name!);
    this.#dieOut = undefined;
    this.medium.send(this.#acting, position, message, this.#nowUs, this.#sampleOf(this.#acting));
  }

  event(event: RobotEvent): void {
    if (event.kind === "merged") {
      this.#options.steps.learned(this.#acting);
      this.#newWords += event.items;
      this.activity?.recordProgress();
    }
    if (event.kind !== "converged") return;
    this.#options.steps.converged(this.#acting);
    if (!this.#crashes.survives(this.#acting)) return;
    this.#recordCompletion(this.#acting);
    this.#complete[this.#acting] = 1;
    this.#completeCount += 1;
    this.#checkCompletion();
  }

  done(): void {
    const robot = this.#acting;
    this.#options.steps.done(robot);
    // The winner must be able to finish the file, and a crash for good could prevent that.
    if (!this.#crashes.survives(robot)) return;
    this.#done[robot] = 1;
    this.#doneCount += 1;
    // Publish the result in a separate event, because the robot is still in the middle of a tick.
    const generation = this.#options.population.generations[robot]!;
    this.#options.wheel.schedule(this.#nowUs + LOOKAHEAD_US, EVENT.publish, robot, generation);
  }

  get #isAtTarget(): boolean {
    return this.#holderCount / this.#crashes.survivors >= this.#targetCoverage;
  }

  /**
   * Whether gossip has stopped under endless outages, and only the claim is still to come. A restart
   * could revive it, which would make its cost depend on the quiet period.
   */
  get #isGossipOver(): boolean {
    return (
      this.#stopsDespiteOutages &&
      this.#dieOut !== undefined &&
      this.#nowUs > this.#lastChangeMs * 1000
    );
  }

  get #lastChangeMs(): number {
    const { rules } = this.#options.scenario.plan;
    return Math.max(0, ...rules.map(({ afterMs = 0, untilMs }) => untilMs ?? afterMs));
  }

  get #hasBrokenPromise(): boolean {
    if (!this.#dieOut || this.#dieOut.components) return false;
    return this.#options.scenario.protocol.promisesConvergence;
  }

  /** Whether the plan will change the faults again, so that the run must go on. */
  get #awaitsFaults(): boolean {
    return this.#pendingCrashes > 0 || (this.#neverHeals ? this.#isPlanPending : !this.#healed);
  }

  #sampleOf(robot: number): TimelineSample {
    return this.#crashes.survives(robot) ? this.#sample() : this.#unmeasured;
  }

  #sample(): TimelineSample {
    if (this.#nowUs > this.#lastSample.atMs * 1000)
      this.#lastSample = this.#timeline.at(this.#nowUs / 1000);
    return this.#lastSample;
  }

  #recordCompletion(robot: number): void {
    if (!(this.#secretFlags[robot]! & HAS_SECRET)) this.#addHolders(1);
    this.#secretFlags[robot] = HAS_SECRET | HAD_SECRET;
  }

  #addHolders(count: number): void {
    this.#holderCount += count;
    const sample = this.#sample();
    sample.complete += count;
    this.#stopAfterMs = this.#isAtTarget ? sample.atMs : Infinity;
  }

  #start(): void {
    const { wheel, faults } = this.#options;
    for (const [index, { atMs }] of this.#crashes.schedule.entries()) {
      const atUs = Math.round(atMs * 1000);
      if (atUs === 0) this.#crashStop(index);
      else if (atUs <= WHEEL_US_MAX) wheel.schedule(atUs, EVENT.crashStop, index, 0);
    }
    for (let robot = 0; robot < this.#robots; robot++) {
      const lateMs = this.#healed ? 0 : faults.lifecycle.lateStartMs(robot);
      if (lateMs > 0) wheel.schedule(Math.round(lateMs * 1000), EVENT.begin, robot, 0);
      else this.processes.begin(robot, 0);
    }
    for (let robot = 0; robot < this.#robots; robot++)
      if (this.processes.isAlive(robot)) this.#startProtocol(robot);
    this.#scheduleFaults(0);
    this.#scheduleEnd();
  }

  /** Faults that last are scheduled in windows, as most runs end long before their time limit. */
  #scheduleFaults(fromMs: number): void {
    const { wheel, faults, scenario } = this.#options;
    const { faultsMs } = scenario;
    const untilMs = this.#neverHeals ? Math.min(fromMs + FAULT_WINDOW_MS, faultsMs) : faultsMs;
    for (const fault of faults.scheduled(fromMs, untilMs)) {
      wheel.schedule(Math.round(fault.atMs * 1000), EVENT.fault, this.#scheduledFaults.length, 0);
      this.#scheduledFaults.push(fault);
    }
    if (untilMs < faultsMs)
      wheel.schedule(untilMs * 1000 - LOOKAHEAD_US, EVENT.scheduleFaults, untilMs, 0);
  }

  #scheduleEnd(): void {
    const { wheel, scenario } = this.#options;
    if (this.#neverHeals) {
      // Run for one more round, so that the last change can take effect.
      const lastMs = Math.min(this.#lastChangeMs + scenario.gossipMs, scenario.faultsMs);
      this.#isPlanPending = true;
      wheel.schedule(Math.round(lastMs * 1000), EVENT.planSettled, 0, 0);
      wheel.schedule(this.#healUs, EVENT.end, 0, 0);
      return;
    }
    if (!this.#healed) wheel.schedule(this.#healUs, EVENT.heal, 0, 0);
    wheel.schedule(this.#endUs(), EVENT.end, 0, 0);
  }

  #deadlineUs(): number {
    // A protocol need not repeat itself, so its faults last until the delayed messages have arrived.
    const delayedUs = this.activity && this.#healUs > 0 ? this.medium.delayedUntilUs : 0;
    const rounds = Math.max(this.#options.scenario.convergenceRoundsMax, 1);
    return (
      Math.max(this.#healUs, delayedUs, Math.round(this.#crashes.lastMs * 1000)) +
      rounds * this.#gossipUs
    );
  }

  /** Returns the deadline, or the end of virtual time if that comes first, as on a large ring. */
  #endUs(): number {
    return Math.min(this.#deadlineUs(), WHEEL_US_MAX - this.#gossipUs - END_MARGIN_US);
  }

  #end(): void {
    if (this.#neverHeals || this.#nowUs >= this.#endUs()) this.#finished = this.#hasTimedOut = true;
    else this.#options.wheel.schedule(this.#endUs() + LOOKAHEAD_US, EVENT.end, 0, 0);
  }

  #performBatch(batch: EventBatch): void {
    const { steps } = this.#options;
    for (let i = 0; i < batch.size; i++) {
      if (batch.atUs[i]! > this.#stopAfterMs * 1000) this.#finished = true;
      if (this.#finished) return;
      this.#nowUs = batch.atUs[i]!;
      steps.setTime(this.#nowUs);
      this.#events += 1;
      this.#perform(batch.kinds[i]!, batch.subjects[i]!, batch.details[i]!);
      if (this.activity?.hasStopped) this.#checkStop();
      if (steps.failed) this.#finished = true;
    }
  }

  #perform(kind: number, subject: number, detail: number): void {
    const nowUs = this.#nowUs;
    switch (kind) {
      case EVENT.tick:
        this.#tickDue(subject, detail);
        return;
      case EVENT.lateTick:
        if (this.#isCurrent(subject, detail)) this.#tick(subject, this.#ticks[subject]!, 0);
        return;
      case EVENT.arrive:
        this.#delivery.arrive(subject, nowUs);
        return;
      case EVENT.hop:
        if (this.#options.link!.advance(subject, nowUs)) this.#delivery.arrive(subject, nowUs);
        return;
      case EVENT.serve:
        if (this.#isCurrent(subject, detail)) this.#delivery.serve(subject, nowUs);
        return;
      case EVENT.begin:
        if (!this.#isGossipOver) this.processes.beginAfter(subject, detail, nowUs);
        return;
      case EVENT.fault:
        if (!this.#healed) this.#inject(this.#scheduledFaults[subject]!);
        return;
      case EVENT.scheduleFaults:
        this.#scheduleFaults(subject);
        return;
      case EVENT.crashStop:
        this.#crashStop(subject);
        return;
      case EVENT.checkComponents:
        this.#checkComponents();
        return;
      case EVENT.resume:
        this.processes.resume(subject, detail, nowUs);
        return;
      case EVENT.die:
        if (!this.#healed) this.processes.die(subject, detail, nowUs);
        return;
      case EVENT.heal:
        this.#heal();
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

  /** Returns whether a robot is still running in the given generation. */
  #isCurrent(robot: number, generation: number): boolean {
    return (
      this.#options.population.generations[robot] === generation && this.processes.isActive(robot)
    );
  }

  /**
   * Runs the next step in publishing a robot's result. If the robot is paused, the step is
   * postponed.
   */
  #publish(kind: number, robot: number, generation: number): void {
    const { wheel, population } = this.#options;
    if (population.generations[robot] !== generation || !this.processes.isAlive(robot)) return;
    if (!this.processes.isActive(robot)) {
      wheel.schedule(this.#nowUs + this.#gossipUs, kind, robot, generation);
      return;
    }
    this.#acting = robot;
    this.#publishing.perform(kind, robot, generation, this.#nowUs);
    this.#checkCompletion();
  }

  #tickDue(robot: number, generation: number): void {
    const { population, wheel, faults, steps } = this.#options;
    if (population.generations[robot] !== generation || !this.processes.isAlive(robot)) return;
    wheel.schedule(this.#nowUs + this.#gossipUs, EVENT.tick, robot, generation);
    const tick = this.#ticks[robot]!++;
    // A paused robot misses its ticks.
    if (!this.processes.isActive(robot)) return;
    if (this.#skipped.size > 0 && this.#skipped.has(tickKey({ robot, tick }))) return;
    const slowUs = faults.slowUs(robot, this.#nowUs);
    if (slowUs === 0 && (this.#healed || faults.ticks.idle)) {
      this.#tick(robot, tick, 0);
      return;
    }
    const outcome = this.#healed ? ON_TIME : faults.ticks.decide(robot, tick, this.#nowUs / 1000);
    const { ticks } = outcome;
    if (ticks === 0) steps.tickLost(robot);
    const lateUs = slowUs + Math.round(outcome.delayMs * 1000);
    for (let copy = 0; copy < ticks; copy++) {
      const soonUs = this.#nowUs + Math.max(lateUs, LOOKAHEAD_US);
      if (lateUs <= 0) this.#tick(robot, tick, copy);
      else wheel.schedule(soonUs, EVENT.lateTick, robot, generation);
      if (!this.processes.isActive(robot)) return;
    }
  }

  #tick(robot: number, tick: number, copy: number): void {
    const { population, faults, steps } = this.#options;
    this.#acting = robot;
    this.#sampleOf(robot).ticks += 1;
    steps.ticking(robot);
    const range = this.#peerRange(robot);
    this.#peers.select(population.keys[robot]!, tick, copy);
    const nowMs = faults.clockMs(robot, this.#nowUs);
    const actor = population.robot(robot)!;
    this.activity?.enter("tick");
    actor.tick(nowMs, this.#peers.next, this, range);
    this.activity?.leave(robot, actor.isIdle);
    steps.ticked(robot);
  }

  #peerRange(robot: number): PeerRange | undefined {
    const { robotsPerProcess } = this.#options.scenario;
    if (robotsPerProcess === undefined) return undefined;
    const round = Math.floor(this.#nowUs / this.#gossipUs);
    this.#peers.select(Math.floor(robot / robotsPerProcess), round, GROUP_DRAW_KEY);
    return this.#blocks?.rangeOf(robot % robotsPerProcess, this.#peers.next(), this.#robots);
  }

  #receive(slot: number): void {
    const { population, faults, steps } = this.#options;
    const { inFlight } = this.medium;
    const robot = inFlight.to(slot);
    const sender = inFlight.from(slot);
    const bytes = inFlight.bytes(slot);
    let message: SecretMessage = this.#incoming;
    if (bytes === undefined) {
      inFlight.load(slot, population.roster.at(sender), this.#incoming);
    } else {
      const decoded = decodeMessage(bytes, this.medium.codec);
      if (!decoded.ok) {
        const id = inFlight.messageId(slot, population.ids[sender]!);
        inFlight.drop(slot);
        steps.refused(robot, sender, id, decoded.problem);
        return;
      }
      ({ message } = decoded);
    }
    inFlight.drop(slot);
    this.#acting = robot;
    this.#newWords = 0;
    steps.receiving(robot, sender, message);
    const nowMs = faults.clockMs(robot, this.#nowUs);
    try {
      const actor = population.robot(robot)!;
      this.activity?.enter("message");
      actor.receive(message, nowMs, this, sender);
      this.activity?.leave(robot, actor.isIdle);
    } catch (error) {
      if (!(error instanceof InvariantViolation)) throw error;
      this.processes.panic(robot, error.message, this.#nowUs);
      return;
    }
    if (this.activity && sender === robot) {
      steps.refused(robot, sender, messageId(message), "it is an echo");
      return;
    }
    if (message.update !== undefined)
      this.#sampleOf(robot).countPayload(message.update.length, this.#newWords);
    steps.received(robot, message);
  }

  #onStart(robot: number): void {
    const { population, wheel, scenario } = this.#options;
    const phaseUs = scenario.synchronous ? 0 : Math.floor(this.#tickPhase(robot) * this.#gossipUs);
    const generation = population.generations[robot]!;
    wheel.schedule(
      this.#nowUs + Math.max(phaseUs, this.#nowUs === 0 ? 0 : LOOKAHEAD_US),
      EVENT.tick,
      robot,
      generation,
    );
    this.#sampleOf(robot).running += 1;
    if (population.robot(robot)!.complete) this.#recordCompletion(robot);
    // At time zero, the protocols start once all robots are up.
    if (this.#events > 0) this.#startProtocol(robot);
  }

  #startProtocol(robot: number): void {
    if (this.activity === undefined) return;
    const actor = this.#options.population.robot(robot)!;
    this.#acting = robot;
    this.activity.enter("tick");
    this.#dieOut = undefined;
    actor.start(this.#options.faults.clockMs(robot, this.#nowUs), this, actor.generation > 1);
    this.activity.leave(robot, actor.isIdle);
  }

  /** Returns the fraction of the gossip interval after which a robot first ticks. */
  #tickPhase(robot: number): number {
    const { population } = this.#options;
    this.#peers.select(population.keys[robot]!, population.generations[robot], TICK_PHASE_KEY);
    const draw = this.#peers.next();
    // Ticking in index order makes memory access sequential.
    return this.#ticksInOrder ? (robot + draw) / this.#robots : draw;
  }

  #onExit(robot: number): void {
    this.#delivery.discard(robot);
    this.#sampleOf(robot).running -= 1;
    if (this.#secretFlags[robot]! & HAS_SECRET) this.#addHolders(-1);
    this.activity?.leave(robot, this.#stopsDespiteOutages);
    if (!this.#crashes.survives(robot)) return;
    if (!this.#stopsDespiteOutages) this.#dieOut = undefined;
    this.#secretFlags[robot]! &= HAD_SECRET;
    this.#completeCount -= this.#complete[robot]!;
    this.#doneCount -= this.#done[robot]!;
    this.#complete[robot] = 0;
    this.#done[robot] = 0;
    if (this.#neverHeals) this.#convergedUs = undefined;
    this.#publishing.ended(robot);
  }

  #inject(fault: RuleFault): void {
    if (fault.kind !== "store-amnesia") this.processes.inject(fault, this.#nowUs);
    else if (this.#publishing.forget()) this.#options.faults.recordFiring(fault.rule);
  }

  #crashStop(index: number): void {
    const { population, scenario, wheel } = this.#options;
    const { rule, robots, atMs } = this.#crashes.schedule[index]!;
    population.crashedAtMs = atMs;
    for (const robot of robots) {
      this.processes.crashStop(robot, rule);
      this.activity?.leave(robot, true);
    }
    if ((this.#pendingCrashes -= 1) > 0) return;
    this.#checkCompletion();
    if (!population.components) return;
    // The last messages of the crashed robots may still bring words into a component.
    const travelUs = Math.ceil((scenario.latencyMs + scenario.latencyJitterMs) * 1000);
    const arrivedUs = Math.max(this.#nowUs + travelUs, this.medium.delayedUntilUs);
    wheel.schedule(Math.min(arrivedUs + this.#gossipUs, WHEEL_US_MAX), EVENT.checkComponents, 0, 0);
  }

  /** Ends a run on a disconnected graph, where a protocol might otherwise keep trying forever. */
  #checkComponents(): void {
    const { population, scenario, wheel } = this.#options;
    wheel.schedule(this.#nowUs + this.#gossipUs, EVENT.checkComponents, 0, 0);
    if (this.#awaitsFaults || this.#holderCount === this.#crashes.survivors) return;
    const { winner, finishedCount } = this.#publishing;
    const awaitsWinner = winner === undefined && finishedCount < this.#holderCount;
    if (awaitsWinner || !population.haveComponentsConverged(this.#hasEndlessOutages)) return;
    if (!scenario.protocol.promisesConvergence) {
      if (this.activity!.areAllIdle || (this.#splitRounds += 1) <= SPLIT_ROUNDS_MAX) return;
    }
    this.#dieOut = population.coverage(this.#hasEndlessOutages);
    this.#finished = true;
  }

  #heal(): void {
    this.#healed = true;
    this.#options.faults.heal();
    this.medium.heal();
    this.#options.steps.healed();
    this.processes.heal(this.#nowUs);
    this.#checkCompletion();
  }

  /**
   * Records the time at which the nodes converge, and stops the simulation once its end condition
   * is met.
   */
  #checkCompletion(): void {
    const isMeasuring = this.#healed || this.#neverHeals;
    const { survivors } = this.#crashes;
    if (this.#completeCount < survivors || !isMeasuring) return;
    this.#convergedUs ??= this.#nowUs;
    if (this.#awaitsFaults || this.#stopsDespiteOutages) return;
    if (this.#hasEndlessOutages || (this.#doneCount === survivors && !this.#awaitsStop()))
      this.#finished ||= this.#publishing.winner !== undefined;
  }

  /** Returns whether gossip is expected to stop, so that the run can count all of its messages. */
  #awaitsStop(): boolean {
    const { protocol } = this.#options.scenario;
    return !protocol.promisesConvergence || this.activity?.areAllIdle === true;
  }

  /** Ends a run whose gossip has stopped, unless a fault may revive it or a claim is still to come. */
  #checkStop(): void {
    const { population } = this.#options;
    if (this.#dieOut === undefined)
      this.#dieOut =
        this.#holderCount < this.#crashes.survivors
          ? population.coverage(this.#hasEndlessOutages)
          : null;
    if (this.#awaitsFaults) return;
    if (this.#hasBrokenPromise) this.#finished = true;
    else this.#finished ||= this.#publishing.finishedCount === this.#holderCount;
  }
}

/** Checks that a robot's number has no meaning to the protocol, the graph, the sources or the plan. */
function areInterchangeable({ protocol, topology, sources, plan }: RobotScenario): boolean {
  return (
    isAntiEntropy(protocol) &&
    !topology &&
    !namedSources(sources) &&
    robotsInPlan(plan).length === 0
  );
}

function tickKey({ robot, tick }: SkippedTick): number {
  return robot * 2 ** 32 + tick;
}
