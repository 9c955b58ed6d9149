/**
 * Detects when Redis keeps rejecting connections, writes or credentials, so that the run can fail
 * early instead of timing out. Outages are ignored because Redis may come back.
 *
 * @module
 */
import { monotonicNowMs } from "../../robots/platform/clock.ts";
import { sleep } from "../../robots/platform/deadline.ts";
import type { RunTally } from "./observe/run_tally.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkRequirements } from "./redis_server/requirements.ts";
import { RedisRejectedError } from "../../robots/redis/errors.ts";

/**
 * How long a run must be stalled before Redis is probed. Rejected connections do not matter while
 * the run is making progress.
 */
const STALL_THRESHOLD_MS = 2000;

const PROBE_INTERVAL_MS = 500;

/**
 * How long Redis must keep rejecting requests before the run fails. This is longer than a typical
 * failover or connection spike.
 */
const REJECTION_TIMEOUT_MS = 4000;

export class RejectionDetector {
  readonly #url: string;
  readonly #run: RunName;
  readonly #onRejected: (reason: string) => void;
  #progress = -1;
  #idleSinceMs = 0;
  #rejectedSinceMs: number | undefined;
  #probing = false;

  /** @param onRejected Called with the reason if Redis keeps rejecting requests. */
  constructor(url: string, run: RunName, onRejected: (reason: string) => void) {
    this.#url = url;
    this.#run = run;
    this.#onRejected = onRejected;
  }

  /** Probes Redis in the background if the run has stalled. Call this method frequently. */
  check(tally: RunTally): void {
    const nowMs = monotonicNowMs();
    const progress = progressOf(tally);
    if (progress !== this.#progress) {
      this.#progress = progress;
      this.#idleSinceMs = nowMs;
      this.#rejectedSinceMs = undefined;
    } else if (!this.#probing && nowMs - this.#idleSinceMs >= STALL_THRESHOLD_MS) {
      this.#probing = true;
      void this.#probe();
    }
  }

  async #probe(): Promise<void> {
    try {
      await checkRequirements(this.#url, { run: this.#run });
      this.#rejectedSinceMs = undefined;
    } catch (error) {
      if (error instanceof RedisRejectedError) this.#recordRejection(error.message);
      else this.#rejectedSinceMs = undefined;
    }
    await sleep(PROBE_INTERVAL_MS);
    this.#probing = false;
  }

  #recordRejection(reason: string): void {
    this.#rejectedSinceMs ??= monotonicNowMs();
    if (monotonicNowMs() - this.#rejectedSinceMs >= REJECTION_TIMEOUT_MS) this.#onRejected(reason);
  }
}

/**
 * Returns a number that keeps changing while the run makes progress. It counts the words that
 * robots know. Once a robot has the whole secret, it also counts ticks, so that the final quiet
 * period does not look like a stall.
 */
function progressOf(tally: RunTally): number {
  const known = [...tally.robots.values()].reduce((sum, robot) => sum + robot.known, 0);
  return known + (tally.complete > 0 ? tally.ticks : 0);
}
