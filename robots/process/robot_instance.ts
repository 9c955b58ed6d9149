/**
 * One incarnation of a robot in a run: connects, reads its share, gossips until the run has ended,
 * and publishes the result when it is done. The same for hosted and standalone robots.
 *
 * @module
 */
import type { Redis } from "ioredis";
import type { RobotId } from "../engine/ids.ts";
import { seededRandom } from "../engine/random.ts";
import type { InvariantViolation } from "../engine/replica.ts";
import { Robot } from "../engine/robot.ts";
import { Roster } from "../engine/roster.ts";
import { describeRule } from "../faults/describe.ts";
import type { Fault } from "../faults/fault.ts";
import { FaultyTransport } from "../faults/faulty_transport.ts";
import { monotonicNowMs } from "../platform/clock.ts";
import { Driver } from "../runtime/driver.ts";
import type { Logger } from "../platform/logger.ts";
import { secretCodec } from "../secret/codec.ts";
import { SecretReplica, type SecretSummary, type SecretUpdate } from "../secret/secret_replica.ts";
import { RedisStreamsTransport } from "../transport/redis/redis_streams.ts";
import type { MessageSource } from "../transport/transport.ts";
import { sleep } from "../platform/deadline.ts";
import { placeNames, robotsInOrder } from "../redis/robot_names.ts";
import { type PlanInForce, planInForce } from "./active_fault_plan.ts";
import { Evidence } from "./quarantine.ts";
import type { RunStore } from "../redis/run_store.ts";
import { type InstanceContext, Reports } from "./event_reporter.ts";
import { hasEnded } from "../redis/run_config.ts";
import { SlowInputs, throughInputs } from "./input_delay.ts";
import { ResultPublisher } from "./publish_result.ts";

/** How often it reads the run's state, its peers and the fault plan. */
const PULSE_MS = 250;

const REPORT_MS = 200;

/** Tries to remove a message that broke an invariant from the inbox: some 10 s of them. */
const FORGET_TRIES_MAX = 50;
const FORGET_RETRY_MS = 200;

export type InstanceEnd =
  /** The run has ended, or it was asked to stop. */
  | { readonly kind: "stopped" }
  /** Another process runs the robot now. */
  | { readonly kind: "ousted"; readonly by: string }
  /** A broken invariant; the evidence has been reported. */
  | { readonly kind: "panic"; readonly reason: string }
  /** The medium failed for good, or the run never came back. */
  | { readonly kind: "failed"; readonly error: unknown };

export interface RobotInstanceOptions {
  /** Its client for commands belongs to this robot alone. */
  readonly store: RunStore;
  readonly robot: RobotId;
  readonly generation: number;
  /** Whether it must not begin without the share it was dealt. @default false */
  readonly hasShare?: boolean;
  readonly host: string;
  /** Folder for results: the winner writes `<dir>/<run>/secret.txt`. */
  readonly dir: string;
  /** The winner also writes this file. Absolute. */
  readonly out?: string | undefined;
  readonly blocking: Redis;
  readonly logger: Logger;
}

export class RobotInstance {
  readonly #options: RobotInstanceOptions;
  readonly #robot: Robot<SecretSummary, SecretUpdate>;
  #share: Uint8Array | undefined;
  readonly #context: InstanceContext;
  readonly #evidence: Evidence;
  readonly #transport: FaultyTransport;
  readonly #driver: Driver<SecretSummary, SecretUpdate>;
  readonly #victory: ResultPublisher;
  readonly #end = Promise.withResolvers<InstanceEnd>();
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #inputs: SlowInputs;
  #inForce: PlanInForce;
  #pulsing = false;
  #begun = false;
  #tickWaits = false;
  /** Ends the delay of a robot that starts late on purpose. */
  readonly #wake = Promise.withResolvers<void>();
  #lastContactMs = monotonicNowMs();

  /** Settles when it has ended; it still has to be closed. */
  readonly ended: Promise<InstanceEnd> = this.#end.promise;

