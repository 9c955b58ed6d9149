/**
 * Detects when Redis keeps rejecting connections, writes or credentials, so that the run can fail
 * early instead of timing out. Outages are ignored because Redis may come back.
 *
 * @module
 */
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import type { RunTally } from "../progress/run_tally.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkRequirements } from "./redis_requirements.ts";
import { ReadOnlyReplicaError, RedisRejectedError } from "../../redis/errors.ts";

/**
 * How long a run must be stalled before Redis is probed. Rejected connections do not matter while
 * the run is making progress.
 */
const STALL_THRESHOLD_MS = 2000;

const PROBE_INTERVAL_MS = 500;

/**
 * How long Redis must keep rejecting requests before the run fails. This is longer than a typical
 * connection spike.
 */
const REJECTION_TIMEOUT_MS = 4000;

/** The same limit for a demoted primary. Managed services use DNS records with a TTL of 5 to 15 s. */
const READ_ONLY_TIMEOUT_MS = 15_000;

export class RejectionDetector {
  readonly #url: string;
  readonly #run: RunName;
  readonly #onRejected: (reason: string) => void;
  #progress = -1;
  #idleSinceMs = 0;
  #rejection: { readonly reason: string; readonly sinceMs: number } | undefined;
  #probing = false;

  /** @param onRejected Called with the reason if Redis keeps rejecting requests. */
  constructor(url: string, run: RunName, onRejected: (reason: string) => void) {
    this.#url = url;
    this.#run = run;
    this.#onRejected = onRejected;
  }

  /** The reason for the current rejection, even if it has not yet lasted long enough to fail. */
  get reason(): string | undefined {
    return this.#rejection?.reason;
  }

  /** Probes Redis in the background if the run has stalled. Call this method frequently. */
  check(tally: RunTally): void {
    const nowMs = monotonicNowMs();
    const progress = progressOf(tally);
    if (progress !== this.#progress) {
      this.#progress = progress;
      this.#idleSinceMs = nowMs;
      this.#rejection = undefined;
    } else if (!this.#probing && nowMs - this.#idleSinceMs >= STALL_THRESHOLD_MS) {
      this.#probing = true;
      void this.#probe();
    }
  }

  async #probe(): Promise<void> {
    try {
      await checkRequirements(this.#url, { run: this.#run });
      this.#rejection = undefined;
    } catch (error) {
      if (error instanceof RedisRejectedError) this.#recordRejection(error);
      else this.#rejection = undefined;
    }
    await sleep(PROBE_INTERVAL_MS);
    this.#probing = false;
  }

  #recordRejection(error: RedisRejectedError): void {
    const timeoutMs =
      error instanceof ReadOnlyReplicaError ? READ_ONLY_TIMEOUT_MS : REJECTION_TIMEOUT_MS;
    const sinceMs = this.#rejection?.sinceMs ?? monotonicNowMs();
    this.#rejection = { reason: error.message, sinceMs };
    if (monotonicNowMs() - sinceMs >= timeoutMs) this.#onRejected(error.message);
  }
}

/**
 * Returns a number that keeps changing while the run makes progress. It counts the words that
 * robots know. Once a robot has the whole secret, it also counts ticks, so that the final quiet
 * period does not look like a stall.
 */
function progressOf(tally: RunTally): number {
  return tally.knownWords + (tally.complete > 0 ? tally.ticks : 0);
}
