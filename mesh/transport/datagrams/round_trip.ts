/**
 * Round-trip time (RTT) estimation and retransmission timeouts (RFC 6298).
 *
 * @module
 */

/** Retransmission settings. */
export interface RetryOptions {
  /** Initial timeout in milliseconds, used until the first RTT sample. @default 100 */
  readonly firstTimeoutMs?: number;
  /** Maximum timeout in milliseconds. The timeout doubles with each retry. @default 8000 */
  readonly timeoutMsMax?: number;
  /**
   * Minimum timeout in milliseconds. The lower bound allows for scheduling delays on a busy peer.
   *
   * @default 20 (100 for HTTP)
   */
  readonly timeoutMsMin?: number;
  /** Number of retries without any response before a peer is considered unreachable. @default 8 */
  readonly retriesMax?: number;
}

export const RETRY_DEFAULTS: Required<RetryOptions> = {
  firstTimeoutMs: 100,
  timeoutMsMax: 8000,
  timeoutMsMin: 20,
  retriesMax: 8,
};

/** How long a receiver delays an acknowledgment in the hope of piggybacking it on outgoing data. */
export const ACK_DELAY_MS = 5;

/**
 * Length of a measurement period. The minimum RTT is taken over the last two periods that had
 * traffic. If older samples counted, a switch to a longer route would look like queueing delay
 * forever.
 */
const PERIOD_MS = 10_000;

/**
 * Number of consecutive ambiguous acknowledgments that doubles the timeout. An acknowledgment is
 * ambiguous if it is for a retransmitted segment, because it may answer either copy. Karn's
 * algorithm would double the timeout after each one, which stalls a link with random packet loss.
 */
const AMBIGUOUS_ACKS_PER_BACKOFF = 16;

/** Limit on the timeout that a slow handshake imposes (RFC 6298, section 5.7). */
const HANDSHAKE_MS_MAX = 3000;

export class RoundTripEstimator {
  readonly #retry: Required<RetryOptions>;
  #smoothedMs = 0;
  #variationMs = 0;
  #handshakeMs = 0;
  #ambiguousAcks = 0;
  #latestMs = 0;
  #minimumMs = 0;
  #lowestMs = Infinity;
  #periodMinimumMs = Infinity;
  #periodEndMs = -Infinity;

  constructor(retry: Required<RetryOptions>) {
    this.#retry = retry;
  }

  /** Lowest recent RTT, which estimates the delay without queueing. 0 before the first sample. */
  get minimumMs(): number {
    return this.#minimumMs;
  }

  /** Lowest RTT ever measured, including handshakes. A peer that becomes busy cannot raise it. */
  get lowestMs(): number {
    return this.#lowestMs;
  }

  get latestMs(): number {
    return this.#latestMs;
  }

  /** The greater of the average and the latest RTT. */
  get currentMs(): number {
    return Math.max(this.#smoothedMs, this.#latestMs);
  }

  /** Returns the retransmission timeout after `tries` unacknowledged attempts. */
  timeoutMs(tries: number): number {
    const { firstTimeoutMs, timeoutMsMin, timeoutMsMax } = this.#retry;
    const measuredMs = this.#smoothedMs + Math.max(1, 4 * this.#variationMs) + ACK_DELAY_MS;
    const baseMs = this.#smoothedMs === 0 ? firstTimeoutMs : Math.max(timeoutMsMin, measuredMs);
    const backoff = Math.floor(this.#ambiguousAcks / AMBIGUOUS_ACKS_PER_BACKOFF);
    const delayMs = baseMs * 2 ** Math.max(tries, backoff);
    // A slow handshake may be due to loss rather than delay, so its timeout backs off more gently.
    return Math.min(timeoutMsMax, Math.max(delayMs, this.#handshakeMs * (1 + tries / 2)));
  }

  /** Discards the earlier, lower samples, because the latest one includes no queueing delay. */
  resetMinimum(): void {
    this.#minimumMs = this.#periodMinimumMs = this.#latestMs;
  }

  /** Records the duration of a handshake, which is the minimum timeout until the next RTT sample. */
  recordHandshake(durationMs: number): void {
    this.#lowestMs = Math.min(this.#lowestMs, durationMs);
    this.#handshakeMs = Math.min(durationMs + 2 * ACK_DELAY_MS, HANDSHAKE_MS_MAX);
  }

  /**
   * Records an acknowledgment of retransmitted segments only. If the round trip has outgrown the
   * timeout, every segment is retransmitted, so no sample arrives until the timeout backs off.
   */
  recordAmbiguousAck(): void {
    this.#ambiguousAcks += 1;
  }

  /** Records a round-trip time sample from a segment that was not retransmitted. */
  recordSample(roundTripMs: number, nowMs: number): void {
    this.#ambiguousAcks = 0;
    this.#handshakeMs = 0;
    // A longer sample means that the process was paused, and would delay loss detection for as long.
    const tripMs = Math.min(Math.max(roundTripMs, Number.MIN_VALUE), this.#retry.timeoutMsMax);
    this.#latestMs = tripMs;
    this.#lowestMs = Math.min(this.#lowestMs, tripMs);
    if (nowMs >= this.#periodEndMs) {
      this.#minimumMs = this.#periodMinimumMs;
      this.#periodMinimumMs = Infinity;
      this.#periodEndMs = nowMs + PERIOD_MS;
    }
    this.#minimumMs = Math.min(this.#minimumMs, tripMs);
    this.#periodMinimumMs = Math.min(this.#periodMinimumMs, tripMs);
    if (this.#smoothedMs === 0) {
      this.#smoothedMs = tripMs;
      this.#variationMs = tripMs / 2;
      return;
    }
    this.#variationMs += (Math.abs(this.#smoothedMs - tripMs) - this.#variationMs) / 4;
    this.#smoothedMs += (tripMs - this.#smoothedMs) / 8;
  }
}

/** Number of links that may time out together without suggesting a common cause. */
const STALLED_LINKS_NORMAL_MAX = 2;

/** Amount by which each further stalled link raises the minimum timeout, and the limit of that. */
const STALL_DELAY_MS = 100;
const STALL_DELAY_MS_MAX = 3000;

/** How long a link counts as stalled after a timeout, unless an acknowledgment arrives first. */
const STALL_MEMORY_MS = 5000;

/**
 * The links of one node that have recently timed out. Each link estimates its own round trip, so
 * when an overload delays all of them, each would retransmit several times while it backs off.
 * Together, these retransmissions would sustain the overload.
 */
export class StalledLinks {
  /** Time of each link's latest timeout, oldest first. */
  readonly #sinceMs = new Map<object, number>();

  add(link: object, nowMs: number): void {
    this.#sinceMs.delete(link);
    this.#sinceMs.set(link, nowMs);
  }

  delete(link: object): void {
    this.#sinceMs.delete(link);
  }

  /** Returns the minimum retransmission timeout for every link of the node. */
  timeoutMsMin(nowMs: number): number {
    for (const [link, sinceMs] of this.#sinceMs) {
      if (nowMs - sinceMs < STALL_MEMORY_MS) break;
      this.#sinceMs.delete(link);
    }
    const excess = this.#sinceMs.size - STALLED_LINKS_NORMAL_MAX;
    return Math.min(STALL_DELAY_MS * excess, STALL_DELAY_MS_MAX);
  }
}
