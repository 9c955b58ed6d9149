/**
 * A robot, or group of robots, that runs without a host. It renews its own lease, schedules its own
 * ticks and executes commands until the run ends or it loses the lease.
 *
 * @module
 */
import type { RedisClient } from "../../robots/redis/client.ts";
import type { RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { pauseSelf } from "./pause.ts";
import type { ControlCommand } from "./control.ts";
import { CompletionBarrier } from "../../robots/redis/completion_barrier.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import type { Leases } from "./leases.ts";
import type { RunDescription, RunStore } from "../../robots/redis/run_store.ts";
import { type GroupEnd, RobotGroup } from "../../robots/process/robot_group.ts";
import type { RosterEntry } from "../../robots/redis/run_config.ts";
import { Ticks } from "../bullmq/ticks.ts";
import type { Slot } from "./claim_slot.ts";
import { LeaseKeeper } from "./lease_keeper.ts";

export interface StandaloneRobotOptions {
  readonly redisUrl: string;
  readonly store: RunStore;
  readonly leases: Leases;
  readonly description: RunDescription;
  /** Redis client for blocking reads. It is closed together with the robot's inbox. */
  readonly blocking: RedisClient;
  /** Name and last generation of the robot to run. The caller must already hold its lease. */
  readonly slot: Slot;
  readonly holder: string;
  readonly hostName: string;
  readonly dir: string;
  readonly logger: Logger;
}

export class StandaloneRobot {
  readonly #options: StandaloneRobotOptions;
  readonly #keeper: LeaseKeeper;
  readonly #superseded = Promise.withResolvers<GroupEnd>();
  #generation = 0;
  #group: RobotGroup | undefined;
  #ticks: Ticks | undefined;
  #stopping = false;

  constructor(options: StandaloneRobotOptions) {
    this.#options = options;
    this.#keeper = new LeaseKeeper({
      ...options,
      timeoutMs: options.description.config.timeoutMs,
      robots: () => [this.#robot],
      execute: (command) => this.#execute(command),
      onLeaseLost: () => this.#onLeaseLost(),
      onOverdue: () => this.#endRun(),
    });
  }

  get #robot(): RobotId {
    return this.#options.slot.robot;
  }

  /**
   * Runs the robot until it stops. If the result is `superseded`, another process has taken over
   * the robot, so cleanup is skipped and the caller must exit immediately.
   *
   * @throws Error if the robot cannot start.
   */
  async run(): Promise<GroupEnd> {
    const { store, description, slot, logger } = this.#options;
    this.#keeper.start();
    let end: GroupEnd | undefined;
    try {
      await new CompletionBarrier(store, description.config).withdraw(this.#robot);
      await this.#keeper.refresh();
      this.#generation = await store.nextGeneration(this.#robot, slot.lastGeneration);
      await store.setRoster(this.#robot, this.#entry("running"));
      if (this.#generation > 1) await this.#report("restarted");
      const group = await this.#startGroup();
      logger.info({ event: "robot-joined", robot: this.#robot, generation: this.#generation });
      end = await Promise.race([group.ended, this.#superseded.promise]);
      return end;
    } finally {
      this.#keeper.close();
      if (end?.kind !== "superseded") await this.#leave();
    }
  }

  /** Asks the robot to stop. */
  stop(): void {
    this.#stopping = true;
    this.#group?.stop();
  }

  async #startGroup(): Promise<RobotGroup> {
    const { redisUrl, store, hostName: host, dir, blocking, logger } = this.#options;
    const group = await RobotGroup.load({
      store,
      group: this.#robot,
      generation: this.#generation,
      host,
      dir,
      blocking,
      logger: logger.child({ robot: this.#robot, generation: this.#generation }),
    });
    this.#group = group;
    await group.start();
    const { ticks, gossipMs } = this.#options.description.config;
    if (ticks === "bullmq") {
      this.#ticks = new Ticks({
        prefix: store.keys.bull,
        // Name the queue after the robot. If this process is killed, its replacement then reuses
        // the queue instead of leaving it orphaned in Redis.
        queue: store.keys.ticks(this.#robot),
        everyMs: gossipMs,
        redisUrl,
        onTick: () => group.tick(),
        onWarning: (warning) => logger.warn({ event: "ticks-warning", warning }),
        logger,
      });
      // Do not wait for the tick scheduler to start. On a busy machine, that can take longer than
      // the whole run.
      this.#ticks.start().catch(() => {});
    }
    if (this.#stopping) group.stop();
    return group;
  }

  /** Closes the robot and, if Redis is reachable, releases its lease. */
  async #leave(): Promise<void> {
    const { store, leases, holder, logger } = this.#options;
    await Promise.all([this.#ticks?.close(), this.#group?.close()]);
    try {
      if (this.#generation > 0) await store.setRoster(this.#robot, this.#entry("stopped"));
      await leases.release(this.#robot, holder);
    } catch (error) {
      logger.debug({ event: "slot-not-released", error: String(error) });
    }
  }

  async #onLeaseLost(): Promise<void> {
    const holders = await this.#options.leases.holders([this.#robot]).catch(() => undefined);
    this.#superseded.resolve({
      kind: "superseded",
      by: holders?.get(this.#robot) ?? "another process",
    });
  }

  async #execute(control: ControlCommand): Promise<void> {
    const { command, robot, forMs = 0, reason } = control;
    if (robot !== this.#robot) return this.#group?.execute(control);
    // Ignore `resume`, because a paused process cannot read commands. A timer ends the pause
    // instead.
    if (command === "resume") return;
    if (reason !== undefined) await this.#report("faulted", reason).catch(() => {});
    if (command === "kill") process.kill(process.pid, "SIGKILL");
    else pauseSelf(forMs);
  }

  /**
   * Marks the run as failed once it has overrun its timeout, since its coordinator has probably
   * died.
   */
  #endRun(): void {
    if (this.#stopping) return;
    const { description, store, logger } = this.#options;
    logger.warn({ event: "run-overdue", robot: this.#robot });
    const reason = `the coordinator did not end the run within ${description.config.timeoutMs} ms`;
    void store.end("failed", { reason }).catch(() => {});
    this.stop();
  }

  #entry(state: RosterEntry["state"]): RosterEntry {
    return { host: this.#options.hostName, pid: process.pid, generation: this.#generation, state };
  }

  async #report(kind: "restarted" | "faulted", reason = ""): Promise<void> {
    const { store, hostName } = this.#options;
    const source = { robot: this.#robot, generation: this.#generation, host: hostName };
    const event = { kind, ...source, count: 1, atMs: monotonicNowMs(), reason };
    await appendEvents(store.redis, store.keys, [event]);
  }
}
