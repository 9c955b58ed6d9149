/**
 * Detects when Redis persistently rejects connections, writes or credentials, so that the run fails
 * before its timeout. Outages are ignored because Redis may come back.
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
 * Probe only after this long without progress. A run that is progressing needs no new connections.
 */
const IDLE_MS = 2000;

const PROBE_INTERVAL_MS = 500;

/** How long rejections must persist to end the run. Failovers and connection spikes are shorter. */
const REJECTED_MS = 4000;

export class RejectionDetector {
  readonly #url: string;
  readonly #run: RunName;
  readonly #onRejected: (reason: string) => void;
  #progress = -1;
  #idleSinceMs = 0;
  #rejectedSinceMs: number | undefined;
  #probing = false;

  /** @param onRejected Called with the reason once rejections have persisted. */
  constructor(url: string, run: RunName, onRejected: (reason: string) => void) {
    this.#url = url;
    this.#run = run;
    this.#onRejected = onRejected;
  }

  /** Starts a background probe if the run has stalled. Call it frequently. */
  check(tally: RunTally): void {
    const nowMs = monotonicNowMs();
    const progress = progressOf(tally);
    if (progress !== this.#progress) {
      this.#progress = progress;
      this.#idleSinceMs = nowMs;
      this.#rejectedSinceMs = undefined;
    } else if (!this.#probing && nowMs - this.#idleSinceMs >= IDLE_MS) {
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
    if (monotonicNowMs() - this.#rejectedSinceMs >= REJECTED_MS) this.#onRejected(reason);
  }
}

/**
 * Returns a number that changes while robots learn words or a complete robot waits out its quiet
 * period.
 */
function progressOf(tally: RunTally): number {
  const known = [...tally.robots.values()].reduce((sum, robot) => sum + robot.known, 0);
  return known + (tally.complete > 0 ? tally.ticks : 0);
}
