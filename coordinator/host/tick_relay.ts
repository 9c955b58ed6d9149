/**
 * Relays each tick to many robots at evenly staggered times. Staggering keeps the robots from all
 * gossiping at once and smooths out jitter in the tick's arrival time.
 *
 * The tick queue already runs while the robots load, so its jobs have an arbitrary phase. The relay
 * shifts them, so that the first round begins at time zero on every host.
 *
 * Hosts relay ticks because a scheduler for each robot is expensive, and every robot would have to
 * load BullMQ.
 *
 * @module
 */
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { tickPhaseMs } from "../../robots/redis/robot_groups.ts";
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
  readonly onDisturbed: (cause: "ticks-paused" | "ticks-deleted") => void;
  readonly onError: (error: unknown) => void;
}

/** Passes the ticks of a host's BullMQ queue to its robots, unless they use their own timers. */
export class HostTicks {
  readonly #options: HostTicksOptions;
  readonly #relay: TickRelay<RobotChild>;
  #ticks: Ticks | undefined;
  #hostNumber = 0;
  #isClosed = false;

  constructor(options: HostTicksOptions) {
    const { config, robots } = options;
    this.#options = options;
    this.#relay = new TickRelay({
      periodMs: config.gossipMs,
      robots,
      phaseMs: ({ robot }) => tickPhaseMs(config, robot),
      tick: (child) => child.tick(),
    });
  }

  /** See {@linkcode TickRelay.startAt}. */
  startAt(startedAtMs: number): void {
    this.#relay.startAt(startedAtMs);
  }

  /** Starts the ticks, or moves them to another queue if the host's number has changed. */
  async follow(hostNumber: number): Promise<void> {
    const { store, config, onError } = this.#options;
    if (config.ticks !== "bullmq" || hostNumber === this.#hostNumber) return;
    const { prefix, name: queue } = store.keys.tickQueue(hostNumber, config);
    await store.registerQueue(prefix, queue);
    if (this.#isClosed || hostNumber === this.#hostNumber) return;
    this.#hostNumber = hostNumber;
    this.#ticks?.close({ ownsQueue: false }).catch(onError);
    const everyMs = config.gossipMs;
    // BullMQ uses the wall clock.
    const onTick = (dueAtMs: number): void => this.#relay.spread(Date.now() - dueAtMs);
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

interface TickRelayOptions<Robot> {
  readonly periodMs: number;
  readonly robots: () => readonly Robot[];
  /** Returns how long after the start of each round a robot ticks. */
  readonly phaseMs: (robot: Robot) => number;
  readonly tick: (robot: Robot) => void;
}

export class TickRelay<Robot> {
  readonly #options: TickRelayOptions<Robot>;
  readonly #timers = new Set<NodeJS.Timeout>();
  #startedAtMs: number | undefined;
  /** Start of the period that the latest tick covers. */
  #periodAtMs: number | undefined;
  /** Time from there to the start of a round. It is fixed, so that jitter cannot skip a round. */
  #shiftMs: number | undefined;
  #closed = false;

  constructor(options: TickRelayOptions<Robot>) {
    this.#options = options;
  }

  /** Sets time zero, on the `monotonicNowMs` clock. No robot is ticked before then. */
  startAt(startedAtMs: number): void {
    this.#startedAtMs = startedAtMs;
    // The first round may begin within the period of a tick that has already arrived.
    this.#schedule();
  }

  /**
   * Schedules one gossip tick per robot within the next period.
   *
   * @param lateMs How long ago the host's tick was due.
   */
  spread(lateMs: number): void {
    const slackMs = Math.min(SLACK_MS, this.#options.periodMs / 2);
    this.#periodAtMs = monotonicNowMs() - Math.max(0, lateMs) + slackMs;
    this.#schedule();
  }

  #schedule(): void {
    const { periodMs, robots, phaseMs, tick } = this.#options;
    const startedAtMs = this.#startedAtMs;
    const periodAtMs = this.#periodAtMs;
    if (this.#closed || startedAtMs === undefined || periodAtMs === undefined) return;
    this.#shiftMs ??= ((startedAtMs - periodAtMs) % periodMs) + periodMs;
    for (const robot of robots()) {
      const atMs = periodAtMs + ((this.#shiftMs + phaseMs(robot)) % periodMs);
      const round = Math.round((atMs - phaseMs(robot) - startedAtMs) / periodMs);
      if (round < 0) continue;
      const timer = setTimeout(
        () => {
          this.#timers.delete(timer);
          tick(robot);
        },
        Math.max(0, atMs - monotonicNowMs()),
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
