/**
 * Congestion control. Bulk data is paced at the measured delivery rate, after BBR (Cardwell et al.,
 * "BBR: Congestion-Based Congestion Control", 2016), so random packet loss does not slow it down.
 * There are two differences from BBR:
 *
 * - A small loss-based window (RFC 5681) is exempt from pacing. Short bursts are not delayed, and a
 *   busy event loop, which distorts the measurements, cannot throttle the link.
 * - Heavy loss, or loss together with queueing delay, lowers the rate and caps the data in flight.
 *   Otherwise, transfers would keep a short queue full and crowd out the failure detector's probes.
 *
 * @module
 */
import { ACK_DELAY_MS, type RoundTripEstimator } from "./round_trip.ts";
import { CONTENT_BYTES_MAX, DATAGRAM_BYTES_MAX } from "./segment.ts";

/** Initial and maximum unpaced window, in full datagrams. Node reads 32 per event loop turn. */
const UNPACED_WINDOW_MAX = 32;

/** Minimum unpaced window after loss without queueing delay, which is probably random. */
const UNPACED_WINDOW_LOSSY = 16;

/** Minimum unpaced window under congestion. */
const UNPACED_WINDOW_MIN = 2;

/** Pacing gain that doubles the rate every round, until the path is full. */
const STARTUP_GAIN = 2 / Math.LN2;

/** Number of rounds without growth after which the path is considered full. */
const STARTUP_ROUNDS = 3;

/** Pacing gains of consecutive rounds: probe for bandwidth, drain the queue, then cruise. */
const GAIN_CYCLE = [1.5, 0.6, 1, 1, 1, 1];
const DRAIN_PHASE = 1;

/** Minimum ratio that counts as growth of the rate or the RTT, as opposed to noise. */
const GROWTH_MIN = 1.2;

/** Limit on data in flight, as a multiple of the bandwidth-delay product. */
const WINDOW_GAIN = 2;

/** Average loss rate that is tolerated despite queueing delay, which a busy peer also causes. */
const LIGHT_LOSS_RATE = 0.04;

/** Approximate number of segments that the average loss rate covers. */
const LOSS_AVERAGE_SEGMENTS = 128;

/** Loss rate of a round that indicates congestion even without queueing delay. */
const HEAVY_LOSS_RATE = 0.15;

/** Factor by which the cap on data in flight rises in each round without congestion. */
const CEILING_GROWTH = 1.1;

/** Sending time that may go out as one burst when a full window opens or new data arrives. */
const BURST_MS = 4;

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
  /** Order of the last transmission before the round. */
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
  /** Whether only pacing delays the next transmission. */
  #isWaitingForTimer = false;
  #averageLossRate = 0;

  constructor(roundTrip: RoundTripEstimator) {
    this.#roundTrip = roundTrip;
  }

  /** Earliest time of the next transmission, or infinity while too much data is in flight. */
  get sendAtMs(): number {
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

  /** Records that the sender ran out of data, so a low rate says nothing about the path. */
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
    if (latest.order > round.afterOrder) this.#endRound(round);
  }

  get #isWindowOpen(): boolean {
    const pathBytes = this.#bytesPerMs * (this.#roundTrip.minimumMs + ACK_DELAY_MS);
    const gain = this.#isStartup ? STARTUP_GAIN : WINDOW_GAIN;
    return this.#inFlightBytes < Math.min(gain * pathBytes, this.#ceilingBytes);
  }

  #pace(bytes: number, nowMs: number): void {
    const gain = this.#isStartup ? STARTUP_GAIN : GAIN_CYCLE[this.#phase % GAIN_CYCLE.length]!;
    // Make up for a late timer. Otherwise, a busy sender would measure an ever lower rate.
    const earliestMs = this.#isWaitingForTimer ? -Infinity : nowMs - BURST_MS;
    const startMs = Math.min(nowMs, Math.max(this.#pacedAtMs, earliestMs));
    this.#pacedAtMs = startMs + bytes / (gain * this.#bytesPerMs);
    this.#isWaitingForTimer = this.#isWindowOpen;
  }

  #endRound(round: Round): void {
    // Losses are detected a round late, when the sender may have little left in flight.
    const deliveredBytes = Math.max(round.deliveredBytes, this.#previousRoundBytes);
    const lossRate = round.lostBytes / (round.lostBytes + deliveredBytes);
    const hasQueue = round.roundTripMsMin > GROWTH_MIN * this.#roundTrip.minimumMs + ACK_DELAY_MS;
    const hasLoss = lossRate > 0 && this.#averageLossRate > LIGHT_LOSS_RATE;
    const isCongested = hasLoss && (hasQueue || lossRate > HEAVY_LOSS_RATE);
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
