/**
 * Runs a robot from process start to exit. The robot reads its share of the secret, gossips until
 * the run ends, and publishes the result once it has the whole secret. Both hosted and standalone
 * robots use this module.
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
import { slotNames, robotsInOrder } from "../redis/robot_names.ts";
import { type ActivePlan, activatePlan } from "./active_fault_plan.ts";
import { Quarantine } from "./quarantine.ts";
import type { RunStore } from "../redis/run_store.ts";
import { type InstanceContext, EventReporter } from "./event_reporter.ts";
import { hasEnded } from "../redis/run_config.ts";
import { SlowInputs, withInputDelay } from "./input_delay.ts";
import { ResultPublisher } from "./publish_result.ts";

/** Polling interval for the run state, peer list and fault plan. */
const POLL_MS = 250;

const REPORT_MS = 200;

/** Maximum number of attempts to delete a poison message from the inbox (about 10 s in total). */
const DISCARD_ATTEMPTS_MAX = 50;
const DISCARD_RETRY_MS = 200;

export type InstanceEnd =
  /** The run ended or the robot was asked to stop. */
  | { readonly kind: "stopped" }
  /** Another process has taken over this robot. */
  | { readonly kind: "superseded"; readonly by: string }
  /** An invariant was violated, and the evidence has been reported. */
  | { readonly kind: "panic"; readonly reason: string }
  /** The transport failed permanently, or Redis stayed unreachable past the run's timeout. */
  | { readonly kind: "failed"; readonly error: unknown };

export interface RobotInstanceOptions {
  /** The run's store, with a command connection dedicated to this robot. */
  readonly store: RunStore;
  readonly robot: RobotId;
  readonly generation: number;
  /**
   * Whether the robot was assigned a share of the secret. If so, loading fails when the share is
   * missing from Redis.
   *
   * @default false
   */
  readonly hasShare?: boolean;
  readonly host: string;
  /** Results directory. The winner writes `<dir>/<run>/secret.txt`. */
  readonly dir: string;
  /** Absolute path of an extra output file to write if this robot wins. */
  readonly out?: string | undefined;
  readonly blocking: Redis;
  readonly logger: Logger;
}

export class RobotInstance {
  readonly #options: RobotInstanceOptions;
  readonly #robot: Robot<SecretSummary, SecretUpdate>;
  #share: Uint8Array | undefined;
  readonly #context: InstanceContext;
  readonly #quarantine: Quarantine;
  readonly #transport: FaultyTransport;
  readonly #driver: Driver<SecretSummary, SecretUpdate>;
  readonly #publisher: ResultPublisher;
  readonly #end = Promise.withResolvers<InstanceEnd>();
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #inputs: SlowInputs;
  #activePlan: ActivePlan;
  #polling = false;
  #started = false;
  #tickPending = false;
  /** Resolving this promise ends a startup delay injected by the fault plan. */
  readonly #wake = Promise.withResolvers<void>();
  #lastContactMs = monotonicNowMs();

  /** Resolves when the instance has ended. The caller must still call `close()`. */
  readonly ended: Promise<InstanceEnd> = this.#end.promise;

