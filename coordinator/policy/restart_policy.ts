/**
 * Restart policy for crashed robots: exponential backoff with jitter and a restart budget.
 *
 * @module
 */
import type { Random } from "../../lib/random.ts";

/** Delay before the first restart. */
export const BACKOFF_MS_MIN = 100;

/** Maximum restart delay. */
export const BACKOFF_MS_MAX = 5000;

/** Uptime after which a robot is considered healthy and its backoff resets. */
export const HEALTHY_MS = 1000;

/**
 * Maximum number of consecutive crashes shortly after startup. A robot that exceeds this limit is
 * no longer restarted. With backoff, reaching the limit takes about 50 s.
 */
export const EARLY_CRASHES_MAX = 15;

/**
 * Returns the shortest safe interval between random kills. At this interval, robots stay up for
 * `HEALTHY_MS` on average.
 *
 * With more frequent kills, restarts back off and the run may never finish.
 */
export function killEveryMsMin(robots: number): number {
  return Math.ceil(HEALTHY_MS / robots);
}

/** Tracks the crashes of one robot. */
export class RestartPolicy {
  #earlyCrashes = 0;

  /**
   * Records a crash and returns the restart delay in milliseconds. Returns `undefined` after too
   * many consecutive early crashes. Uses exponential backoff with 50% jitter to avoid synchronized
   * restarts.
   */
  recordCrash(uptimeMs: number, random: Random): number | undefined {
    this.#earlyCrashes = uptimeMs >= HEALTHY_MS ? 0 : this.#earlyCrashes + 1;
    if (this.#earlyCrashes > EARLY_CRASHES_MAX) return undefined;
    const exponent = Math.max(0, this.#earlyCrashes - 1);
    const backoffMs = Math.min(BACKOFF_MS_MIN * 2 ** exponent, BACKOFF_MS_MAX);
    return Math.round(backoffMs * (0.5 + random() / 2));
  }
}
