/**
 * Limits the HELLO datagrams that a node sends to known peers. Each one costs a token, and each
 * handshake that completes promptly returns one, as in gRPC's retry throttling. Handshakes
 * therefore proceed as fast as peers answer them, but slow to a low rate when the network or the
 * peers are overloaded.
 *
 * @module
 */
import type { Cancel, Environment } from "../../../lib/environment.ts";
import { TokenBucket } from "../../base/token_bucket.ts";

/** Number of unanswered HELLO datagrams that may be sent in a burst. */
const BURST_MAX = 16;

/**
 * Bounds of the interval at which tokens are added. The interval follows the duration of the latest
 * handshake, so that HELLO datagrams do not pile up in a long queue.
 */
const REFILL_MS_MIN = 500;
const REFILL_MS_MAX = 4000;

/** Longest handshake that returns its token. A longer one suggests queueing rather than distance. */
const PROMPT_MS_MAX = 1000;

export class HandshakeBudget {
  readonly #environment: Environment;
  readonly #bucket: TokenBucket;
  /**
   * Handshakes that have not started. The newest starts first, so that a backlog for unreachable
   * peers does not delay it.
   */
  #waiting: (() => void)[] = [];
  #cancelTimer: Cancel | undefined;
  #refillMs = REFILL_MS_MIN;
  #isLifted = false;

  constructor(environment: Environment) {
    this.#environment = environment;
    this.#bucket = new TokenBucket(BURST_MAX, environment.nowMs, () => this.#refillMs);
  }

  /** Calls `start` as soon as a token is available, which may be immediately. */
  request(start: () => void): void {
    this.#waiting.push(start);
    this.#startWaiting();
  }

  /** Withdraws a request. Does nothing if it has already started. */
  cancel(start: () => void): void {
    this.#waiting = this.#waiting.filter((each) => each !== start);
    if (this.#waiting.length === 0) this.#stopTimer();
  }

  /** Returns how many of `copies` HELLO datagrams a retry may send. Redundancy is given up first. */
  takeForRetry(copies: number): number {
    if (this.#isLifted || this.#bucket.take(copies, BURST_MAX / 2)) return copies;
    return Number(this.#bucket.take());
  }

  onCompleted(durationMs: number): void {
    this.#refillMs = Math.min(REFILL_MS_MAX, Math.max(REFILL_MS_MIN, durationMs));
    if (durationMs <= PROMPT_MS_MAX) this.#bucket.add(1);
    this.#startWaiting();
  }

  /** Removes the limit, so that the last messages of a closing node are not delayed. */
  lift(): void {
    this.#isLifted = true;
    this.#startWaiting();
  }

  #startWaiting(): void {
    while (this.#waiting.length > 0 && (this.#isLifted || this.#bucket.take()))
      this.#waiting.pop()!();
    if (this.#waiting.length === 0) return this.#stopTimer();
    this.#cancelTimer ??= this.#environment.after(REFILL_MS_MIN, () => {
      this.#cancelTimer = undefined;
      this.#startWaiting();
    });
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }
}
