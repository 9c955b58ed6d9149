/**
 * Congestion control. Bulk data is paced (spread out over time) at the measured delivery rate, as
 * in BBR (Cardwell et al., "BBR: Congestion-Based Congestion Control", 2016), so random packet loss
 * does not slow it down. Measurements are taken in rounds of about one round-trip time (RTT). There
 * are two differences from BBR:
 *
 * - A small loss-based window (RFC 5681) is exempt from pacing. Short bursts are not delayed, and a
 *   busy event loop, which distorts the measurements, cannot throttle the link.
 * - Heavy loss, or loss together with queueing delay, lowers the rate and caps the data in flight.
 *   Otherwise, transfers would keep a short queue full and crowd out the failure detector's probes.
 *
 * A longer RTT may mean a queue or a longer route. To find out, the sender briefly lets its
 * data drain and measures again, like BBR's ProbeRTT.
 *
 * @module
 */
import { ACK_DELAY_MS, type RoundTripEstimator } from "./round_trip.ts";
import { CONTENT_BYTES_MAX, DATAGRAM_BYTES_MAX } from "./segment.ts";

/**
 * Initial and maximum size of the unpaced window, which is the number of full datagrams that may be
 * in flight before pacing starts. Node reads 32 datagrams per turn of the event loop.
 */
const UNPACED_WINDOW_MAX = 32;

/** Minimum unpaced window after loss without queueing delay, which is probably random. */
const UNPACED_WINDOW_LOSSY = 16;

/** Minimum unpaced window under congestion. */
const UNPACED_WINDOW_MIN = 2;

/**
 * Pacing gain during startup. The gain is the ratio of the sending rate to the estimated bandwidth.
 * This value doubles the rate every round, until the bandwidth of the path is reached.
 */
const STARTUP_GAIN = 2 / Math.LN2;

/** Startup ends after this many rounds in which the delivery rate has not grown. */
const STARTUP_ROUNDS = 3;

/**
 * Pacing gains of consecutive rounds after startup. The first round sends faster to test for more
 * bandwidth, the second sends more slowly to drain the queue that this built up, and the others
 * send at the estimated bandwidth.
 */
const GAIN_CYCLE = [1.5, 0.6, 1, 1, 1, 1];
const DRAIN_PHASE = 1;

/** Minimum ratio that counts as growth of the rate or the RTT, as opposed to noise. */
const GROWTH_MIN = 1.2;

/** Limit on data in flight, as a multiple of the bandwidth-delay product. */
const WINDOW_GAIN = 2;

/**
 * Average loss rate up to which the path is never considered congested, even if the RTT has risen.
 * A busy peer also raises the RTT, so delay alone does not prove congestion.
 */
const LIGHT_LOSS_RATE = 0.04;

/** Approximate number of segments that the average loss rate covers. */
const LOSS_AVERAGE_SEGMENTS = 128;

/** Loss rate of a round that indicates congestion even without queueing delay. */
const HEAVY_LOSS_RATE = 0.15;

/** Average loss rate that confirms heavy loss. In a short round, a few random losses look heavy. */
const SUSTAINED_LOSS_RATE = 0.1;

/** Factor by which the cap on data in flight rises in each round without congestion. */
const CEILING_GROWTH = 1.1;

/**
 * Maximum burst, measured as milliseconds of data at the current pacing rate. A sender that has
 * been idle or blocked by a full window may send this much at once.
 */
const BURST_MS = 4;

/** Number of consecutive rounds with a raised RTT after which the sender checks the route. */
const ROUTE_CHECK_ROUNDS = 3;

/** Minimum interval between two checks of the route. Each leaves the path idle for about one RTT. */
const ROUTE_CHECK_INTERVAL_MS = 5000;

/** One transmission of a segment, and the delivery counters at that time. */
export interface Transmission {
  /** Position among the link's transmissions, starting at 1. */
  readonly order: number;
  /** Size including an allowance for headers. */
  readonly bytes: number;
  readonly sentAtMs: number;
  readonly deliveredBytes: number;
  readonly deliveredAtMs: number;
}

/** Measurements of a round, which ends when a segment sent during it is acknowledged. */
interface Round {
  /** The `order` of the last transmission before the round began. */
  readonly afterOrder: number;
  /** Highest delivery rate. */
  bytesPerMs: number;
  roundTripMsMin: number;
  deliveredBytes: number;
  lostBytes: number;
  isApplicationLimited: boolean;
}

