/**
 * Runs some of a run's robots on this machine: takes start requests, spawns robots, renews their
 * leases, relays ticks to them and restarts those that die. It also requests the start of robots
 * without a lease, so that the death of another host costs only a few seconds.
 *
 * @module
 */
import type { Redis } from "ioredis";
import type { RobotId } from "../../../robots/engine/ids.ts";
import { seededRandom } from "../../../robots/engine/random.ts";
import { after, monotonicNowMs } from "../../../robots/platform/clock.ts";
import type { Logger, LogLevel } from "../../../robots/platform/logger.ts";
import { retryFor, sleep } from "../../../robots/platform/deadline.ts";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { fairShares } from "../policy/fair_share.ts";
import { type HostedRobot, HostedRobots, STOP_MS_MAX } from "../policy/hosted_robots.ts";
import type { ControlCommand } from "./control.ts";
import { appendEvents } from "../../../robots/redis/event_stream.ts";
import { HostRegistry } from "./host_registry.ts";
import type { RunName } from "../../../robots/redis/keys.ts";
import { Leases } from "./leases.ts";
import { type RunDescription, RunStore } from "../../../robots/redis/run_store.ts";
import { ownHolder } from "./lease_holder.ts";
import { LeaseKeeper } from "./lease_keeper.ts";
import { type ChildExit, RobotChild } from "./robot_child.ts";
import { EXIT_OUSTED, EXIT_STOPPED } from "../../../robots/process/host_protocol.ts";
import { hasEnded, type RosterEntry } from "../../../robots/redis/run_config.ts";
import { type EnsureOutcome, EnsureQueue, EnsureWorker } from "../bullmq/start_queue.ts";
import { TickRelay } from "./tick_relay.ts";
import { Ticks } from "../bullmq/ticks.ts";

/** How long a host that joins waits for a Redis that has answered before. */
const PATIENCE_MS = 15_000;

export interface HostOptions {
  readonly redisUrl: string;
  readonly run: RunName;
  /** This machine, for people. */
  readonly name: string;
  /** Robots that it may run at once. */
  readonly capacity: number;
  /** Folder for results. */
  readonly dir: string;
  /** Absolute path that a winner of this host writes besides. */
  readonly out?: string | undefined;
  readonly logger: Logger;
  readonly logLevel: LogLevel;
  /** Where the robots' logs go. @default "inherit" */
  readonly stderr?: number | "inherit";
}

export class Host {
  readonly #options: HostOptions;
  readonly #id: string;
  readonly #redis: Redis;
  readonly #store: RunStore;
  readonly #leases: Leases;
  readonly #registry: HostRegistry;
  readonly #robots: HostedRobots<RobotChild>;
  readonly #relay = new TickRelay<RobotChild>((child) => child.tick());
  readonly #ended = Promise.withResolvers<void>();
  #run!: RunDescription;
  #queue: EnsureQueue | undefined;
  #worker: EnsureWorker | undefined;
  #ticks: Ticks | undefined;
  #keeper: LeaseKeeper | undefined;
  #closed: Promise<void> | undefined;

  /** Settles when the run has ended, as far as this host can know. */
  readonly ended: Promise<void> = this.#ended.promise;

  constructor(options: HostOptions) {
    this.#options = options;
    this.#id = ownHolder(options.name);
    this.#redis = connect(options.redisUrl, { role: "commands", name: "hearsay-host" });
    this.#store = new RunStore(this.#redis, options.run);
    this.#leases = new Leases(this.#redis, this.#store.keys);
    const me = { id: this.#id, capacity: options.capacity };
    this.#registry = new HostRegistry(this.#redis, this.#store.keys, me);
    this.#robots = new HostedRobots({
      nowMs: monotonicNowMs,
      random: seededRandom(this.#id),
      after,
      giveAway: (robot) => void this.#giveAway(robot),
    });
  }

  /** Robots that run here now. */
  get robots(): RobotId[] {
    return this.#robots.children.map(({ robot }) => robot);
  }

