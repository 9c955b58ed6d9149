/**
 * The single timer that hides and evicts expired entries, in batches. It runs only while the
 * replica has entries with a TTL.
 *
 * @module
 */
import type { Entry } from "../dots/delta.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import type { DueEntries, ExpiryIndex } from "./expiry_index.ts";
import type { RollCall } from "./roll_call.ts";

/**
 * Number of entries that one sweep hides, and also the number that it evicts. Such a sweep takes
 * about 10 ms.
 */
const BATCH_SIZE = 1024;

/** Longest pause between sweeps. Mesh time can jump, so a longer timer could miss a deadline. */
const DELAY_MS_MAX = 1000;

/** Uptime at which the elapsed time is first persisted. */
const FIRST_CHECKPOINT_MS = 100;

/**
 * Factor by which the uptime grows between checkpoints. A crash then forgets at most a fifth of the
 * uptime.
 */
const CHECKPOINT_GROWTH = 1.25;

/** Longest interval between checkpoints, so that a restart delays an eviction only by minutes. */
const CHECKPOINT_INTERVAL_MS_MAX = 300_000;

export interface ExpirySweeperEffects {
  /** Evicts or holds entries, and updates the index for them and for `outdatedKeys`. */
  expire(outdatedKeys: readonly string[], due: DueEntries): void;
  /** Evicts values although they may have been renewed, because too many are held. */
  evictExcess(entries: Entry[]): void;
  /** Called at growing intervals to persist the elapsed time. */
  checkpoint(): void;
}

export class ExpirySweeper {
  readonly #index: ExpiryIndex;
  readonly #rollCall: RollCall;
  readonly #environment: Environment;
  readonly #effects: ExpirySweeperEffects;
  readonly #startedAtMs: number;
  #checkpointUptimeMs = FIRST_CHECKPOINT_MS;
  #timer: { readonly atMs: number; readonly cancel: Cancel } | undefined;
  /**
   * The value of the index's `addedCount` after the previous sweep, or `undefined` if that sweep
   * processed every entry that was due.
   */
  #addedCountAtBacklog: number | undefined;

  constructor(
    index: ExpiryIndex,
    rollCall: RollCall,
    environment: Environment,
    effects: ExpirySweeperEffects,
  ) {
    this.#index = index;
    this.#rollCall = rollCall;
    this.#environment = environment;
    this.#effects = effects;
    this.#startedAtMs = environment.nowMs();
  }

  /** Starts the timer or moves it forward if necessary. Call it after updating the index. */
  schedule(): void {
    const delayMs = this.#index.nextDelayMs;
    if (delayMs === Infinity) return;
    const checkpointDelayMs =
      this.#startedAtMs + this.#checkpointUptimeMs - this.#environment.nowMs();
    this.#sweepWithin(Math.max(1, Math.min(delayMs, checkpointDelayMs, DELAY_MS_MAX)));
  }

  /** Sweeps in the next turn of the event loop. Call it when a roll call has ended. */
  sweepSoon(): void {
    this.#sweepWithin(0);
  }

  #sweepWithin(delayMs: number): void {
    const atMs = this.#environment.nowMs() + delayMs;
    // Keep the current timer unless the new one would fire at least a millisecond earlier, which is
    // the resolution of timers.
    if (this.#timer !== undefined && this.#timer.atMs < atMs + 1) return;
    this.#timer?.cancel();
    this.#timer = { atMs, cancel: this.#environment.after(delayMs, () => this.#sweep()) };
  }

  #sweep(): void {
    this.#timer = undefined;
    const { addedCount } = this.#index;
    // Enlarge the batch by the number of entries that were added since the last sweep. With a fixed
    // size, sweeps would never catch up with a caller that writes more than one batch per turn of
    // the event loop.
    const limit = BATCH_SIZE + addedCount - (this.#addedCountAtBacklog ?? addedCount);
    const index = this.#index;
    const rollCall = this.#rollCall;
    if (index.hasRenewableValues) rollCall.enlistIfStaying();
    const keys = index.outdatedKeys(limit);
    const due = index.due(limit, rollCall.result);
    this.#checkpointIfDue();
    this.#effects.expire(keys, due);
    const lists = [keys, due.evictable, due.pending, due.held];
    let hasBacklog = lists.some(({ length }) => length >= limit);
    // Values that the latest roll call is about to release need no other measure.
    if (due.evictable.length < limit) {
      const excess = index.excess(limit);
      if (excess.length > 0) this.#effects.evictExcess(excess);
      hasBacklog ||= excess.length >= limit;
      // In a large mesh, values that only wait for their roll call could otherwise reach the limit.
      const isUrgent = index.heldBytes > index.heldBytesMax / 2;
      if (index.needsRollCall(rollCall.result, () => rollCall.expectedHorizonMs))
        rollCall.start(isUrgent);
    }
    this.#addedCountAtBacklog = hasBacklog ? index.addedCount : undefined;
    if (hasBacklog) this.#sweepWithin(0);
    else this.schedule();
  }

  #checkpointIfDue(): void {
    const uptimeMs = this.#environment.nowMs() - this.#startedAtMs;
    if (uptimeMs < this.#checkpointUptimeMs) return;
    this.#checkpointUptimeMs = Math.min(
      CHECKPOINT_GROWTH * uptimeMs,
      uptimeMs + CHECKPOINT_INTERVAL_MS_MAX,
    );
    this.#effects.checkpoint();
  }
}
