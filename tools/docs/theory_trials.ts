/**
 * Runs the rumor-spreading trials for `npm run docs:experiments`.
 *
 * @module
 */
import { DEFAULT_SCENARIO } from "../../lab/simulator/robots/scenario.ts";
import { simulate } from "../../lab/simulator/robots/simulate.ts";
import type { Exchange } from "../../robots/protocols/anti_entropy.ts";
import { median } from "../statistics.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";

/**
 * How the robots' ticks are timed. `synchronous` robots all tick at once and finish their exchanges
 * before the next tick, as the theory assumes. `asynchronous` robots have independent timers and 1
 * to 10 ms of latency. The gossip period is 100 ms in both cases.
 */
export const TIMINGS = ["synchronous", "asynchronous"] as const;

export type Timing = (typeof TIMINGS)[number];

/** The messages that can be dropped: all of them, or only those that carry words. */
export type LossOf = "messages" | "updates";

export interface Trial {
  readonly timing: Timing;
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
export function trialKey({ timing, robots, words, exchange, loss, lossOf }: Trial): string {
  const lost = loss === 0 ? "0" : `${loss} of ${lossOf}`;
  return `${timing}: ${robots} robots, ${words} words, ${exchange}, loss ${lost}`;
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

/** Runs a trial with one seed. @throws Error if the run does not converge. */
export function runOnce(trial: Trial, seed: string): TrialResult {
  const { robots, words, exchange } = trial;
  const synchronous = trial.timing === "synchronous";
  const scenario = {
    ...DEFAULT_SCENARIO,
    seed,
    robots,
    words,
    copies: 1,
    exchange,
    // Without jitter, all summaries of a round arrive before any update, so a robot cannot forward
    // the rumor in the round in which it learns it.
    ...(synchronous && { synchronous, latencyJitterMs: 0 }),
    plan: lossPlan(trial),
    convergenceRoundsMax: ROUNDS_MAX,
  };
  const outcome = simulate(scenario, { checked: false, untilCoverage: 1 });
  if (outcome.rounds === undefined) {
    throw new Error(`trial did not converge: ${trialKey(trial)}, seed ${seed}`);
  }
  // Asynchronous rounds are fractional, because rounding up would bias the result.
  const rounds = synchronous ? outcome.rounds : outcome.virtualMs / scenario.gossipMs;
  return { rounds, payloads: outcome.payloads / robots };
}

function lossPlan({ loss, lossOf }: Trial): FaultPlan {
  if (loss === 0) return { rules: [] };
  const carrying = lossOf === "updates" ? { carrying: "update" as const } : {};
  return { rules: [{ kind: "loss", rate: loss, ...carrying }] };
}
