/**
 * The single timer that hides and evicts expired entries, in batches. It runs only while the
 * replica has entries with a TTL.
 *
 * @module
 */
import type { Entry } from "../dots/delta.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import type { ExpiryIndex } from "./expiry_index.ts";

/** Number of entries that one sweep hides, and that it evicts, which takes about 10 ms. */
const BATCH_SIZE = 1024;

/** Longest pause between sweeps. Mesh time can jump, so a longer timer could miss a deadline. */
const DELAY_MS_MAX = 1000;

/** Uptime at the first checkpoint. It then doubles, so a crash loses at most half of the progress. */
const FIRST_CHECKPOINT_MS = 10_000;

export interface ExpirySweeperEffects {
  /** Evicts entries, and updates the index for them and for `outdatedKeys`. */
  expire(outdatedKeys: readonly string[], evictable: readonly Entry[]): void;
  /** Called at growing intervals to persist the remaining retention times. */
  checkpoint(): void;
}

export class ExpirySweeper {
  readonly #index: ExpiryIndex;
  readonly #environment: Environment;
  readonly #effects: ExpirySweeperEffects;
  readonly #startedAtMs: number;
  #checkpointUptimeMs = FIRST_CHECKPOINT_MS;
  #timer: { readonly atMs: number; readonly cancel: Cancel } | undefined;
  /** The index's `addedCount` at the previous sweep, if that sweep left a backlog. */
  #addedCountAtBacklog: number | undefined;

  constructor(index: ExpiryIndex, environment: Environment, effects: ExpirySweeperEffects) {
    this.#index = index;
    this.#environment = environment;
    this.#effects = effects;
    this.#startedAtMs = environment.nowMs();
  }

  /** Starts the timer or moves it forward if necessary. Call it after updating the index. */
  schedule(): void {
    const delayMs = this.#index.nextDelayMs;
    if (delayMs < Infinity) this.#sweepWithin(Math.max(1, Math.min(delayMs, DELAY_MS_MAX)));
  }

  #sweepWithin(delayMs: number): void {
    const atMs = this.#environment.nowMs() + delayMs;
    // Timers have a resolution of one millisecond.
    if (this.#timer !== undefined && this.#timer.atMs < atMs + 1) return;
    this.#timer?.cancel();
    this.#timer = { atMs, cancel: this.#environment.after(delayMs, () => this.#sweep()) };
  }

  #sweep(): void {
    this.#timer = undefined;
    const { addedCount } = this.#index;
    // A fixed batch size would never catch up with a caller that writes more than that per turn.
    const limit = BATCH_SIZE + addedCount - (this.#addedCountAtBacklog ?? addedCount);
    const [keys, evictable] = [this.#index.outdatedKeys(limit), this.#index.evictable(limit)];
    const hasBacklog = Math.max(keys.length, evictable.length) >= limit;
    this.#checkpointIfDue();
    this.#effects.expire(keys, evictable);
    this.#addedCountAtBacklog = hasBacklog ? this.#index.addedCount : undefined;
    if (hasBacklog) this.#sweepWithin(0);
    else this.schedule();
  }

  #checkpointIfDue(): void {
    const uptimeMs = this.#environment.nowMs() - this.#startedAtMs;
    if (uptimeMs < this.#checkpointUptimeMs) return;
    this.#checkpointUptimeMs = 2 * uptimeMs;
    this.#effects.checkpoint();
  }
}
