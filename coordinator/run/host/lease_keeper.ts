/**
 * Keeps the leases of robots while they run here, and passes on the commands sent to them: what a
 * host and a standalone robot have in common.
 *
 * @module
 */
import type { RobotId } from "../../../robots/engine/ids.ts";
import { monotonicNowMs } from "../../../robots/platform/clock.ts";
import type { Logger } from "../../../robots/platform/logger.ts";
import { type ControlCommand, ControlReader } from "./control.ts";
import { type Leases, RENEW_MS } from "./leases.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";

/** How often leases are renewed and commands are read. */
const PULSE_MS = RENEW_MS / 2;

/** How much longer than the run's own limit its end is waited for. */
const OVERTIME_MS = 10_000;

export interface LeaseKeeperOptions {
  readonly store: RunStore;
  readonly leases: Leases;
  readonly holder: string;
  /** The run's own limit, milliseconds. */
  readonly timeoutMs: number;
  readonly logger: Logger;
  /** Robots whose leases are kept now. */
  readonly robots: () => readonly RobotId[];
  readonly execute: (command: ControlCommand) => unknown;
  /** Another process holds this robot's lease now: the copy here must end. */
  readonly lost: (robot: RobotId) => unknown;
  /** The run should have ended long ago; called at each pulse from then on. */
  readonly overdue: () => void;
  /** What a pulse does. @default {@linkcode LeaseKeeper.keep} */
  readonly pulse?: () => Promise<void>;
}

export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #control: ControlReader;
  // Since it joined, not since the run began: clocks of two machines need not agree.
  readonly #joinedMs = monotonicNowMs();
  #timer: NodeJS.Timeout | undefined;
  #pulsing = false;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
    this.#control = new ControlReader(options.store.redis, options.store.keys);
  }

  start(): void {
    this.#timer = setInterval(() => void this.#pulse(), PULSE_MS);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** Executes the commands sent since the first call, and renews the leases. */
  async keep(): Promise<void> {
    const { leases, holder, robots, execute, lost } = this.#options;
    for (const command of await this.#control.read()) await execute(command);
    const kept = new Map(robots().map((robot) => [robot, holder]));
    for (const robot of await leases.renew(kept)) await lost(robot);
  }

  async #pulse(): Promise<void> {
    if (this.#pulsing) return;
    this.#pulsing = true;
    const { timeoutMs, logger, overdue, pulse = () => this.keep() } = this.#options;
    try {
      await pulse();
    } catch (error) {
      logger.debug({ event: "pulse-failed", error: String(error) });
    } finally {
      this.#pulsing = false;
      if (monotonicNowMs() > this.#joinedMs + timeoutMs + OVERTIME_MS) overdue();
    }
  }
}
