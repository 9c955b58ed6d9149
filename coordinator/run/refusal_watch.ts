/**
 * Notices when Redis refuses what a run needs (connections, writes, its user), so that the run ends
 * before its time limit. A Redis that is only away may come back.
 *
 * @module
 */
import { monotonicNowMs } from "../../robots/platform/clock.ts";
import { sleep } from "../../robots/platform/deadline.ts";
import type { RunTally } from "./observe/run_tally.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkNeeds } from "./redis_server/needs.ts";
import { RedisRefusal } from "../../robots/redis/refusal.ts";

/** Redis is not asked while robots learn: a run that has all its connections needs no more. */
const IDLE_MS = 2000;

const LOOK_MS = 500;

/** A failover or a burst of other clients passes: a refusal must last this long to end a run. */
const REFUSED_MS = 4000;

export class RefusalWatch {
  readonly #url: string;
  readonly #run: RunName;
  readonly #refused: (reason: string) => void;
  #progress = -1;
  #idleSinceMs = 0;
  #refusedSinceMs: number | undefined;
  #looking = false;

  /** @param refused Called with the reason, once it has lasted. */
  constructor(url: string, run: RunName, refused: (reason: string) => void) {
    this.#url = url;
    this.#run = run;
    this.#refused = refused;
  }

  /** Must be called often; returns at once. */
  look(tally: RunTally): void {
    const nowMs = monotonicNowMs();
    const progress = progressOf(tally);
    if (progress !== this.#progress) {
      this.#progress = progress;
      this.#idleSinceMs = nowMs;
      this.#refusedSinceMs = undefined;
    } else if (!this.#looking && nowMs - this.#idleSinceMs >= IDLE_MS) {
      this.#looking = true;
      void this.#ask();
    }
  }

  async #ask(): Promise<void> {
    try {
      await checkNeeds(this.#url, { run: this.#run });
      this.#refusedSinceMs = undefined;
    } catch (error) {
      if (error instanceof RedisRefusal) this.#note(error.message);
      else this.#refusedSinceMs = undefined;
    }
    await sleep(LOOK_MS);
    this.#looking = false;
  }

  #note(reason: string): void {
    this.#refusedSinceMs ??= monotonicNowMs();
    if (monotonicNowMs() - this.#refusedSinceMs >= REFUSED_MS) this.#refused(reason);
  }
}

/** Changes while robots learn, and while a complete one lives out its quiet period. */
function progressOf(tally: RunTally): number {
  const known = [...tally.robots.values()].reduce((sum, robot) => sum + robot.known, 0);
  return known + (tally.complete > 0 ? tally.ticks : 0);
}
