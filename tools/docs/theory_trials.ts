/**
 * Trials of one rumour or several among robots: what `npm run experiments` measures.
 *
 * @module
 */
import { DEFAULT_SCENARIO } from "../../coordinator/simulator/world/scenario.ts";
import { simulate } from "../../coordinator/simulator/world/simulate.ts";
import { simulateVector } from "../../coordinator/simulator/world/secret/vector.ts";
import { type LossOf, lossPlan } from "../../coordinator/simulator/world/secret/vector_loss.ts";
import type { Exchange } from "../../robots/engine/robot.ts";

export interface Trial {
  /**
   * `rounds`: synchronous rounds, as in theory (the vectorized model, which equals the engine to
   * the last message). `robots`: real robots in the simulator, with independent ticks and messages
   * that take 1 to 10 ms of a period of 100 ms.
   */
  readonly world: "rounds" | "robots";
  readonly robots: number;
  readonly words: number;
  readonly exchange: Exchange;
  readonly loss: number;
  readonly lossOf: LossOf;
  /** Runs, with the seeds 1, 2 and so on. */
  readonly seeds: number;
}

export interface Measured {
  /** Gossip periods until every robot knows everything. */
  readonly rounds: number;
  readonly payloads: number;
}

const ROUNDS_MAX = 5000;

/** The same for equal trials, however often they are run. */
export function trialKey({ world, robots, words, exchange, loss, lossOf }: Trial): string {
  const lost = loss === 0 ? "0" : `${loss} of ${lossOf}`;
  return `${world}: ${robots} robots, ${words} words, ${exchange}, loss ${lost}`;
}

/** By {@linkcode trialKey}. */
export type Findings = ReadonlyMap<string, Measured>;

/** Runs each of `trials` once; `done` receives each result. */
export function runTrials(
  trials: readonly Trial[],
  done: (trial: Trial, measured: Measured) => void = () => {},
): Findings {
  const findings = new Map<string, Measured>();
  for (const trial of trials) {
    const key = trialKey(trial);
    if (findings.has(key)) continue;
    const measured = runTrial(trial);
    findings.set(key, measured);
    done(trial, measured);
  }
  return findings;
}

/** @throws Error when robots did not agree: there is nothing to draw then. */
export function runTrial(trial: Trial): Measured {
  const runs = Array.from({ length: trial.seeds }, (_, i) => runOnce(trial, String(i + 1)));
  return {
    rounds: median(runs.map(({ rounds }) => rounds)),
    payloads: median(runs.map(({ payloads }) => payloads)),
  };
}

function runOnce(trial: Trial, seed: string): Measured {
  const { robots } = trial;
  const { rounds, payloads } = trial.world === "rounds" ? inRounds(trial, seed) : live(trial, seed);
  if (rounds === undefined) throw new Error(`no agreement: ${trialKey(trial)}, seed ${seed}`);
  return { rounds, payloads: payloads / robots };
}

interface Run {
  readonly rounds: number | undefined;
  readonly payloads: number;
}

function inRounds({ robots, words, exchange, loss, lossOf }: Trial, seed: string): Run {
  return simulateVector({ robots, words, exchange, loss, lossOf, seed, roundsMax: ROUNDS_MAX });
}

function live({ robots, words, exchange, loss, lossOf }: Trial, seed: string): Run {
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
  // Whole periods would round every course up.
  return { rounds: rounds && virtualMs / scenario.gossipMs, payloads };
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]!;
}
