/**
 * Measures each strategy across replica sizes and difference counts, for the benchmark. Counts only
 * bytes and round trips, so the results are machine-independent.
 *
 * @module
 */
import { STRATEGY_NAMES, type StrategyName } from "../../crdt/reconcile/strategy.ts";
import { type Cost, ReconciliationTrial } from "./reconciliation.ts";
import { median } from "../statistics.ts";

export interface ReconciliationPlan {
  /** Replica sizes, in entries. */
  readonly sizes: readonly number[];
  /** Returns the difference sizes to test, given the number of entries in a replica. */
  readonly differences: (entries: number) => readonly number[];
}

export interface StrategyCost extends Cost {
  readonly strategy: StrategyName;
  readonly entries: number;
  readonly differences: number;
}

/**
 * Number of trials per measurement. The median is used, because the cost of some strategies depends
 * on which entries differ.
 */
const TRIAL_COUNT = 15;
/** Strategies whose cost does not depend on which IDs differ. */
const FIXED_COST_STRATEGIES: readonly StrategyName[] = ["full_state", "digest"];
/**
 * If at least this many entries differ, only one trial is run. Large trials are slow, and their
 * results barely vary.
 */
const SINGLE_TRIAL_THRESHOLD = 10_000;

/**
 * Yields a measurement for each replica size, difference count and strategy.
 *
 * @param progress Called with a description of each step.
 */
export function* measureStrategies(
  plan: ReconciliationPlan,
  progress: (step: string) => void = () => {},
): Generator<StrategyCost> {
  for (const entries of plan.sizes) {
    progress(`two replicas of ${entries} entries`);
    const trial = new ReconciliationTrial(entries);
    // Skip duplicates. An absolute count (1,000) can equal a relative count (10% of 10,000).
    for (const differences of new Set(plan.differences(entries))) {
      for (const strategy of STRATEGY_NAMES) {
        progress(`${entries} entries, ${differences} differences, ${strategy}`);
        yield {
          strategy,
          entries,
          differences,
          ...medianCost(trial, strategy, differences),
        };
      }
    }
  }
}

function medianCost(trial: ReconciliationTrial, strategy: StrategyName, differences: number): Cost {
  const varies =
    differences > 0 &&
    differences < SINGLE_TRIAL_THRESHOLD &&
    !FIXED_COST_STRATEGIES.includes(strategy);
  const count = varies ? TRIAL_COUNT : 1;
  const costs = Array.from({ length: count }, (_, i) => trial.run(strategy, differences, i));
  return {
    overheadBytes: median(costs.map((cost) => cost.overheadBytes)),
    discoveryBytes: median(costs.map((cost) => cost.discoveryBytes)),
    missingBytes: median(costs.map((cost) => cost.missingBytes)),
    messages: median(costs.map((cost) => cost.messages)),
    discoveryTrips: median(costs.map((cost) => cost.discoveryTrips)),
    trips: median(costs.map((cost) => cost.trips)),
    exchanges: median(costs.map((cost) => cost.exchanges)),
  };
}
