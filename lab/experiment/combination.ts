/**
 * A combination of an experiment, and the way in which real robots run it.
 *
 * @module
 */
import { hasOwnSecret } from "../../coordinator/settings/resolve.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { hasWinner } from "../../robots/protocols/choice.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import type { SettingValues } from "../../robots/settings.ts";
import type { CostPeriod, ExperimentSubject } from "../charts/summary.ts";
import type { SimulationPlan } from "../sweep/plan.ts";

/** Where the real runs of an experiment take place, and how many there are. */
export interface RealPlacement {
  /** Number of seeds to use, starting with the first. @default all */
  readonly realSeeds?: number;
  /** URL of the Redis server. */
  readonly redis?: string;
  /** Name of every run. @default a new name for each */
  readonly run?: RunName;
  /** Maximum number of robots on this machine. @default all */
  readonly hosted?: number;
}

/** One choice from each list. */
export interface Combination {
  /** The level of each factor, by the factor's name. */
  readonly levels: Readonly<Record<string, string>>;
  /** The cells of the CSV file that identify the combination, by column. */
  readonly cells: Readonly<Record<string, string | number | boolean>>;
  readonly settings: SettingValues;
  readonly simulation: SimulationPlan;
}

/** The part of a combination that is needed to simulate it, and to derive its rows. */
export type SimulatedCombination = Pick<Combination, "simulation">;

/** Returns the settings of a combination's real runs, which must be comparable to simulated ones. */
export function realSettings(combination: Combination): SettingValues {
  const { settings, simulation } = combination;
  if (!hasWinner(simulation.series.base)) return settings;
  return {
    ...(!hasOwnSecret(settings) && { words: simulation.series.base.words }),
    // Without a fault setting, a real run would have the demonstration faults.
    loss: 0,
    ...(endsAtTarget(combination) && { quietMs: 0 }),
    ...settings,
    waitForAll: true,
  };
}

/** Returns the number of a combination's robots on this machine, if that is limited. */
export function hostedRobots(
  { simulation }: Combination,
  { hosted }: RealPlacement,
): number | undefined {
  return hosted && Math.min(hosted, simulation.series.base.robots);
}

/** Runs `check`, and adds the combination to the message of a `UserError`. */
export function checkCombination<T>(levels: Combination["levels"], check: () => T): T {
  try {
    return check();
  } catch (error) {
    const texts = Object.entries(levels).map((entry) => entry.join(" "));
    if (!(error instanceof UserError) || texts.length === 0) throw error;
    throw new UserError(`with ${texts.join(", ")}: ${error.message}`, error.exitCode);
  }
}

/** Checks whether an observer measures the runs. Only in a stream can combinations differ in this. */
export function isObserved({ simulation }: Combination): boolean {
  return simulation.series.base.protocol.isObserved === true;
}

/** Checks whether the words are published over time. All combinations of an experiment agree on this. */
export function isStream({ simulation }: Combination): boolean {
  return simulation.series.base.stream !== undefined;
}

/** Returns what the runs measure about their words, which all combinations of an experiment agree on. */
export function wordSubjectOf(combination: Combination): Omit<ExperimentSubject, "observedNames"> {
  if (isStream(combination)) return { isStream: true };
  return combination.simulation.series.base.protocol.spreadsWords
    ? { hasObservedSpread: true }
    : {};
}

/** Checks whether a run ends at its target coverage. Otherwise, it lasts until gossip stops, or has a set length. */
export function endsAtTarget({ simulation }: SimulatedCombination): boolean {
  const { base } = simulation.series;
  return hasWinner(base) && base.protocol.promisesConvergence;
}

/** Returns the part of a combination's runs that their costs cover. */
export function costPeriodOf(combination: Combination): CostPeriod {
  return endsAtTarget(combination) ? "to-converge" : "total";
}
