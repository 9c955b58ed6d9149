/**
 * A cancelable retry loop with a deadline.
 *
 * @module
 */
import { setTimeout } from "node:timers/promises";
import { UserError } from "../../lib/platform/user_error.ts";
import { RunNotFoundError } from "../shared/find_redis.ts";
import { outlastOutage } from "../../redis/errors.ts";

/**
 * Delay between attempts. It is fairly long to keep CPU usage low, since many hosts on one machine
 * may keep retrying for days.
 */
export const RETRY_DELAY_MS = 500;

/** Longest expected wait while processes start together. */
const LONG_WAIT_MS = 10_000;

export class RetryUntil {
  readonly #endMs: number;
  readonly #onWait: (reason: string, isLong: boolean) => void;
  readonly #longAtMs = performance.now() + LONG_WAIT_MS;
  readonly #stopping = new AbortController();
  #isLong = false;
  #lastReason: string | undefined;

  /**
   * @param waitMs How long to keep retrying.
   * @param onWait Called whenever the reason for waiting changes, and when the wait becomes long.
   */
  constructor(waitMs: number, onWait: (reason: string, isLong: boolean) => void) {
    this.#endMs = performance.now() + waitMs;
    this.#onWait = onWait;
  }

  /** Aborted when the loop is stopped. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  get isStopped(): boolean {
    return this.signal.aborted;
  }

  /** Whether the deadline would pass before another attempt. */
  get isExpired(): boolean {
    return performance.now() + RETRY_DELAY_MS > this.#endMs;
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Waits before the next attempt. Returns early if the loop is stopped. */
  async pause(reason: string): Promise<void> {
    const isLong = performance.now() >= this.#longAtMs;
    if (reason !== this.#lastReason || isLong !== this.#isLong) this.#onWait(reason, isLong);
    [this.#lastReason, this.#isLong] = [reason, isLong];
    // The wait rejects only if the signal aborts.
    await setTimeout(RETRY_DELAY_MS, undefined, { signal: this.signal }).catch(() => {});
  }

  /**
   * Calls `attempt` repeatedly until it succeeds. Returns `undefined` if the loop is stopped first.
   * If the deadline passes, throws the most recent error. The wait for a stalled Redis may continue
   * past the deadline.
   */
  async untilDone<T>(attempt: () => Promise<T>): Promise<T | undefined> {
    while (!this.isStopped) {
      try {
        return await outlastOutage(attempt, {
          signal: this.signal,
          onWait: (reason) => this.#onWait(reason, true),
        });
      } catch (error) {
        if (this.isStopped) break;
        const isUsageError =
          error instanceof UserError &&
          error.exitCode === 2 &&
          !(error instanceof RunNotFoundError);
        if (isUsageError || this.isExpired) throw error;
        await this.pause(error instanceof Error ? error.message : String(error));
      }
    }
    return undefined;
  }
}
