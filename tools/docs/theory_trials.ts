/**
 * Runs the rumor-spreading trials for `npm run experiments`.
 *
 * @module
 */
import { DEFAULT_SCENARIO } from "../../lab/simulator/world/scenario.ts";
import { simulate } from "../../lab/simulator/world/simulate.ts";
import { simulateVector } from "../../lab/simulator/world/secret/vector.ts";
import { type LossOf, lossPlan } from "../../lab/simulator/world/secret/vector_loss.ts";
import type { Exchange } from "../../robots/engine/robot.ts";
import { median } from "../statistics.ts";

export interface Trial {
  /**
   * Simulation model. `rounds` is a synchronous, vectorized model that sends the same messages as
   * the real engine. `robots` is an asynchronous model that simulates real robots with independent
   * timers, a 100 ms gossip interval and 1 to 10 ms of latency.
   */
  readonly model: "rounds" | "robots";
  readonly robots: number;
  readonly words: number;
  readonly exchange: Exchange;
  readonly loss: number;
  readonly lossOf: LossOf;
  /** Number of times to run the trial. The runs use the seeds 1, 2, 3 and so on. */
  readonly seeds: number;
}

export interface TrialResult {
  /** Number of gossip periods until every robot has every word of the secret. */
  readonly rounds: number;
  readonly payloads: number;
}

const ROUNDS_MAX = 5000;

/** Returns a trial's lookup key. The number of seeds is not part of the key. */
export function trialKey({ model, robots, words, exchange, loss, lossOf }: Trial): string {
  const lost = loss === 0 ? "0" : `${loss} of ${lossOf}`;
  return `${model}: ${robots} robots, ${words} words, ${exchange}, loss ${lost}`;
}

/** Measurements keyed by {@linkcode trialKey}. */
export type TrialResults = ReadonlyMap<string, TrialResult>;

/** Runs each distinct trial once and passes its result to `onResult`. */
export function runTrials(
  trials: readonly Trial[],
  onResult: (trial: Trial, measured: TrialResult) => void = () => {},
): TrialResults {
  const results = new Map<string, TrialResult>();
  for (const trial of trials) {
    const key = trialKey(trial);
    if (results.has(key)) continue;
    const measured = runTrial(trial);
    results.set(key, measured);
    onResult(trial, measured);
  }
  return results;
}

/** Runs a trial and returns the medians across seeds. @throws Error if a run does not converge. */
export function runTrial(trial: Trial): TrialResult {
  const runs = Array.from({ length: trial.seeds }, (_, i) => runOnce(trial, String(i + 1)));
  return {
    rounds: median(runs.map(({ rounds }) => rounds)),
    payloads: median(runs.map(({ payloads }) => payloads)),
  };
}

function runOnce(trial: Trial, seed: string): TrialResult {
  const { robots } = trial;
  const { rounds, payloads } =
    trial.model === "rounds" ? runSynchronous(trial, seed) : runAsynchronous(trial, seed);
  if (rounds === undefined)
    throw new Error(`trial did not converge: ${trialKey(trial)}, seed ${seed}`);
  return { rounds, payloads: payloads / robots };
}

interface Run {
  readonly rounds: number | undefined;
  readonly payloads: number;
}

function runSynchronous({ robots, words, exchange, loss, lossOf }: Trial, seed: string): Run {
  return simulateVector({ robots, words, exchange, loss, lossOf, seed, roundsMax: ROUNDS_MAX });
}

function runAsynchronous({ robots, words, exchange, loss, lossOf }: Trial, seed: string): Run {
  const scenario = {
    ...DEFAULT_SCENARIO,
    seed,
    robots,
    words,
    copies: 1,
    exchange,
    plan: lossPlan(loss, lossOf),
    convergenceRoundsMax: ROUNDS_MAX,
  };
  const outcome = simulate(scenario, { checked: false, untilConverged: true });
  const { rounds, virtualMs, payloads } = outcome;
  // Report a fractional number of gossip rounds, because rounding up would bias the result.
  return { rounds: rounds && virtualMs / scenario.gossipMs, payloads };
}
