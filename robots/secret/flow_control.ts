/**
 * Flow control for a secret that is too large to request again in every round.
 *
 * As in BitTorrent (Cohen 2003, "Incentives Build Robustness in BitTorrent"), a robot asks only one
 * peer at a time for each word, picks words at random, and limits its unanswered requests. The limit
 * follows the queuing delay on the robot's link, as in LEDBAT (RFC 6817).
 *
 * @module
 */
import { type Random, randomBelow } from "../../lib/random.ts";
import { type FlowControl, STRIPES, type UpdateRequest } from "../engine/message.ts";
import {
  type SecretReplica,
  type SecretSummary,
  type SecretUpdate,
  UPDATE_BYTES_MAX,
  WORD_OVERHEAD_BYTES_MAX,
} from "./secret_replica.ts";

/** Queuing delay that a window aims for. It is far below the timeouts of commands and leases. */
const TARGET_DELAY_MS = 200;

/** Smallest window per robot: one chunk of the default size. */
const WINDOW_BYTES_MIN = 4 * 1024;

/** First window per robot. Ten of them pass a link of 1 Mbit/s in less than two seconds. */
const WINDOW_BYTES_INITIAL = 20 * 1024;

/** Largest window per robot. It sustains full updates in every round at a round trip of 500 ms. */
const WINDOW_BYTES_MAX = 1024 * 1024;

/** The windows of a group stop growing at this sum, so that the answers fit in its inbox. */
const GROUP_WINDOW_BYTES_MAX = 16 * 1024 * 1024;

/** A message below this fraction of the window, such as a summary, says nothing about bandwidth. */
const GROWTH_FRACTION_MIN = 1 / 16;

/** The lowest delay is forgotten after two such periods, because routes and clocks change. */
const BASE_DELAY_PERIOD_MS = 30_000;

/**
 * Extra round trips that a download can take on an idle link: an entry waits for the previous read,
 * and its body is fetched separately.
 */
const READ_ROUND_TRIPS = 3;

/** Weight of each new sample in the average queuing delay. */
const DELAY_SAMPLE_WEIGHT = 1 / 4;

/** Minimum time between rounds, as a multiple of the queuing delay, and its upper limit. */
const SPACING_FACTOR = 3;
const SPACING_MS_MAX = 1500;

/** Round-trip time that is assumed until the first answer arrives. */
const ROUND_TRIP_MS_INITIAL = 100;

/** Number of recent round-trip times from which the request timeout is computed. */
const ROUND_TRIP_SAMPLES = 16;

/** Added to the request timeout, because processes are scheduled late even on a fast network. */
const TIMEOUT_MARGIN_MS = 50;

/** A robot that has received nothing for this long assumes that its link has stalled. */
const SILENCE_MS = 1000;

/** Request timeout on a stalled link, and the upper limit on any other. */
const TIMEOUT_MS_MAX = 10_000;

/** Number of unanswered requests that are remembered, so that late answers can be timed. */
const REQUESTS_MAX = 128;

/** The size of a secret. */
export interface SecretSize {
  readonly wordCount: number;
  readonly bytes: number;
}

/** Checks whether a secret needs flow control. One that fits in the first window does not. */
export function needsFlowControl(secret: SecretSize): boolean {
  return encodedBytesOf(secret) > WINDOW_BYTES_INITIAL;
}

/** The number of bytes that each robot of a process may have in transit in one direction. */
export class CongestionWindow {
  readonly #robots: number;
  readonly #allowanceMs: () => number;
  #bytes = WINDOW_BYTES_INITIAL;
  #queuingMs = 0;
  #periodEndMs = -Infinity;
  #lowestDelayMs = Infinity;
  #previousLowestDelayMs = Infinity;

  /** @param allowanceMs Returns the delay above the lowest one that is not due to queuing. */
  constructor(robots: number, allowanceMs: () => number = () => 0) {
    this.#robots = robots;
    this.#allowanceMs = allowanceMs;
  }

