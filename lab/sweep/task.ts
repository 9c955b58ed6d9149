/**
 * Messages between the main thread and simulation workers.
 *
 * @module
 */
import type { ProtocolSource } from "../../robots/protocols/compile.ts";
import type { ObservedRound } from "../../lib/gossip/observation.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { Scenario } from "../../lib/simulation/scenario.ts";
import type { Series } from "../../lib/simulation/seeds.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import type { RecordedSimulation } from "./record.ts";

export type SimulationTask =
  /**
   * Runs simulations for `count` consecutive seeds, starting at `first`. Ends early if the stop
   * flag is set.
   */
  | {
      readonly kind: "seeds";
      readonly series: Series;
      readonly first: number;
      readonly count: number;
    }
  /** With `checked: false`, a program runs only once, instead of being checked for nondeterminism. */
  | { readonly kind: "one"; readonly scenario: Scenario; readonly checked?: boolean }
  /** Records a run. If `withoutShow` is given, the protocol's `show` must not change that outcome. */
  | {
      readonly kind: "record";
      readonly scenario: RobotScenario;
      readonly withoutShow: SimulationOutcome | undefined;
    }
  /** Runs one seed without checkers. The tasks of one worker may use different protocols. */
  | {
      readonly kind: "measure";
      readonly series: Series;
      readonly seed: number;
      readonly untilCoverage: number;
      readonly protocolSource: ProtocolSource | undefined;
    };

/** One run of a sweep, with the arguments of `Tally.add`. */
export type SeedRun = readonly [Pick<Scenario, "seed" | "plan">, SimulationOutcome];

/** A worker's response to a {@linkcode SimulationTask}. Its `kind` matches the task's `kind`. */
export type TaskResult =
  | { readonly kind: "seeds"; readonly runs: readonly SeedRun[] }
  | { readonly kind: "one"; readonly outcome: SimulationOutcome }
  | { readonly kind: "record"; readonly recorded: RecordedSimulation }
  | { readonly kind: "measure"; readonly outcome: SimulationOutcome };

/** The rounds that were observed since the last such message. They survive the worker's termination. */
export interface ObservedRounds {
  readonly kind: "observed";
  /** The value of `SIGNAL.done` during their run. */
  readonly done: number;
  readonly rows: readonly ObservedRound[];
}

/** The `workerData` passed to a simulation worker. */
export interface WorkerSettings {
  /** URL of the simulator module; see {@linkcode loadSimulator}. */
  readonly simulator: string | undefined;
  readonly protocolSource: ProtocolSource | undefined;
  /** Integers shared between the threads, indexed by {@linkcode SIGNAL}. */
  readonly signals: SharedArrayBuffer;
}

/** Layout of the integer array that the main thread shares with a worker. */
export const SIGNAL = {
  /** The main thread sets this entry to 1 to stop the worker after its current seed. */
  stop: 0,
  /** Number of seeds completed in the current task. */
  done: 1,
  /** Identifies the running call of a protocol, and is 0 between calls. */
  currentCall: 2,
  /** The round of the current run, or {@linkcode NO_ROUND}. */
  currentRound: 3,
} as const;

/** The current round between runs, and in a simulator that has no rounds. */
export const NO_ROUND = -1;