export class CongestionControl {
  readonly #roundTrip: RoundTripEstimator;
  #order = 0;
  #inFlightBytes = 0;
  #deliveredBytes = 0;
  #deliveredAtMs = 0;
  #round = newRound(0);
  #previousRoundBytes = 0;
  /** Delivery rates of the rounds of the last gain cycle, in bytes per millisecond. */
  #recentRates: number[] = [];
  /** Estimated bandwidth: the highest recent delivery rate. */
  #bytesPerMs = 0;
  #isStartup = true;
  /** Number of rounds since the rate last grew. */
  #phase = 0;
  #unpacedWindow = UNPACED_WINDOW_MAX;
  /** Cap on data in flight, set to what the path delivered in the last congested round. */
  #ceilingBytes = Infinity;
  #pacedAtMs = -Infinity;
  /**
   * Whether the sender has more data and room in the window, so that it is only waiting for the
   * pacing timer.
   */
  #isWaitingForTimer = false;
  #averageLossRate = 0;
  #slowRoundCount = 0;
  #routeCheckedAtMs = -Infinity;
  /** While the route is being checked, the `order` of the last transmission before the check. */
  #routeCheckAfterOrder: number | undefined;

  constructor(roundTrip: RoundTripEstimator) {
    this.#roundTrip = roundTrip;
  }