  private constructor(
    options: RobotInstanceOptions,
    context: InstanceContext,
    share: Uint8Array | undefined,
    inForce: PlanInForce,
  ) {
    const { store, robot: id, generation, run, reports, places } = context;
    const { config } = run;
    this.#options = options;
    this.#share = share;
    this.#context = context;
    this.#inForce = inForce;
    this.#evidence = new Evidence(context);
    this.#inputs = new SlowInputs({
      slowMs: () => this.#inForce.faults?.slowMs() ?? 0,
      waitingMax: config.inboxMax,
      overflowed: () => reports.note("lost", { reason: "too slow to take more" }),
    });
    const now = (): number => this.#inForce.faults?.now() ?? monotonicNowMs();
    const codec = secretCodec(config.secret.wordCount);
    const replica = new SecretReplica(id, config.secret.wordCount);
    const { exchange, fanout, quietMs } = config;
    this.#robot = new Robot({ id, generation, replica, exchange, fanout, quietMs, nowMs: now() });
    if (share !== undefined) {
      const words = codec.decodeUpdate(share);
      if (words === undefined) throw new Error(`the share of ${id} in Redis does not decode`);
      replica.merge(words, { from: id, generation, seq: 0 });
    }
    const inner = new RedisStreamsTransport({
      self: id,
      commands: store.redis,
      blocking: options.blocking,
      inboxKey: (to) => store.keys.inbox(to),
      inboxEntriesMax: config.inboxMax,
    });
    this.#transport = new FaultyTransport({
      inner,
      plan: inForce.plan,
      seed: `${config.seed}:${generation}`,
      sharedSeed: config.seed,
      robots: places,
      startedAtMs: run.startedAtMs,
      onFault: (fault) => this.#noteFault(fault),
    });
    this.#victory = new ResultPublisher({
      ...context,
      dir: options.dir,
      out: options.out,
      read: () => replica.read(),
      wrong: (reason) => this.#forged(reason),
      failed: (reason) => this.#end.resolve({ kind: "failed", error: new Error(reason) }),
      faults: () => this.#inForce.faults,
    });
    this.#driver = new Driver({
      robot: this.#robot,
      codec,
      transport: throughInputs(this.#transport, this.#inputs),
      now,
      random: seededRandom(`${config.seed}:${id}:${generation}`),
      events: reports,
      quarantine: (evidence, reason, source) => void this.#evidence.keep(evidence, reason, source),
      done: () => this.#victory.begin(),
      panic: (violation, evidence, source) => void this.#panic(violation, evidence, source),
      failed: (error) => this.#end.resolve({ kind: "failed", error }),
    });
  }

  /**
   * Reads what the robot needs from Redis.
   *
   * @throws Error when there is no such run or its data cannot be read.
   */
  static async load(options: RobotInstanceOptions): Promise<RobotInstance> {
    const { store, robot, generation, host, logger } = options;
    const [run, share, faults] = await Promise.all([
      store.describeOpen(),
      store.share(robot),
      store.faults(),
    ]);
    if (run === undefined) throw new Error(`there is no run ${store.run}`);
    if (share === undefined && options.hasShare) {
      throw new Error(`the share of ${robot} is not in Redis`);
    }
    const places = placeNames(run.config.robots);
    const reports = new Reports(store, robot, generation, host);
    const context = { store, robot, generation, run, places, reports, logger };
    const inForce = await planInForce(faults.version, faults.plan, context);
    return new RobotInstance(options, context, share, inForce);
  }

  get gossipMs(): number {
    return this.#context.run.config.gossipMs;
  }

  get usesTimer(): boolean {
    return this.#context.run.config.ticks === "timer";
  }

  /** Begins to gossip, later if the fault plan requires it. */
  async start(): Promise<void> {
    await this.#waitToBegin();
    this.#begun = true;
    const { reports } = this.#context;
    const { known, total } = this.#progress();
    reports.note("started", { alone: true, fields: { known, total } });
    await this.#driver.start();
    await this.#pulse();
    this.#timers.push(setInterval(() => void this.#pulse(), PULSE_MS));
    this.#timers.push(setInterval(() => void reports.send().catch(() => {}), REPORT_MS));
    if (this.usesTimer) this.#timers.push(setInterval(() => this.tick(), this.gossipMs));
    this.#options.logger.debug({ event: "robot-started", known, total });
  }

  /** Called once for each gossip period. */
  tick(): void {
    if (!this.#begun) return;
    const { faults } = this.#inForce;
    if (faults === undefined) this.#takeTick();
    else faults.tick(() => this.#takeTick());
  }

  stop(): void {
    this.#end.resolve({ kind: "stopped" });
  }

  /** Frees everything; the last reports leave first, if Redis answers. */
  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#inForce.faults?.close();
    this.#inputs.close();
    await this.#victory.close();
    await this.#driver.stop();
    this.#context.reports.note("stopped", { alone: true, fields: this.#progress() });
    await this.#context.reports.send().catch(() => {});
  }

  /** A slow robot that has not come to its last tick yet leaves the next one out. */
  #takeTick(): void {
    if (this.#tickWaits) return;
    this.#tickWaits = true;
    this.#inputs.take(() => {
      this.#tickWaits = false;
      this.#driver.tick();
    });
  }

  /** A fault may delay the first start, until the plan changes or the run ends. */
  async #waitToBegin(): Promise<void> {
    const lateMs = (this.#options.generation === 1 && this.#inForce.faults?.lateStartMs()) || 0;
    if (lateMs === 0) return;
    // At once, because it may be killed while it waits.
    void this.#context.reports.send().catch(() => {});
    const timer = setTimeout(() => this.#wake.resolve(), lateMs);
    const pulse = setInterval(() => void this.#pulse(), PULSE_MS);
    await Promise.race([this.#wake.promise, this.ended]);
    clearTimeout(timer);
    clearInterval(pulse);
  }

  #progress(): { known: number; total: number } {
    const { known, total = 0 } = this.#robot.replica.progress();
    return { known, total };
  }

  async #pulse(): Promise<void> {
    if (this.#pulsing) return;
    this.#pulsing = true;
    try {
      const { store, robot, generation } = this.#options;
      const [pulse, lastGeneration] = await Promise.all([
        store.pulse(),
        store.lastGeneration(robot),
      ]);
      const { state, epoch, faultsVersion, robots } = pulse;
      this.#lastContactMs = monotonicNowMs();
      this.#robot.setPeers(new Roster(robots));
      this.#transport.setRobots(robotsInOrder(this.#context.places, robots));
      if (hasEnded(state)) this.stop();
      // Who keeps its lease was paused for too long, and cannot end it.
      else if (lastGeneration > generation)
        this.#end.resolve({ kind: "ousted", by: "another process" });
      else if (store.hasLostData(epoch)) await this.#restoreAfterDataLoss();
      if (faultsVersion !== undefined && faultsVersion !== this.#inForce.version) {
        await this.#takePlan();
      }
    } catch (error) {
      const silentMs = monotonicNowMs() - this.#lastContactMs;
      if (silentMs > this.#context.run.config.timeoutMs)
        this.#end.resolve({ kind: "failed", error });
    } finally {
      this.#pulsing = false;
    }
  }

  /** A plan that cannot be used, put there by hand, leaves the one in force. */
  async #takePlan(): Promise<void> {
    const { version, plan } = await this.#options.store.faults();
    if (plan === undefined) {
      this.#options.logger.warn({ event: "plan-refused", version });
      this.#inForce = { ...this.#inForce, version };
      return;
    }
    const next = await planInForce(version, plan, this.#context);
    this.#inForce.faults?.close();
    this.#inForce = next;
    this.#transport.setPlan(plan);
    this.#inputs.hurry();
    this.#wake.resolve();
  }

  async #restoreAfterDataLoss(): Promise<void> {
    const { store, robot, generation, host } = this.#options;
    await this.#fetchShare();
    const shares = new Map(this.#share === undefined ? [] : [[robot, this.#share] as const]);
    await store.restore({ ...this.#context.run, state: "running" }, shares, async () => {
      const entry = { host, pid: process.pid, generation, state: "running" } as const;
      if (await store.addRobot(robot, entry)) await store.nextGeneration(robot, generation - 1);
      await store.restoreFaults(this.#inForce.version, this.#inForce.plan);
      await this.#victory.reassert();
    });
  }

  /** If it started without its share because Redis had lost it, it may be there again. */
  async #fetchShare(): Promise<void> {
    if (this.#share !== undefined) return;
    const { store, robot, generation } = this.#options;
    const share = await store.share(robot);
    const words =
      share && secretCodec(this.#context.run.config.secret.wordCount).decodeUpdate(share);
    if (words === undefined) return;
    this.#robot.replica.merge(words, { from: robot, generation, seq: 0 }, monotonicNowMs());
    this.#share = share;
  }

  #noteFault(fault: Fault): void {
    const rule = this.#inForce.plan.rules[fault.rule];
    this.#context.reports.note(fault.kind, {
      count: fault.count,
      peer: fault.to,
      messageId: fault.label?.id,
      ...(rule !== undefined && { reason: describeRule(rule) }),
    });
  }

  async #panic(
    violation: InvariantViolation,
    evidence: Uint8Array,
    source: MessageSource,
  ): Promise<void> {
    this.#evidence.violated(violation);
    // First of all, the message must never be read again.
    for (let tries = 1; tries <= FORGET_TRIES_MAX; tries++) {
      try {
        await this.#transport.forget(source);
        break;
      } catch {
        await sleep(FORGET_RETRY_MS);
      }
    }
    await this.#evidence.keep(evidence, violation.message, source);
    this.#end.resolve({ kind: "panic", reason: violation.message });
  }

  /** The result is not the secret: only a new instance, from its own share, can get it right. */
  #forged(reason: string): void {
    this.#evidence.forged(reason);
    this.#end.resolve({ kind: "panic", reason });
  }
}
