/**
 * Renews the leases of local robots and dispatches control commands.
 *
 * @module
 */
import { explainError } from "../../robots/redis/errors.ts";
import type { RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { type ControlCommand, ControlReader } from "./control.ts";
import { type Leases, RENEW_MS } from "./leases.ts";
import { COORDINATOR } from "../../robots/redis/keys.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";

/** How often leases are renewed and commands are read. */
const POLL_MS = RENEW_MS / 2;

/** How long a run may continue past its timeout before `onOverdue` is called. */
const GRACE_MS = 10_000;

/** Number of consecutive failed polls that are worth a warning. A reconnect causes fewer. */
const FAILURES_BEFORE_WARNING = 4;

/** Number of polls after which a coordinator is absent. A live one renews an expired lease sooner. */
const ABSENT_POLLS = 8;

export interface LeaseKeeperOptions {
  readonly store: RunStore;
  readonly leases: Leases;
  readonly holder: string;
  /** The run's timeout in milliseconds. */
  readonly timeoutMs: number;
  /** Whether a coordinator extends the timeout while the run makes progress. @default false */
  readonly isExtensible?: boolean;
  readonly logger: Logger;
  /** Returns the robots whose leases should be renewed. */
  readonly robots: () => readonly RobotId[];
  readonly execute: (command: ControlCommand) => unknown;
  /** Called when another process has taken a robot's lease. The local instance must exit. */
  readonly onLeaseLost: (robot: RobotId) => unknown;
  /** Called on every poll once a run without a coordinator has exceeded its timeout. */
  readonly onOverdue: () => void;
  /** The work to do on each poll. @default {@linkcode LeaseKeeper.refresh} */
  readonly poll?: () => Promise<void>;
}

export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #control: ControlReader;
  // When this process joined the run or last saw it paused or extended. Used for the run timeout,
  // because the recorded start time may come from another machine's clock.
  #joinedMs = monotonicNowMs();
  #timer: NodeJS.Timeout | undefined;
  #polling = false;
  #failures = 0;
  #pollsWithoutCoordinator = 0;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
    this.#control = new ControlReader(options.store.redis, options.store.keys);
  }

  start(): void {
    this.#timer = setInterval(() => void this.#poll(), POLL_MS);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** Executes new control commands and renews the leases. */
  async refresh(): Promise<void> {
    const { leases, holder, robots, execute, onLeaseLost } = this.#options;
    for (const command of await this.#control.read()) await execute(command);
    const held = new Map(robots().map((robot) => [robot, holder]));
    for (const robot of await leases.renew(held)) await onLeaseLost(robot);
  }

  /** Leaves the timeout to a live coordinator, and logs when there is none. */
  async #checkCoordinator(): Promise<void> {
    const { store, timeoutMs, isExtensible, logger } = this.#options;
    const leftMs = this.#joinedMs + timeoutMs - monotonicNowMs();
    if ((await store.redis.exists(store.keys.lease(COORDINATOR))) === 1) {
      if (isExtensible || leftMs < 0) this.#joinedMs = monotonicNowMs();
      if (this.#pollsWithoutCoordinator >= ABSENT_POLLS)
        logger.warn({ event: "coordinator-present" });
      this.#pollsWithoutCoordinator = 0;
    } else if (++this.#pollsWithoutCoordinator === ABSENT_POLLS) {
      logger.warn({ event: "coordinator-absent", runFailsInMs: Math.round(leftMs + GRACE_MS) });
    }
  }

  async #poll(): Promise<void> {
    if (this.#polling) return;
    this.#polling = true;
    const { store, timeoutMs, logger, onOverdue, poll = () => this.refresh() } = this.#options;
    try {
      await poll();
      await this.#checkCoordinator();
      if (this.#failures >= FAILURES_BEFORE_WARNING) logger.warn({ event: "redis-recovered" });
      this.#failures = 0;
    } catch (error) {
      logger.debug({ event: "poll-failed", error: String(error) });
      if (++this.#failures === FAILURES_BEFORE_WARNING)
        logger.warn({ event: "waiting-for-redis", error: explainError(error) });
    } finally {
      this.#polling = false;
      if (store.isPaused) this.#joinedMs = monotonicNowMs();
      if (monotonicNowMs() > this.#joinedMs + timeoutMs + GRACE_MS) onOverdue();
    }
  }
}
