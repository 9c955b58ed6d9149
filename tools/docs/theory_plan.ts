/**
 * Defines the trials for docs/results/theory.md.
 *
 * @module
 */
import { EXCHANGES, type Exchange } from "../../robots/protocols/anti_entropy.ts";
import { type Trial, type LossOf, type Timing, TIMINGS } from "./theory_trials.ts";

export interface Loss {
  readonly loss: number;
  readonly lossOf: LossOf;
}

export const NO_LOSS: Loss = { loss: 0, lossOf: "messages" };
export const UPDATES_LOST: Loss = { loss: 0.3, lossOf: "updates" };
const MESSAGES_LOST: Loss = { loss: 0.3, lossOf: "messages" };

/** Message loss settings for the tables and the cluster-size charts. */
export const LOSSES: readonly Loss[] = [NO_LOSS, UPDATES_LOST, MESSAGES_LOST];

/** Loss rates sampled in the loss chart. */
export const LOSS_RATES: readonly number[] = [0, 0.1, 0.2, 0.3, 0.4, 0.5];

/** Secret lengths in words for the multi-rumor trials. Each word is one rumor. */
export const WORD_COUNTS: readonly number[] = [1, 8, 64, 512];

/**
 * Specifies which cluster sizes to measure and how many seeds to run for each. The number of seeds
 * is odd so that the median comes from an actual run.
 */
export interface Plan {
  /** Number of seeds to run for each cluster size. */
  readonly seeds: ReadonlyMap<number, number>;
  /** Number of robots for the message loss chart. */
  readonly lossRobots: number;
  /** Robot count for the trials with multiple rumors. */
  readonly wordRobots: number;
}

/** The full set of trials for the theory page. Running it takes about five minutes on one core. */
export const FULL_PLAN: Plan = {
  seeds: new Map([
    [100, 51],
    [1000, 11],
    [10_000, 3],
    [100_000, 1],
  ]),
  lossRobots: 1000,
  wordRobots: 10_000,
};

export const QUICK_PLAN: Plan = {
  seeds: new Map([
    [100, 5],
    [1000, 3],
  ]),
  lossRobots: 100,
  wordRobots: 1000,
};

/** Creates a trial that spreads a single rumor. */
export function singleRumorTrial(
  timing: Timing,
  robots: number,
  exchange: Exchange,
  { loss, lossOf }: Loss,
  seeds = 1,
): Trial {
  return { timing, robots, words: 1, exchange, loss, lossOf, seeds };
}

/** Lists the trials of a plan. The list may contain duplicates. */
export function trialsOf(plan: Plan): Trial[] {
  return TIMINGS.flatMap((timing) => {
    const overRobots = [...plan.seeds].flatMap(([robots, seeds]) =>
      LOSSES.flatMap((loss) =>
        EXCHANGES.map((exchange) => singleRumorTrial(timing, robots, exchange, loss, seeds)),
      ),
    );
    const overLoss = LOSS_RATES.flatMap((loss) =>
      (["messages", "updates"] as const).flatMap((lossOf) =>
        EXCHANGES.map((exchange) =>
          singleRumorTrial(
            timing,
            plan.lossRobots,
            exchange,
            { loss, lossOf },
            plan.seeds.get(plan.lossRobots),
          ),
        ),
      ),
    );
    const overWords = WORD_COUNTS.map((words) => ({
      ...singleRumorTrial(
        timing,
        plan.wordRobots,
        "push-pull",
        NO_LOSS,
        plan.seeds.get(plan.wordRobots),
      ),
      words,
    }));
    return [...overRobots, ...overLoss, ...overWords];
  });
}
