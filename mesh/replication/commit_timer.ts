/**
 * Decides when local writes are committed: in the next turn of the event loop, unless the load is
 * sustained. A token bucket then limits the rate of commits, so that writes are batched.
 *
 * The commit of a bulk writer also waits for the first turn in which nothing is written. Larger
 * commits cost every node less per write, and omit the values that have been overwritten.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { HIGH_WATER_MARK_BYTES } from "./backpressure.ts";

/** Interval between commits under sustained load. */
const INTERVAL_MS = 5;

/** Number of commits that may follow each other without a delay. */
const BURST_MAX = 16;

/** A smaller commit fits in one datagram, and does not wait for more writes. */
const BULK_BYTES_MIN = 1024;

/** A larger commit does not wait either, so that peers merge it while the next one is written. */
const BULK_BYTES_MAX = HIGH_WATER_MARK_BYTES / 2;

/**
 * Maximum wait for a bulk writer to pause. Only a process that writes in every turn reaches it. With
 * 20 ms, a saturated node committed after almost every turn, because it also merges in each one.
 */
const LINGER_MS_MAX = 50;

/** The same limit in turns of the event loop, between which simulated time does not pass. */
const LINGER_TURNS_MAX = 64;

export class CommitTimer {
  readonly #environment: Environment;
  readonly #sizeBytes: () => number;
  readonly #commit: () => void;
  /** Time at which the bucket is full again. */
  #refilledAtMs = -Infinity;
  #cancel: Cancel | undefined;
  /** Whether anything was written since the timer last fired. */
  #hasNewWrites = false;

  /** @param sizeBytes Returns the size of the pending commit. */
  constructor(environment: Environment, sizeBytes: () => number, commit: () => void) {
    this.#environment = environment;
    this.#sizeBytes = sizeBytes;
    this.#commit = commit;
  }

  /** Schedules a commit, unless one is already scheduled. */
  start(): void {
    this.#hasNewWrites = true;
    if (this.#cancel !== undefined) return;
    const { nowMs, after } = this.#environment;
    const delayMs = Math.max(0, this.#refilledAtMs - BURST_MAX * INTERVAL_MS - nowMs());
    const deadlineMs = nowMs() + LINGER_MS_MAX;
    this.#cancel = after(delayMs, () => this.#fire(deadlineMs, LINGER_TURNS_MAX));
  }

  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #fire(deadlineMs: number, turnsLeft: number): void {
    const { nowMs, after } = this.#environment;
    const sizeBytes = this.#sizeBytes();
    const isBulk = sizeBytes >= BULK_BYTES_MIN && sizeBytes <= BULK_BYTES_MAX;
    if (isBulk && this.#hasNewWrites && turnsLeft > 0 && nowMs() < deadlineMs) {
      this.#hasNewWrites = false;
      this.#cancel = after(0, () => this.#fire(deadlineMs, turnsLeft - 1));
      return;
    }
    this.#cancel = undefined;
    this.#refilledAtMs = Math.max(this.#refilledAtMs, nowMs()) + INTERVAL_MS;
    this.#commit();
  }
}