  /** The lowest recent delay, or 0 before the first transfer. */
  get baseDelayMs(): number {
    const lowestMs = Math.min(this.#lowestDelayMs, this.#previousLowestDelayMs);
    return lowestMs === Infinity ? 0 : lowestMs;
  }

  get bytes(): number {
    const bytesMax = Math.min(WINDOW_BYTES_MAX, GROUP_WINDOW_BYTES_MAX / this.#robots);
    return Math.max(WINDOW_BYTES_MIN, Math.min(this.#bytes, bytesMax));
  }

  /** The moving average of the queuing delay. */
  get queuingMs(): number {
    return this.#queuingMs;
  }

  /**
   * Adapts the window to a completed transfer. Over one window of transfers, it is scaled by the
   * ratio of the target delay to the queuing delay, but at most doubled.
   *
   * @param delayMs Duration of the transfer. Only its excess over the lowest recent value counts,
   *   so it may include the offset between two clocks.
   */
  record(bytes: number, delayMs: number, nowMs: number): void {
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + BASE_DELAY_PERIOD_MS;
      this.#previousLowestDelayMs = this.#lowestDelayMs;
      this.#lowestDelayMs = Infinity;
    }
    this.#lowestDelayMs = Math.min(this.#lowestDelayMs, delayMs);
    const queuingMs = Math.max(0, delayMs - this.baseDelayMs - this.#allowanceMs());
    this.#queuingMs += DELAY_SAMPLE_WEIGHT * (queuingMs - this.#queuingMs);
    const gainMax = bytes < this.bytes * GROWTH_FRACTION_MIN ? 0 : 1;
    const gain = Math.min(gainMax, TARGET_DELAY_MS / queuingMs - 1);
    this.#bytes = this.bytes + (gain * bytes) / this.#robots;
  }
}

/**
 * The state of the link between a process and Redis. Its owner measures the delays below the fault
 * layer, so that neither an injected delay nor a slow peer is mistaken for congestion.
 */
export class LinkWindows {
  readonly #robots: number;
  /** Limits the updates that Redis has not acknowledged. */
  readonly upload: CongestionWindow;
  /** Limits the unanswered requests. */
  readonly download: CongestionWindow;
  /** Bytes on their way to Redis. The owner keeps this up to date. */
  uploadingBytes = 0;

  /** @param robots Number of robots in the process. */
  constructor(robots: number) {
    this.#robots = robots;
    this.upload = new CongestionWindow(robots);
    this.download = new CongestionWindow(robots, () => READ_ROUND_TRIPS * this.upload.baseDelayMs);
  }

  /**
   * Minimum time between gossip rounds, and between event reports. At their usual rate, summaries
   * and events alone would fill a slow link.
   */
  get spacingMs(): number {
    const queuingMs = Math.max(this.upload.queuingMs, this.download.queuingMs);
    return Math.min(SPACING_FACTOR * queuingMs, SPACING_MS_MAX);
  }

  /** The unused part of the upload window, which is negative if it has been exceeded. */
  get uploadBytesFree(): number {
    return this.upload.bytes * this.#robots - this.uploadingBytes;
  }
}

interface SentRequest extends UpdateRequest {
  readonly sentAtMs: number;
  /** Whether the request no longer reserves its stripes and its part of the window. */
  isExpired: boolean;
}

/** Decides which words one robot requests, and how many it sends. */
export class SecretFlowControl implements FlowControl<SecretSummary, SecretUpdate> {
  readonly #replica: SecretReplica;
  readonly #link: LinkWindows;
  readonly #random: Random;
  /** Average size of a word in an update. */
  readonly #wordBytes: number;
  /** Unanswered requests by sequence number, oldest first. */
  readonly #requests = new Map<number, SentRequest>();
  readonly #roundTripsMs: number[] = [];
  #lastMessageMs = -Infinity;
  #lastRoundMs = -Infinity;

  constructor(replica: SecretReplica, secret: SecretSize, link: LinkWindows, random: Random) {
    this.#replica = replica;
    this.#link = link;
    this.#random = random;
    this.#wordBytes = encodedBytesOf(secret) / secret.wordCount;
  }

  startRound(nowMs: number): boolean {
    // The difference is negative if the clock was set back.
    if (Math.abs(nowMs - this.#lastRoundMs) < this.#link.spacingMs) return false;
    this.#lastRoundMs = nowMs;
    return true;
  }

  request(seq: number, nowMs: number, remote?: SecretSummary): UpdateRequest | undefined {
    const { known } = this.#replica;
    if (known.full) return undefined;
    const reserved = this.#reservations(nowMs);
    const windowBytes = this.#link.download.bytes;
    // Two requests fit in the window, so that a lost one does not stop the transfer.
    const bytesMax = Math.floor(
      Math.max(this.#wordBytes, Math.min(windowBytes / 2, UPDATE_BYTES_MAX)),
    );
    if (reserved.bytes > 0 && reserved.bytes + bytesMax > windowBytes) return undefined;
    const start = randomBelow(this.#random, known.size);
    const stripes = this.#chooseStripes(start, reserved.stripes, bytesMax, remote);
    if (stripes === 0) return undefined;
    if (this.#requests.size === REQUESTS_MAX) {
      this.#requests.delete(this.#requests.keys().next().value!);
    }
    this.#requests.set(seq, { stripes, start, bytesMax, sentAtMs: nowMs, isExpired: false });
    return { stripes, start, bytesMax };
  }

  answer(remote: SecretSummary, request: UpdateRequest): SecretUpdate | undefined {
    const bytesMax = Math.min(request.bytesMax, this.#link.uploadBytesFree, UPDATE_BYTES_MAX);
    return bytesMax > 0 ? this.#replica.missing(remote, { ...request, bytesMax }) : undefined;
  }

  received(replyTo: number | undefined, nowMs: number): void {
    this.#lastMessageMs = nowMs;
    if (replyTo === undefined) return;
    const request = this.#requests.get(replyTo);
    if (request === undefined) return;
    this.#requests.delete(replyTo);
    // One answer at most doubles the timeout, because a pause or a clock jump may have delayed it.
    this.#roundTripsMs.push(Math.min(nowMs - request.sentAtMs, this.#timeoutMs(nowMs)));
    if (this.#roundTripsMs.length > ROUND_TRIP_SAMPLES) this.#roundTripsMs.shift();
  }

  /** Expires the requests that are probably lost, and sums up the others. */
  #reservations(nowMs: number): { stripes: number; bytes: number } {
    const timeoutMs = this.#timeoutMs(nowMs);
    const reserved = { stripes: 0, bytes: 0 };
    for (const request of this.#requests.values()) {
      const ageMs = nowMs - request.sentAtMs;
      // The age is negative if the clock was set back.
      request.isExpired ||= ageMs > timeoutMs || ageMs < 0;
      if (request.isExpired) continue;
      reserved.stripes |= request.stripes;
      reserved.bytes += request.bytesMax;
    }
    return reserved;
  }

  #timeoutMs(nowMs: number): number {
    // On a stalled link, the answers may be waiting in the inbox, so new requests would not help.
    if (nowMs - this.#lastMessageMs > SILENCE_MS) return TIMEOUT_MS_MAX;
    // The upper quartile ignores the few late answers of a peer that was paused.
    const sorted = this.#roundTripsMs.toSorted((a, b) => a - b);
    const roundTripMs = sorted[Math.floor(0.75 * sorted.length)] ?? ROUND_TRIP_MS_INITIAL;
    return Math.min(2 * roundTripMs + TIMEOUT_MARGIN_MS, TIMEOUT_MS_MAX);
  }

  /** Picks enough free stripes for the peer to fill an update, and returns them as a bit mask. */
  #chooseStripes(
    start: number,
    reserved: number,
    bytesMax: number,
    remote: SecretSummary | undefined,
  ): number {
    const { known } = this.#replica;
    // Without the peer's summary, assume that it has as many words as this robot.
    const availability = remote === undefined ? known.count / known.size : 1;
    let stripes = 0;
    let expectedBytes = 0;
    for (let i = 0; i < STRIPES && expectedBytes < bytesMax; i++) {
      const stripe = (start + i) % STRIPES;
      if ((reserved >>> stripe) & 1) continue;
      for (let index = stripe; index < known.size; index += STRIPES) {
        if (known.has(index) || remote?.has(index) === false) continue;
        stripes |= 1 << stripe;
        expectedBytes += availability * this.#wordBytes;
      }
    }
    return stripes >>> 0;
  }
}

/** Returns the largest size that all words together can have in a message. */
export function encodedBytesOf({ bytes, wordCount }: SecretSize): number {
  return bytes + wordCount * WORD_OVERHEAD_BYTES_MAX;
}
