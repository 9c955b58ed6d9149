/**
 * Relays each tick to many robots at evenly staggered times. Staggering keeps the robots from all
 * gossiping at once and smooths out jitter in the tick's arrival time.
 *
 * @module
 */
import type { Logger } from "../../lib/platform/logger.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { Ticks } from "../bullmq/ticks.ts";
import type { RobotChild } from "./robot_child.ts";

/** How late a tick can arrive without delaying any robot. */
export const SLACK_MS = 15;

export interface HostTicksOptions {
  readonly store: RunStore;
  readonly config: RunConfig;
  readonly redisUrl: string;
  readonly logger: Logger;
  readonly robots: () => readonly RobotChild[];
  readonly onWarning: (warning: string) => void;
  readonly onError: (error: unknown) => void;
}

/** Passes the ticks of a host's BullMQ queue to its robots, unless they use their own timers. */
export class HostTicks {
  readonly #options: HostTicksOptions;
  readonly #relay = new TickRelay<RobotChild>((child) => child.tick());
  #ticks: Ticks | undefined;
  #hostNumber = 0;
  #isClosed = false;

  constructor(options: HostTicksOptions) {
    this.#options = options;
  }

  /** Starts the ticks, or moves them to another queue if the host's number has changed. */
  async follow(hostNumber: number): Promise<void> {
    const { store, config, robots, onError } = this.#options;
    if (config.ticks !== "bullmq" || hostNumber === this.#hostNumber) return;
    const { prefix, name: queue } = store.keys.tickQueue(hostNumber, config);
    await store.registerQueue(prefix, queue);
    if (this.#isClosed || hostNumber === this.#hostNumber) return;
    this.#hostNumber = hostNumber;
    this.#ticks?.close({ ownsQueue: false }).catch(onError);
    const everyMs = config.gossipMs;
    const onTick = (dueAtMs: number): void => this.#relay.spread(robots(), dueAtMs, everyMs);
    this.#ticks = new Ticks({ ...this.#options, prefix, queue, everyMs, onTick });
    // Do not await this call, because BullMQ blocks during a Redis outage. If it fails, the
    // watchdog restarts the ticks.
    this.#ticks.start().catch(onError);
  }

  /** See {@linkcode Ticks.close}. */
  async close(options: { readonly ownsQueue: boolean }): Promise<void> {
    this.#isClosed = true;
    this.#relay.close();
    await this.#ticks?.close(options);
  }
}

export class TickRelay<Robot> {
  readonly #tick: (robot: Robot) => void;
  readonly #timers = new Set<NodeJS.Timeout>();
  #closed = false;

  constructor(tick: (robot: Robot) => void) {
    this.#tick = tick;
  }

  /**
   * Schedules one gossip tick per robot, spread evenly over `periodMs`.
   *
   * @param dueAtMs Time at which the host's tick was due, in milliseconds since the Unix epoch.
   * @param nowMs Time at which that tick actually arrived.
   */
  spread(robots: readonly Robot[], dueAtMs: number, periodMs: number, nowMs = Date.now()): void {
    if (this.#closed) return;
    const slackMs = Math.min(SLACK_MS, periodMs / 2);
    for (const [i, robot] of robots.entries()) {
      const atMs = dueAtMs + slackMs + (i * periodMs) / robots.length;
      const timer = setTimeout(
        () => {
          this.#timers.delete(timer);
          this.#tick(robot);
        },
        Math.max(0, Math.min(atMs - nowMs, 2 * periodMs)),
      );
      this.#timers.add(timer);
    }
  }

  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
  }
}
