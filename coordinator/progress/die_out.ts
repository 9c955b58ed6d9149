/**
 * Detects that gossip has died out, with two waves (Mattern, "Algorithms for distributed termination
 * detection", 1987).
 *
 * A process answers a wave only while its robots are up and idle, it holds no message, and its inbox
 * is empty. If every process has the same counter twice, none did anything in between. At the start
 * of the second wave, all were therefore idle, and any message in Redis would have been found. The
 * inboxes replace Mattern's counts of sent and received messages, which faults would unbalance.
 * A process that is paused, frozen or dead does not answer, so silence never ends a run.
 *
 * @module
 */
import type { DieOut } from "../../lib/gossip/measurements.ts";
import type { IdleState } from "../../robots/redis/idle_waves.ts";
import { groupCount } from "../../robots/redis/robot_groups.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";

export class DieOutDetector {
  readonly #store: RunStore;
  readonly #config: RunConfig;
  /** The generations and activity counters in the previous wave. */
  #previous: string | undefined;
  #dieOut: DieOut | null = null;

  constructor(store: RunStore, config: RunConfig) {
    this.#store = store;
    this.#config = config;
  }

  /** The coverage of the initial robots, if gossip has died out before reaching all of them. */
  get dieOut(): DieOut | null {
    return this.#dieOut;
  }

  /** Adopts the verdict of the previous coordinator. */
  async resume(): Promise<void> {
    this.#dieOut = await this.#store.idle.dieOut();
  }

  /**
   * Evaluates the current wave if it is complete. Returns the coverage if gossip has died out and no
   * robot can win. Otherwise, the waves continue, because a crash may yet cost the last complete robot.
   *
   * @throws Error if Redis is unavailable.
   */
  async check(): Promise<DieOut | undefined> {
    const { idle } = this.#store;
    const states = await idle.answers((await this.#store.poll()).slots);
    if (states === undefined) return undefined;
    await idle.begin();
    const previous = this.#previous;
    this.#previous = states.map(({ generation, activity }) => `${generation}:${activity}`).join();
    if (previous === undefined) return undefined;
    const coverage = this.#previous === previous ? this.#coverageOf(states) : undefined;
    this.#dieOut = coverage && coverage.robotsComplete < this.#config.robots ? coverage : null;
    await idle.setDieOut(this.#dieOut);
    return states.some(({ canWin }) => canWin) ? undefined : coverage;
  }

  #coverageOf(states: readonly IdleState[]): DieOut {
    const { robots, secret } = this.#config;
    const initial = states.slice(0, groupCount(this.#config));
    const known = initial.reduce((sum, { knownSum }) => sum + knownSum, 0);
    return {
      robotsComplete: initial.reduce((sum, { robotsComplete }) => sum + robotsComplete, 0),
      knownFraction: known / (robots * secret.wordCount),
    };
  }
}
