/**
 * Detects the promotion of a Redis replica by its replication ID. The replica may lack the latest
 * writes, so the watcher deletes the run's `epoch`, which makes every process write its state back.
 * It also restores the win of a robot that ended the run on the old primary and exited.
 *
 * @module
 */
import { monotonicNowMs } from "../lib/platform/clock.ts";
import type { Logger } from "../lib/platform/logger.ts";
import {
  PROMOTION_HOLD_MS,
  Replication,
  type ReplicationState,
} from "../robots/redis/replication.ts";
import type { RunStore } from "../robots/redis/run_store.ts";
import type { RunTally } from "./progress/run_tally.ts";
import { restoreClaim, restoreOutcome } from "./reconcile_winner.ts";

/** Interval between checks. A failover itself takes several times as long. */
const POLL_MS = 500;

/** Polls the primary of a run's control keys between `start()` and `stop()`. */
export class FailoverWatcher {
  readonly #store: RunStore;
  readonly #tally: RunTally;
  readonly #logger: Logger;
  readonly #replication: Replication;
  #primary: ReplicationState | undefined;
  #timer: NodeJS.Timeout | undefined;
  #polling = false;
  #hasFailedOver = false;
  /** Time at which to end the run if the winner has not done so. */
  #endAtMs: number | undefined;

  constructor(store: RunStore, tally: RunTally, logger: Logger) {
    this.#store = store;
    this.#tally = tally;
    this.#logger = logger;
    this.#replication = new Replication(store);
  }

  /** Whether Redis was replicated at the latest check. */
  get isReplicated(): boolean {
    return this.#primary?.isReplicated ?? false;
  }

  start(): void {
    void this.#poll();
    this.#timer = setInterval(() => void this.#poll(), POLL_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #poll(): Promise<void> {
    if (this.#polling) return;
    this.#polling = true;
    try {
      const primary = await this.#replication.state();
      if (this.#primary === undefined) await this.#replication.setInitialId(primary.id);
      else if (primary.isReplicated && primary.id !== this.#primary.id) {
        await this.#store.redis.hdel(this.#store.keys.run, "epoch");
        this.#hasFailedOver = true;
        this.#logger.warn({ event: "primary-changed", from: this.#primary.id, to: primary.id });
      }
      this.#primary = primary;
      if (this.#hasFailedOver) await this.#restoreWin();
    } catch {
      // Redis is unavailable. The next check still compares with the last known primary.
    } finally {
      this.#polling = false;
    }
  }

  async #restoreWin(): Promise<void> {
    const written = await restoreClaim(this.#store, this.#tally);
    if (written === undefined) return;
    this.#endAtMs ??= monotonicNowMs() + PROMOTION_HOLD_MS;
    if (monotonicNowMs() >= this.#endAtMs) await restoreOutcome(this.#store, written);
  }
}
