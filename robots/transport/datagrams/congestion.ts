/**
 * Retransmission timeouts (RFC 6298) and congestion control (RFC 5681), with a minimum window that
 * keeps lossy links usable.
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

/** Initial congestion window, in datagrams. */
const WINDOW_INITIAL = 32;

/** Minimum congestion window, so that random packet loss cannot stall the link. */
const WINDOW_MIN = 16;

/** Multiplicative decrease factor applied to the congestion window after a loss. */
const WINDOW_DECREASE_FACTOR = 0.7;

/**
 * Number of consecutive ambiguous acknowledgments that doubles the timeout. Karn's algorithm would
 * double it after each one, which stalls a link with random packet loss.
 */
const AMBIGUOUS_ACKS_PER_BACKOFF = 16;

/** Limit on the timeout that a slow handshake imposes (RFC 6298, section 5.7). */
const HANDSHAKE_MS_MAX = 3000;

export class CongestionControl {
  readonly #retry: Required<RetryOptions>;
  #smoothedMs = 0;
  #variationMs = 0;
  #handshakeMs = 0;
  #ambiguousAcks = 0;
  #window = WINDOW_INITIAL;
  #threshold = Infinity;

  constructor(retry: Required<RetryOptions>) {
    this.#retry = retry;
  }

  /** Maximum number of datagrams in flight. */
  get window(): number {
    return this.#window;
  }

  /** Returns the retransmission timeout after `tries` unacknowledged attempts. */
  timeoutMs(tries: number): number {
    const { firstTimeoutMs, timeoutMsMin, timeoutMsMax } = this.#retry;
    const measuredMs = this.#smoothedMs + Math.max(1, 4 * this.#variationMs);
    const baseMs = this.#smoothedMs === 0 ? firstTimeoutMs : Math.max(timeoutMsMin, measuredMs);
    const backoff = Math.floor(this.#ambiguousAcks / AMBIGUOUS_ACKS_PER_BACKOFF);
    const delayMs = baseMs * 2 ** Math.max(tries, backoff);
    return Math.min(timeoutMsMax, Math.max(delayMs, this.#handshakeMs));
  }

  /** Records the duration of a handshake, which is the minimum timeout until the next RTT sample. */
  recordHandshake(durationMs: number): void {
    this.#handshakeMs = Math.min(durationMs, HANDSHAKE_MS_MAX);
  }

  /**
   * Records an acknowledgment of retransmitted segments only. If the round trip has outgrown the
   * timeout, every segment is retransmitted, so no sample arrives until the timeout backs off.
   */
  recordAmbiguousAck(): void {
    this.#ambiguousAcks += 1;
  }

  /** Records a round-trip time sample from a segment that was not retransmitted. */
  recordRoundTrip(roundTripMs: number): void {
    this.#ambiguousAcks = 0;
    this.#handshakeMs = 0;
    const tripMs = Math.max(roundTripMs, Number.MIN_VALUE);
    if (this.#smoothedMs === 0) {
      this.#smoothedMs = tripMs;
      this.#variationMs = tripMs / 2;
      return;
    }
    this.#variationMs += (Math.abs(this.#smoothedMs - tripMs) - this.#variationMs) / 4;
    this.#smoothedMs += (tripMs - this.#smoothedMs) / 8;
  }

  /** Grows the congestion window. `count` is the number of newly acknowledged datagrams. */
  grow(count: number): void {
    this.#window += this.#window < this.#threshold ? count : count / this.#window;
  }

  /** Shrinks the window after a loss. Call at most once per round trip. */
  shrink(): void {
    this.#window = Math.max(WINDOW_MIN, this.#window * WINDOW_DECREASE_FACTOR);
    this.#threshold = this.#window;
  }
}