  /** Earliest time of the next transmission, or infinity while too much data is in flight. */
  get sendAtMs(): number {
    if (this.#routeCheckAfterOrder !== undefined)
      return this.#inFlightBytes < UNPACED_WINDOW_MIN * DATAGRAM_BYTES_MAX ? -Infinity : Infinity;
    if (this.#inFlightBytes < this.#unpacedWindow * DATAGRAM_BYTES_MAX) return -Infinity;
    return this.#isWindowOpen ? this.#pacedAtMs : Infinity;
  }

  onSent(contentBytes: number, nowMs: number): Transmission {
    const bytes = contentBytes + DATAGRAM_BYTES_MAX - CONTENT_BYTES_MAX;
    // Exclude idle time from the delivery rate.
    if (this.#inFlightBytes === 0) this.#deliveredAtMs = nowMs;
    this.#inFlightBytes += bytes;
    if (this.#bytesPerMs > 0) this.#pace(bytes, nowMs);
    return {
      order: ++this.#order,
      bytes,
      sentAtMs: nowMs,
      deliveredBytes: this.#deliveredBytes,
      deliveredAtMs: this.#deliveredAtMs,
    };
  }

  onDelivered({ bytes }: Transmission, nowMs: number): void {
    this.#inFlightBytes -= bytes;
    this.#deliveredBytes += bytes;
    this.#round.deliveredBytes += bytes;
    this.#averageLossRate -= this.#averageLossRate / LOSS_AVERAGE_SEGMENTS;
    this.#deliveredAtMs = nowMs;
  }

  onLost({ bytes }: Transmission): void {
    this.#inFlightBytes -= bytes;
    this.#round.lostBytes += bytes;
    this.#averageLossRate += (1 - this.#averageLossRate) / LOSS_AVERAGE_SEGMENTS;
  }

  /** Records that the sender has given up on all data in flight. */
  onAbandoned(): void {
    this.#inFlightBytes = 0;
  }

  /**
   * Records that the sender ran out of data. A low delivery rate in this round then does not mean
   * that the path is slow.
   */
  onApplicationLimited(): void {
    this.#round.isApplicationLimited = true;
    this.#isWaitingForTimer = false;
  }

  /** Samples the delivery rate. Call it once per acknowledgment, with its latest transmission. */
  measure(latest: Transmission, nowMs: number): void {
    const round = this.#round;
    const elapsedMs = Math.max(1, nowMs - latest.deliveredAtMs);
    const bytesPerMs = (this.#deliveredBytes - latest.deliveredBytes) / elapsedMs;
    this.#bytesPerMs = Math.max(this.#bytesPerMs, bytesPerMs);
    round.bytesPerMs = Math.max(round.bytesPerMs, bytesPerMs);
    round.roundTripMsMin = Math.min(round.roundTripMsMin, this.#roundTrip.latestMs);
    if (latest.order <= round.afterOrder) return;
    this.#endRound(round);
    this.#checkRouteIfSlow(round, nowMs);
  }

  /** Completes a check of the route if the latest RTT sample was taken without a queue. */
  onRoundTripSample({ order }: Transmission): void {
    if (order <= (this.#routeCheckAfterOrder ?? Infinity)) return;
    this.#routeCheckAfterOrder = undefined;
    if (!this.#isDelayed(this.#roundTrip.latestMs)) return;
    // The rates since the change were limited by a window for the old RTT, so start over.
    this.#roundTrip.resetMinimum();
    this.#recentRates = [];
    this.#isStartup = true;
    this.#phase = 0;
    this.#ceilingBytes = Infinity;
    this.#round = newRound(this.#order);
  }

  get #hasSustainedLoss(): boolean {
    return this.#averageLossRate > SUSTAINED_LOSS_RATE;
  }

  #isDelayed(roundTripMs: number): boolean {
    return roundTripMs > GROWTH_MIN * this.#roundTrip.minimumMs + ACK_DELAY_MS;
  }

  #checkRouteIfSlow({ roundTripMsMin }: Round, nowMs: number): void {
    // Sustained loss suggests a queue that other senders keep full, which draining would not empty.
    const isSlow = this.#isDelayed(roundTripMsMin) && !this.#hasSustainedLoss;
    this.#slowRoundCount = isSlow ? this.#slowRoundCount + 1 : 0;
    if (this.#slowRoundCount < ROUTE_CHECK_ROUNDS) return;
    if (nowMs - this.#routeCheckedAtMs < ROUTE_CHECK_INTERVAL_MS) return;
    this.#routeCheckedAtMs = nowMs;
    this.#routeCheckAfterOrder ??= this.#order;
  }

  get #isWindowOpen(): boolean {
    const pathBytes = this.#bytesPerMs * (this.#roundTrip.minimumMs + ACK_DELAY_MS);
    const gain = this.#isStartup ? STARTUP_GAIN : WINDOW_GAIN;
    return this.#inFlightBytes < Math.min(gain * pathBytes, this.#ceilingBytes);
  }

  #pace(bytes: number, nowMs: number): void {
    const gain = this.#isStartup ? STARTUP_GAIN : GAIN_CYCLE[this.#phase % GAIN_CYCLE.length]!;
    // If the pacing timer fired late, allow the sender to catch up on all of the lost time.
    // Otherwise, a busy sender would send below the pacing rate, measure that lower rate as the
    // bandwidth, and slow down further in every round.
    const earliestMs = this.#isWaitingForTimer ? -Infinity : nowMs - BURST_MS;
    const startMs = Math.min(nowMs, Math.max(this.#pacedAtMs, earliestMs));
    this.#pacedAtMs = startMs + bytes / (gain * this.#bytesPerMs);
    this.#isWaitingForTimer = this.#isWindowOpen;
  }

  #endRound(round: Round): void {
    // A loss is detected one round after the segment was sent, and by then the sender may have
    // little data in flight. Compare the losses with the larger of the two rounds, so that the loss
    // rate is not overestimated.
    const deliveredBytes = Math.max(round.deliveredBytes, this.#previousRoundBytes);
    const lossRate = round.lostBytes / (round.lostBytes + deliveredBytes);
    const hasQueue = this.#isDelayed(round.roundTripMsMin);
    const hasLoss = lossRate > 0 && this.#averageLossRate > LIGHT_LOSS_RATE;
    const isCongested =
      hasLoss && (hasQueue || (lossRate > HEAVY_LOSS_RATE && this.#hasSustainedLoss));
    this.#resizeUnpacedWindow(hasLoss, hasQueue);
    this.#ceilingBytes = isCongested ? deliveredBytes : this.#ceilingBytes * CEILING_GROWTH;
    if (isCongested) this.#backOff(round.bytesPerMs);
    else if (!round.isApplicationLimited) this.#advancePhase(round.bytesPerMs);
    this.#previousRoundBytes = round.deliveredBytes;
    this.#round = newRound(this.#order);
  }

  #resizeUnpacedWindow(hasLoss: boolean, hasQueue: boolean): void {
    const window = this.#unpacedWindow;
    const grown = Math.min(UNPACED_WINDOW_MAX, window + (hasQueue ? 1 / window : 1));
    const floor = hasQueue ? UNPACED_WINDOW_MIN : Math.min(grown, UNPACED_WINDOW_LOSSY);
    this.#unpacedWindow = hasLoss ? Math.max(floor, window / 2) : grown;
  }

  /** Discards the earlier, higher rates and drains the queue. */
  #backOff(bytesPerMs: number): void {
    this.#recentRates = [bytesPerMs];
    this.#bytesPerMs = bytesPerMs;
    this.#isStartup = false;
    this.#phase = DRAIN_PHASE;
  }

  #advancePhase(bytesPerMs: number): void {
    const hasGrown = bytesPerMs > GROWTH_MIN * Math.max(...this.#recentRates);
    this.#recentRates = [...this.#recentRates, bytesPerMs].slice(-GAIN_CYCLE.length);
    this.#bytesPerMs = Math.max(...this.#recentRates);
    this.#phase = hasGrown ? 0 : this.#phase + 1;
    if (this.#isStartup && this.#phase === STARTUP_ROUNDS) this.#backOff(this.#bytesPerMs);
  }
}

function newRound(afterOrder: number): Round {
  return {
    afterOrder,
    bytesPerMs: 0,
    roundTripMsMin: Infinity,
    deliveredBytes: 0,
    lostBytes: 0,
    isApplicationLimited: false,
  };
}
