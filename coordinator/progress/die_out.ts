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
 * Kills that never end keep resetting the counters. The ID of the latest entry in each inbox then
 * takes their place, and a process that its host has seen die need not answer.
 *
 * If permanent crashes split the graph, a protocol that promises convergence is done once the
 * survivors in each component know the same words. One wave shows that, although its answers are not
 * simultaneous: the first robot to learn another word would need a neighbor that had reported it.
 *
 * @module
 */
import type { DieOut } from "../../lib/gossip/measurements.ts";
import {
  type IdleState,
  isIdleWhileDown,
  type WaveVerdict,
} from "../../robots/redis/idle_waves.ts";
import { groupCount } from "../../robots/redis/robot_groups.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { RunCrashes } from "../../robots/redis/run_crashes.ts";
import { hasWinner, isAntiEntropy, SPLIT_ROUNDS_MAX } from "../../robots/protocols/choice.ts";
import { withoutLease } from "./liveness.ts";
import { NO_FAULTS } from "../../lib/faults/plan.ts";
import type { RobotId } from "../../lib/ids.ts";
import { LAST_ID_SCRIPT } from "../../robots/transport/inbox_scripts.ts";

/** Stands in for the answer of a process that is known to be down. */
const DOWN: IdleState = {
  isIdle: true,
  generation: 0,
  activity: 0,
  robotsComplete: 0,
  knownSum: 0,
  canWin: false,
};

/**
 * Checks whether a run needs a {@linkcode DieOutDetector}. Anti-entropy never stops gossiping, so it
 * needs one only if permanent crashes may split its graph.
 */
export function mayDieOut(config: RunConfig, crashes: RunCrashes): boolean {
  const maySplit = config.topology !== undefined && crashes.schedule.length > 0;
  return hasWinner(config) && (!isAntiEntropy(config.protocol) || maySplit);
}

export class DieOutDetector {
  readonly #store: RunStore;
  readonly #config: RunConfig;
  readonly #crashes: RunCrashes;
  /** The activity of all processes until the previous wave. */
  #previous: string | undefined;
  /** The time at which the components of a split graph first agreed. */
  #agreedAtMs: number | undefined;
  #verdict: WaveVerdict | null = null;

  constructor(store: RunStore, config: RunConfig, crashes = new RunCrashes(config)) {
    this.#store = store;
    this.#config = config;
    this.#crashes = crashes;
  }

  /** The conclusion from the latest waves, or null while gossip goes on. */
  get verdict(): WaveVerdict | null {
    return this.#verdict;
  }

  /** Adopts the verdict of the previous coordinator. */
  async resume(): Promise<void> {
    this.#verdict = await this.#store.idle.verdict();
  }

  /**
   * Evaluates the current wave if it is complete. Returns the coverage if gossip has died out and no
   * robot can win. Otherwise, the waves continue, because a crash may yet cost the last complete robot.
   *
   * @throws Error if Redis is unavailable.
   */
  async check(): Promise<DieOut | undefined> {
    const { idle, faults } = this.#store;
    const { slots } = await this.#store.poll();
    const skipsDown = isIdleWhileDown(this.#config, (await faults.get()).plan ?? NO_FAULTS);
    const states = await this.#readStates(slots, skipsDown);
    if (states === undefined) return undefined;
    const counters = skipsDown
      ? await Promise.all(slots.map((slot) => this.#lastEntryId(slot)))
      : states.map(({ generation, activity, isIdle }) => `${generation}:${activity}:${isIdle}`);
    await idle.begin();
    const previous = this.#previous;
    this.#previous = counters.join();
    if (previous === undefined) return undefined;
    const { promisesConvergence } = this.#config.protocol;
    const hasStopped = this.#previous === previous && states.every(({ isIdle }) => isIdle);
    const components = countAgreeingComponents(
      states.filter((_, i) => this.#crashes.survivorsIn(slots[i]!) > 0),
    );
    if (!hasStopped && !(components && this.#hasHadTimeToStop())) {
      // A restart can revive gossip, but it cannot join the components.
      if (!this.#verdict?.dieOut?.components || !promisesConvergence) await this.#conclude(null);
      return undefined;
    }
    const coverage = { ...this.#coverageOf(states), ...(components && { components }) };
    const dieOut = coverage.robotsComplete < this.#crashes.survivors ? coverage : null;
    await this.#conclude({ dieOut, hasStopped });
    return states.some(({ canWin }) => canWin) ? undefined : coverage;
  }

  /** Checks whether a run whose components agree may end, although its gossip goes on. */
  #hasHadTimeToStop(): boolean {
    const { protocol, gossipMs } = this.#config;
    const { sinceStartMs } = this.#store;
    this.#agreedAtMs ??= sinceStartMs;
    return (
      protocol.promisesConvergence || sinceStartMs - this.#agreedAtMs >= SPLIT_ROUNDS_MAX * gossipMs
    );
  }

  async #conclude(verdict: WaveVerdict | null): Promise<void> {
    this.#verdict = verdict;
    await this.#store.idle.setVerdict(verdict);
  }

  /** Returns the state of each process in the current wave, or `undefined` if one is unknown. */
  async #readStates(
    slots: readonly RobotId[],
    skipsDown: boolean,
  ): Promise<IdleState[] | undefined> {
    const { idle, roster, sinceStartMs } = this.#store;
    const entries = skipsDown && sinceStartMs >= 0 ? await roster.all() : undefined;
    const answers = await idle.answers(slots);
    const unknown = slots.filter(
      (slot, i) =>
        !answers[i] && !["restarting", "failed"].includes(entries?.get(slot)?.state ?? ""),
    );
    if (!unknown.every((slot) => this.#crashes.hasCrashed(slot, sinceStartMs))) return undefined;
    // A process that has crashed for good keeps its lease until its delayed messages have left.
    if ((await withoutLease(this.#store, unknown)).length < unknown.length) return undefined;
    return answers.map((answer) => answer ?? DOWN);
  }

  async #lastEntryId(slot: RobotId): Promise<string> {
    const { redis, keys } = this.#store;
    return (await redis.eval(LAST_ID_SCRIPT, 1, keys.inbox(slot, this.#config))) as string;
  }

  #coverageOf(states: readonly IdleState[]): DieOut {
    const { secret } = this.#config;
    const initial = states.slice(0, groupCount(this.#config));
    const known = initial.reduce((sum, { knownSum }) => sum + knownSum, 0);
    return {
      robotsComplete: initial.reduce((sum, { robotsComplete }) => sum + robotsComplete, 0),
      knownFraction: known / (this.#crashes.survivors * secret.wordCount),
    };
  }
}

/** Returns the number of components of a split graph, if the survivors in each know the same words. */
function countAgreeingComponents(states: readonly IdleState[]): number | undefined {
  let checksum = 0;
  for (const { agreement } of states) {
    if (agreement === undefined) return undefined;
    checksum ^= agreement.checksum;
  }
  return checksum === 0 ? states[0]?.agreement?.components : undefined;
}