  /**
   * Joins the run.
   *
   * @throws Error when Redis does not answer or there is no such run.
   */
  async start(): Promise<void> {
    const { redisUrl, run, logger } = this.#options;
    await whenReady(this.#redis, PATIENCE_MS);
    const description = await retryFor(PATIENCE_MS, () => this.#store.describeOpen());
    if (description === undefined) throw new Error(`there is no run ${run}`);
    this.#run = { ...description, state: "running" };
    const bull = { prefix: this.#store.keys.bull, redisUrl, logger };
    this.#queue = new EnsureQueue(bull);
    if (description.config.ticks === "bullmq") {
      const everyMs = description.config.gossipMs;
      const onTick = (dueAtMs: number): void =>
        this.#relay.spread(this.#robots.children, dueAtMs, everyMs);
      const queue = this.#store.keys.ticks(this.#id);
      const onLate = (): void => onTick(Date.now());
      this.#ticks = new Ticks({ ...bull, queue, everyMs, onTick, onLate });
      // Not waited for: while Redis is away BullMQ would wait for ever, and the watch repairs it.
      this.#ticks.start().catch(() => {});
    }
    const keeper = new LeaseKeeper({
      store: this.#store,
      leases: this.#leases,
      holder: this.#id,
      timeoutMs: description.config.timeoutMs,
      logger,
      robots: () => this.#robots.held,
      execute: (command) => this.#obey(command),
      lost: (robot) => {
        logger.warn({ event: "lease-lost", robot });
        this.#robots.lost(robot);
      },
      overdue: () => this.#ended.resolve(),
      pulse: () => this.#pulse(keeper),
    });
    this.#keeper = keeper;
    await retryFor(PATIENCE_MS, () => keeper.keep());
    await retryFor(PATIENCE_MS, async () => this.#balance((await this.#store.pulse()).robots));
    this.#worker = new EnsureWorker(bull, (robot) => this.#ensure(robot));
    keeper.start();
  }

  /** Executes a command; `false` if the robot does not run here. */
  execute({ command, robot, forMs = 0, forget = false, reason }: ControlCommand): boolean {
    const it = this.#robots.of(robot);
    if (forget) it.share = undefined;
    const child = it.child;
    if (child === undefined) return command === "resume" && this.#robots.restart(it);
    if (command === "pause") child.pause(forMs);
    else if (command === "resume") child.resume();
    else {
      it.downMs = forMs;
      child.kill();
    }
    if (reason !== undefined) {
      this.#report(robot, child.generation, "faulted", reason).catch(() => {});
    }
    return true;
  }

  /** Stops the robots, releases their leases and frees everything. Idempotent. */
  close(): Promise<void> {
    return (this.#closed ??= this.#shutDown());
  }

  async #shutDown(): Promise<void> {
    this.#keeper?.close();
    this.#relay.close();
    this.#robots.end();
    const { held, children } = this.#robots;
    for (const child of children) child.stop();
    const all = Promise.all(children.map((child) => child.exited));
    await Promise.race([all, sleep(STOP_MS_MAX)]);
    for (const child of children) child.kill();
    await all;
    await Promise.all([this.#worker?.close(), this.#queue?.close(), this.#ticks?.close()]);
    await this.#giveBack(held).catch(() => {});
    await close(this.#redis);
    this.#ended.resolve();
  }

  /** So that other hosts need not wait until the leases expire. */
  async #giveBack(robots: readonly RobotId[]): Promise<void> {
    await this.#registry.withdraw();
    for (const robot of robots) await this.#leases.release(robot, this.#id);
  }

  /** An ensure-running job. */
  async #ensure(robot: RobotId): Promise<EnsureOutcome> {
    const answer = this.#robots.request(robot);
    if (answer !== "start") return answer;
    const it = this.#robots.of(robot);
    try {
      if (!(await this.#leases.acquire(robot, this.#id))) return "running";
      await this.#spawn(it);
      return "started";
    } finally {
      this.#robots.notStarted(it);
    }
  }

  async #spawn(it: HostedRobot<RobotChild>): Promise<void> {
    const { redisUrl, run, name, dir, out, logLevel, logger, stderr = "inherit" } = this.#options;
    const { robot } = it;
    const lastGeneration = (await this.#store.rosterEntry(robot))?.generation ?? 0;
    const [generation, share] = await Promise.all([
      this.#store.nextGeneration(robot, Math.max(it.generation, lastGeneration)),
      this.#store.share(robot),
    ]);
    it.generation = generation;
    it.share = share ?? it.share;
    if (this.#robots.isOver) return;
    const hasShare = it.share !== undefined;
    const settings = { redisUrl, run, robot, generation, hasShare, host: name, dir, out, logLevel };
    const child = new RobotChild(settings, stderr);
    this.#robots.started(it, child);
    void child.exited.then((exit) => this.#exited(it, child, exit));
    logger.debug({ event: "robot-spawned", robot, generation, pid: child.pid });
    await this.#enter(child, "running");
    if (generation > 1) await this.#report(robot, generation, "restarted");
  }

  async #exited(it: HostedRobot<RobotChild>, child: RobotChild, exit: ChildExit): Promise<void> {
    // Unless asked to, robots end so only when they have seen the end of the run.
    if (exit.code === EXIT_STOPPED && it.state === "running") this.#robots.end();
    if (exit.code === EXIT_OUSTED) this.#robots.lost(it.robot);
    const next = this.#robots.exited(it, exit.livedMs);
    if (next === undefined) return;
    const { code, signal, livedMs } = exit;
    const facts = {
      robot: it.robot,
      generation: child.generation,
      code,
      signal,
      livedMs: Math.round(livedMs),
    };
    const state = next === "failed" ? next : "restarting";
    if (next === "failed") this.#options.logger.error({ event: "robot-given-up", ...facts });
    else this.#options.logger.info({ event: "robot-ended", ...facts, delayMs: next });
    void this.#report(it.robot, child.generation, "died", signal ?? `exit code ${code}`).catch(
      () => {},
    );
    // If Redis is away, the robot is later found without a lease.
    await this.#enter(child, state).catch(() => {});
    if (next === "failed") await this.#leases.release(it.robot, this.#id).catch(() => {});
  }

  async #pulse(keeper: LeaseKeeper): Promise<void> {
    const { state, epoch, robots } = await this.#store.pulse();
    if (hasEnded(state)) {
      this.#robots.end();
      this.#ended.resolve();
      return;
    }
    if (this.#closed) return;
    if (this.#store.hasLostData(epoch)) await this.#restoreAfterDataLoss();
    await keeper.keep();
    await this.#balance(robots);
    await this.#adopt(robots);
  }

  async #restoreAfterDataLoss(): Promise<void> {
    // Robots that exit as if asked to have seen the end of the run.
    const state = this.#robots.isOver ? "won" : "running";
    await this.#store.restore({ ...this.#run, state }, this.#robots.shares, async () => {
      for (const child of this.#robots.children) await this.#enter(child, "running");
    });
  }

  #obey(command: ControlCommand): void {
    if (!this.execute(command)) return;
    this.#options.logger.info({ event: `${command.command}-obeyed`, robot: command.robot });
  }

  /** Computes this host's fair share, and moves surplus robots to other hosts. */
  async #balance(robots: readonly RobotId[]): Promise<void> {
    const hosts = await this.#registry.announce(monotonicNowMs());
    // After a data loss Redis lists too few.
    const places = Math.max(robots.length, this.#run.config.robots);
    const share = fairShares(hosts, places).get(this.#id) ?? 0;
    const robot = this.#robots.balance(share);
    if (robot) this.#options.logger.info({ event: "robot-leaving", robot, share });
  }

  /** Releases a robot and requests its start by any host with room. */
  async #giveAway(robot: RobotId): Promise<void> {
    try {
      await this.#leases.release(robot, this.#id);
      await this.#queue!.ensure([robot]);
    } catch (error) {
      // If Redis is away, the robot is later found without a lease.
      this.#options.logger.debug({ event: "robot-not-asked-for", robot, error: String(error) });
    }
  }

  /** Requests the start of robots that have had no lease for a while, if there is room here. */
  async #adopt(robots: readonly RobotId[]): Promise<void> {
    if (this.#robots.room <= 0) return;
    const abandoned = this.#robots.abandoned(await this.#leases.holders(robots));
    if (abandoned.length === 0) return;
    const roster = await this.#store.roster();
    const wanted = abandoned.filter((robot) => roster.get(robot)?.state !== "failed");
    if (wanted.length > 0) await this.#queue!.ensure(wanted);
  }

  async #enter(child: RobotChild, state: RosterEntry["state"]): Promise<void> {
    const { pid, generation, robot } = child;
    await this.#store.setRoster(robot, { host: this.#options.name, pid, generation, state });
  }

  async #report(
    robot: RobotId,
    generation: number,
    kind: "died" | "restarted" | "faulted",
    reason = "",
  ): Promise<void> {
    const host = this.#options.name;
    const event = { kind, robot, generation, host, count: 1, atMs: monotonicNowMs(), reason };
    await appendEvents(this.#redis, this.#store.keys, [event]);
  }
}
