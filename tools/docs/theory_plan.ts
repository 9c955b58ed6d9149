/**
 * Defines the trials for docs/results/theory.md.
 *
 * @module
 */
import type { LossOf } from "../../lab/simulator/world/secret/vector_loss.ts";
import { EXCHANGES, type Exchange } from "../../robots/engine/robot.ts";
import type { Trial } from "./theory_trials.ts";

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
  /** Number of seeds to run for each cluster size in the synchronous model. */
  readonly rounds: ReadonlyMap<number, number>;
  /** Number of seeds to run for each cluster size in the asynchronous model. */
  readonly robots: ReadonlyMap<number, number>;
  /** Number of robots for the message loss chart. */
  readonly lossRobots: number;
  /** Robot count for the trials with multiple rumors. */
  readonly wordRobots: number;
}

/** The full set of trials for docs/results/theory.md. Running it takes a few minutes on two cores. */
export const FULL_PLAN: Plan = {
  rounds: new Map([
    [100, 101],
    [1000, 51],
    [10_000, 25],
    [100_000, 9],
    [1_000_000, 3],
  ]),
  robots: new Map([
    [100, 51],
    [1000, 25],
    [10_000, 9],
    [100_000, 3],
  ]),
  lossRobots: 10_000,
  wordRobots: 10_000,
};

export const QUICK_PLAN: Plan = {
  rounds: new Map([
    [100, 11],
    [1000, 5],
    [10_000, 3],
    [100_000, 1],
  ]),
  robots: new Map([
    [100, 5],
    [1000, 3],
    [10_000, 1],
  ]),
  lossRobots: 1000,
  wordRobots: 1000,
};

/** Creates a trial that spreads a single rumor. */
export function singleRumorTrial(
  model: Trial["model"],
  robots: number,
  exchange: Exchange,
  { loss, lossOf }: Loss,
  seeds = 1,
): Trial {
  return { model, robots, words: 1, exchange, loss, lossOf, seeds };
}

/** Lists the trials of a plan. The list may contain duplicates. */
export function trialsOf(plan: Plan): Trial[] {
  return (["rounds", "robots"] as const).flatMap((model) => {
    const seedsOf = plan[model];
    const overRobots = [...seedsOf].flatMap(([robots, seeds]) =>
      LOSSES.flatMap((loss) =>
        EXCHANGES.map((exchange) => singleRumorTrial(model, robots, exchange, loss, seeds)),
      ),
    );
    const overLoss = LOSS_RATES.flatMap((loss) =>
      (["messages", "updates"] as const).flatMap((lossOf) =>
        EXCHANGES.map((exchange) =>
          singleRumorTrial(
            model,
            plan.lossRobots,
            exchange,
            { loss, lossOf },
            seedsOf.get(plan.lossRobots),
          ),
        ),
      ),
    );
    const overWords = WORD_COUNTS.map((words) => ({
      ...singleRumorTrial(
        model,
        plan.wordRobots,
        "push-pull",
        NO_LOSS,
        seedsOf.get(plan.wordRobots),
      ),
      words,
    }));
    return [...overRobots, ...overLoss, ...overWords];
  });
}
