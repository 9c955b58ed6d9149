/**
 * A robot without a host: it keeps its own lease, makes its own ticks and executes commands, until
 * the run ends or another process holds its lease.
 *
 * @module
 */
import type { Redis } from "ioredis";
import type { RobotId } from "../../../robots/engine/ids.ts";
import { monotonicNowMs } from "../../../robots/platform/clock.ts";
import type { Logger } from "../../../robots/platform/logger.ts";
import { pauseSelf } from "./pause.ts";
import type { ControlCommand } from "./control.ts";
import { appendEvents } from "../../../robots/redis/event_stream.ts";
import type { Leases } from "./leases.ts";
import type { RunDescription, RunStore } from "../../../robots/redis/run_store.ts";
import { type InstanceEnd, RobotInstance } from "../../../robots/process/robot_instance.ts";
import type { RosterEntry } from "../../../robots/redis/run_config.ts";
import { Ticks } from "../bullmq/ticks.ts";
import type { Slot } from "./claim_slot.ts";
import { LeaseKeeper } from "./lease_keeper.ts";

export interface StandaloneRobotOptions {
  readonly redisUrl: string;
  readonly store: RunStore;
  readonly leases: Leases;
  readonly description: RunDescription;
  /** A client for blocking reads; the robot's inbox closes it. */
  readonly blocking: Redis;
  /** Its lease is ours already. */
  readonly place: Slot;
  readonly holder: string;
  readonly hostName: string;
  readonly dir: string;
  readonly logger: Logger;
}

export class StandaloneRobot {
  readonly #options: StandaloneRobotOptions;
  readonly #keeper: LeaseKeeper;
  readonly #ousted = Promise.withResolvers<InstanceEnd>();
  #generation = 0;
  #instance: RobotInstance | undefined;
  #ticks: Ticks | undefined;
  #stopping = false;

  constructor(options: StandaloneRobotOptions) {
    this.#options = options;
    this.#keeper = new LeaseKeeper({
      ...options,
      timeoutMs: options.description.config.timeoutMs,
      robots: () => [this.#robot],
      execute: (command) => this.#execute(command),
      lost: () => this.#oust(),
      overdue: () => this.#endRun(),
    });
  }

  get #robot(): RobotId {
    return this.#options.place.robot;
  }

  /**
   * Runs until the end. After `ousted` nothing is cleaned up, because the slot belongs to another
   * process: this one must exit at once.
   *
   * @throws Error when it cannot begin.
   */
  async live(): Promise<InstanceEnd> {
    const { store, place, logger } = this.#options;
    this.#keeper.start();
    let end: InstanceEnd | undefined;
    try {
      await this.#keeper.keep();
      this.#generation = await store.nextGeneration(this.#robot, place.lastGeneration);
      await store.setRoster(this.#robot, this.#entry("running"));
      if (this.#generation > 1) await this.#tell("restarted");
      const instance = await this.#begin();
      logger.info({ event: "robot-joined", robot: this.#robot, generation: this.#generation });
      end = await Promise.race([instance.ended, this.#ousted.promise]);
      return end;
    } finally {
      this.#keeper.close();
      if (end?.kind !== "ousted") await this.#leave();
    }
  }

  /** Asks it to end. */
  stop(): void {
    this.#stopping = true;
    this.#instance?.stop();
  }

  async #begin(): Promise<RobotInstance> {
    const { redisUrl, store, hostName: host, dir, blocking, logger } = this.#options;
    const instance = await RobotInstance.load({
      store,
      robot: this.#robot,
      generation: this.#generation,
      host,
      dir,
      blocking,
      logger: logger.child({ robot: this.#robot, generation: this.#generation }),
    });
    this.#instance = instance;
    await instance.start();
    if (!instance.usesTimer) {
      this.#ticks = new Ticks({
        prefix: store.keys.bull,
        // Only one process at a time has the robot, so a killed one leaves nothing of its own behind.
        queue: store.keys.ticks(this.#robot),
        everyMs: instance.gossipMs,
        redisUrl,
        onTick: () => instance.tick(),
        onLate: () => instance.tick(),
        logger,
      });
      // Not waited for: on a busy machine that may take longer than the run.
      this.#ticks.start().catch(() => {});
    }
    if (this.#stopping) instance.stop();
    return instance;
  }

  /** Frees everything and releases the slot, if Redis answers. */
  async #leave(): Promise<void> {
    const { store, leases, holder, logger } = this.#options;
    await Promise.all([this.#ticks?.close(), this.#instance?.close()]);
    try {
      if (this.#generation > 0) await store.setRoster(this.#robot, this.#entry("stopped"));
      await leases.release(this.#robot, holder);
    } catch (error) {
      logger.debug({ event: "place-not-released", error: String(error) });
    }
  }

  async #oust(): Promise<void> {
    const holders = await this.#options.leases.holders([this.#robot]).catch(() => undefined);
    this.#ousted.resolve({ kind: "ousted", by: holders?.get(this.#robot) ?? "another process" });
  }

  async #execute({ command, robot, forMs = 0, reason }: ControlCommand): Promise<void> {
    // A paused process reads no commands: its pause ends by itself.
    if (robot !== this.#robot || command === "resume") return;
    if (reason !== undefined) await this.#tell("faulted", reason).catch(() => {});
    if (command === "kill") process.kill(process.pid, "SIGKILL");
    else pauseSelf(forMs);
  }

  /** The process that began the run may be gone for good. */
  #endRun(): void {
    if (this.#stopping) return;
    const { description, store, logger } = this.#options;
    logger.warn({ event: "run-overdue", robot: this.#robot });
    const reason = `nobody ended it within ${description.config.timeoutMs} ms`;
    void store.end("failed", { reason }).catch(() => {});
    this.stop();
  }

  #entry(state: RosterEntry["state"]): RosterEntry {
    return { host: this.#options.hostName, pid: process.pid, generation: this.#generation, state };
  }

  async #tell(kind: "restarted" | "faulted", reason = ""): Promise<void> {
    const { store, hostName } = this.#options;
    const instance = { robot: this.#robot, generation: this.#generation, host: hostName };
    const event = { kind, ...instance, count: 1, atMs: monotonicNowMs(), reason };
    await appendEvents(store.redis, store.keys, [event]);
  }
}