  private constructor(
    options: RobotInstanceOptions,
    context: InstanceContext,
    share: Uint8Array | undefined,
    activePlan: ActivePlan,
  ) {
    const { store, robot: id, generation, run, reporter, slots } = context;
    const { config } = run;
    this.#options = options;
    this.#share = share;
    this.#context = context;
    this.#activePlan = activePlan;
    this.#quarantine = new Quarantine(context);
    this.#inputs = new SlowInputs({
      slowMs: () => this.#activePlan.faults?.slowMs() ?? 0,
      waitingMax: config.inboxMax,
      onOverflow: () => reporter.record("lost", { reason: "input queue is full" }),
    });
    const now = (): number => this.#activePlan.faults?.now() ?? monotonicNowMs();
    const codec = secretCodec(config.secret.wordCount);
    const replica = new SecretReplica(id, config.secret.wordCount);
    const { exchange, fanout, quietMs } = config;
    this.#robot = new Robot({ id, generation, replica, exchange, fanout, quietMs, nowMs: now() });
    if (share !== undefined) {
      const words = codec.decodeUpdate(share);
      if (words === undefined)
        throw new Error(
          `cannot decode robot ${id}'s share of the secret: the data in Redis is invalid`,
        );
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
      plan: activePlan.plan,
      seed: `${config.seed}:${generation}`,
      sharedSeed: config.seed,
      robots: slots,
      startedAtMs: run.startedAtMs,
      onFault: (fault) => this.#recordFault(fault),
    });
    this.#publisher = new ResultPublisher({
      ...context,
      dir: options.dir,
      out: options.out,
      read: () => replica.read(),
      onDigestMismatch: (reason) => this.#onDigestMismatch(reason),
      onFailure: (reason) => this.#end.resolve({ kind: "failed", error: new Error(reason) }),
      faults: () => this.#activePlan.faults,
    });
    this.#driver = new Driver({
      robot: this.#robot,
      codec,
      transport: withInputDelay(this.#transport, this.#inputs),
      now,
      random: seededRandom(`${config.seed}:${id}:${generation}`),
      events: reporter,
      quarantine: (evidence, reason, source) => void this.#quarantine.add(evidence, reason, source),
      done: () => this.#publisher.start(),
      panic: (violation, evidence, source) => void this.#panic(violation, evidence, source),
      failed: (error) => this.#end.resolve({ kind: "failed", error }),
    });
  }

  /**
   * Loads the run configuration, the robot's share and the fault plan from Redis.
   *
   * @throws Error if the run does not exist or its data cannot be read.
   */
  static async load(options: RobotInstanceOptions): Promise<RobotInstance> {
    const { store, robot, generation, host, logger } = options;
    const [run, share, faults] = await Promise.all([
      store.describeOpen(),
      store.share(robot),
      store.faults(),
    ]);
    if (run === undefined) throw new Error(`run ${store.run} not found`);
    if (share === undefined && options.hasShare) {
      throw new Error(`cannot find robot ${robot}'s share of the secret in Redis`);
    }
    const slots = slotNames(run.config.robots);
    const reporter = new EventReporter(store, robot, generation, host);
    const context = { store, robot, generation, run, slots, reporter, logger };
    const activePlan = await activatePlan(faults.version, faults.plan, context);
    return new RobotInstance(options, context, share, activePlan);
  }

  get gossipMs(): number {
    return this.#context.run.config.gossipMs;
  }

  get usesTimer(): boolean {
    return this.#context.run.config.ticks === "timer";
  }

  /** Starts gossiping. Waits first if the fault plan specifies a start delay. */
  async start(): Promise<void> {
    await this.#waitForStartDelay();
    this.#started = true;
    const { reporter } = this.#context;
    const { known, total } = this.#progress();
    reporter.record("started", { alone: true, fields: { known, total } });
    await this.#driver.start();
    await this.#poll();
    this.#timers.push(setInterval(() => void this.#poll(), POLL_MS));
    this.#timers.push(setInterval(() => void reporter.send().catch(() => {}), REPORT_MS));
    if (this.usesTimer) this.#timers.push(setInterval(() => this.tick(), this.gossipMs));
    this.#options.logger.debug({ event: "robot-started", known, total });
  }

  /** Runs one gossip round. Called once per gossip interval. */
  tick(): void {
    if (!this.#started) return;
    const { faults } = this.#activePlan;
    if (faults === undefined) this.#enqueueTick();
    else faults.tick(() => this.#enqueueTick());
  }

  stop(): void {
    this.#end.resolve({ kind: "stopped" });
  }

  /** Releases all resources and flushes the remaining events if Redis is reachable. */
  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#activePlan.faults?.close();
    this.#inputs.close();
    await this.#publisher.close();
    await this.#driver.stop();
    this.#context.reporter.record("stopped", { alone: true, fields: this.#progress() });
    await this.#context.reporter.send().catch(() => {});
  }

  /** Queues a tick unless the previous one is still waiting to be processed. */
  #enqueueTick(): void {
    if (this.#tickPending) return;
    this.#tickPending = true;
    this.#inputs.enqueue(() => {
      this.#tickPending = false;
      this.#driver.tick();
    });
  }

  /**
   * Waits out any injected startup delay on the robot's first start. Returns early if the fault
   * plan changes or the run ends.
   */
  async #waitForStartDelay(): Promise<void> {
    const lateMs = (this.#options.generation === 1 && this.#activePlan.faults?.lateStartMs()) || 0;
    if (lateMs === 0) return;
    // Report the fault now, because the robot may be killed while it waits.
    void this.#context.reporter.send().catch(() => {});
    const timer = setTimeout(() => this.#wake.resolve(), lateMs);
    const poll = setInterval(() => void this.#poll(), POLL_MS);
    await Promise.race([this.#wake.promise, this.ended]);
    clearTimeout(timer);
    clearInterval(poll);
  }

  #progress(): { known: number; total: number } {
    const { known, total = 0 } = this.#robot.replica.progress();
    return { known, total };
  }

  async #poll(): Promise<void> {
    if (this.#polling) return;
    this.#polling = true;
    try {
      const { store, robot, generation } = this.#options;
      const [poll, lastGeneration] = await Promise.all([store.poll(), store.lastGeneration(robot)]);
      const { state, epoch, faultsVersion, robots } = poll;
      this.#lastContactMs = monotonicNowMs();
      this.#robot.setPeers(new Roster(robots));
      this.#transport.setRobots(robotsInOrder(this.#context.slots, robots));
      if (hasEnded(state)) this.stop();
      // A newer instance of this robot has started. Exit without waiting for the host, which may be
      // paused and unable to stop this process.
      else if (lastGeneration > generation)
        this.#end.resolve({ kind: "superseded", by: "another process" });
      else if (store.hasLostData(epoch)) await this.#restoreAfterDataLoss();
      if (faultsVersion !== undefined && faultsVersion !== this.#activePlan.version) {
        await this.#reloadPlan();
      }
    } catch (error) {
      const silentMs = monotonicNowMs() - this.#lastContactMs;
      if (silentMs > this.#context.run.config.timeoutMs)
        this.#end.resolve({ kind: "failed", error });
    } finally {
      this.#polling = false;
    }
  }

  /** Loads the new fault plan. If it is invalid (edited by hand), the current plan stays active. */
  async #reloadPlan(): Promise<void> {
    const { version, plan } = await this.#options.store.faults();
    if (plan === undefined) {
      this.#options.logger.warn({ event: "plan-refused", version });
      this.#activePlan = { ...this.#activePlan, version };
      return;
    }
    const next = await activatePlan(version, plan, this.#context);
    this.#activePlan.faults?.close();
    this.#activePlan = next;
    this.#transport.setPlan(plan);
    this.#inputs.flush();
    this.#wake.resolve();
  }

  async #restoreAfterDataLoss(): Promise<void> {
    const { store, robot, generation, host } = this.#options;
    await this.#fetchShare();
    const shares = new Map(this.#share === undefined ? [] : [[robot, this.#share] as const]);
    await store.restore({ ...this.#context.run, state: "running" }, shares, async () => {
      const entry = { host, pid: process.pid, generation, state: "running" } as const;
      if (await store.addRobot(robot, entry)) await store.nextGeneration(robot, generation - 1);
      await store.restoreFaults(this.#activePlan.version, this.#activePlan.plan);
      await this.#publisher.reassert();
    });
  }

  /**
   * Fetches the robot's share of the secret if it was missing at startup. Another process may have
   * restored it to Redis since then.
   */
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

  #recordFault(fault: Fault): void {
    const rule = this.#activePlan.plan.rules[fault.rule];
    this.#context.reporter.record(fault.kind, {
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
    this.#quarantine.reportViolation(violation);
    // Delete the message first, so that it cannot crash the robot again after the restart.
    for (let tries = 1; tries <= DISCARD_ATTEMPTS_MAX; tries++) {
      try {
        await this.#transport.discard(source);
        break;
      } catch {
        await sleep(DISCARD_RETRY_MS);
      }
    }
    await this.#quarantine.add(evidence, violation.message, source);
    this.#end.resolve({ kind: "panic", reason: violation.message });
  }

  /**
   * Stops this robot because the assembled secret has the wrong digest. The only way to discard the
   * forged words is to restart from the robot's original share.
   */
  #onDigestMismatch(reason: string): void {
    this.#quarantine.reportDigestMismatch(reason);
    this.#end.resolve({ kind: "panic", reason });
  }
}
