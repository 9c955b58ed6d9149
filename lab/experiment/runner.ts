/**
 * Performs the runs that an experiment's journal lacks.
 *
 * Simulated runs have no checkers, and stop at the target coverage.
 *
 * @module
 */
import type { PartialRun } from "../../lib/gossip/observation.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "../sweep/sim_thread.ts";
import { isOutageRule } from "../../lib/faults/plan.ts";
import { heapMbOf } from "../sweep/plan.ts";
import type { Combination, SimulatedCombination } from "./combination.ts";
import type { RowJournal } from "./journal.ts";
import {
  type ExperimentRow,
  failedRow,
  type InterruptedRun,
  rowOf,
  type RunBatch,
} from "./rows.ts";
import { availableParallelism } from "node:os";
import { simulatedFacts } from "../../results/facts.ts";

/** A row as a runner returns it. */
export interface TimedRow extends ExperimentRow {
  /** For a queued run, the time that it spent on its worker. The journal does not store it. */
  readonly durationMs?: number;
}

/** Tells how far a run has got, if it has started. It keeps its state once the run is stopped. */
export interface RunSource {
  readonly unfinished: PartialRun | undefined;
}

/** Performs runs in the simulator, on the workers of a queue, or on real robots. */
export interface ExperimentRunner {
  /** Number of runs that may be in progress at once. */
  readonly jobs: number;
  /**
   * Performs a run. Its failure is a row, not an error.
   *
   * @param watch Receives the source of the run's state so far. A queue does not know it.
   */
  run(
    combination: Combination,
    seed: number,
    watch: (source: RunSource) => void,
  ): Promise<TimedRow>;
  /** Ends the runs that are in progress, and releases their resources. */
  stop(): Promise<void>;
}

/** Follows the runs of {@linkcode runBatches}. */
export interface BatchProgress {
  /** Records the start of a run, and returns the function that records its end. */
  start(batch: RunBatch, source: RunSource): (row: ExperimentRow, durationMs?: number) => void;
  close(): void;
}

/** The time that `sim` gets to repeat a run under churn, as a multiple of the time that it took. */
const REPEAT_TIME_FACTOR = 10;

/**
 * Adds the missing rows of `batches`, which share a mode, to the journal until `signal` aborts.
 *
 * @param checkJournal Called at the start and after each run. Its error stops the other runs.
 * @returns The runs that `signal` has ended.
 */
export async function runBatches(
  batches: readonly RunBatch[],
  runner: ExperimentRunner,
  journal: RowJournal,
  progress: BatchProgress,
  signal: AbortSignal,
  checkJournal?: () => void,
): Promise<InterruptedRun[]> {
  // Going seed by seed keeps an interrupted experiment balanced, and soon times every combination.
  const pending = batches[0]!.seeds.flatMap((seed) =>
    batches.filter((batch) => !journal.get(batch, seed)).map((batch) => ({ batch, seed })),
  );
  const queue = pending.values();
  const interrupted: InterruptedRun[] = [];
  let isStopped = signal.aborted;
  const stop = (): Promise<void> => {
    isStopped = true;
    return runner.stop();
  };
  const onAbort = (): void => void stop();
  const work = async (): Promise<void> => {
    for (const { batch, seed } of queue) {
      if (isStopped) return;
      let source: RunSource | undefined;
      const finish = progress.start(batch, {
        get unfinished() {
          return source?.unfinished;
        },
      });
      const { durationMs, ...row } = await runner.run(batch.combination, seed, (given) => {
        source = given;
      });
      if (isStopped) {
        const unfinished = source?.unfinished;
        if (unfinished) interrupted.push({ batch, seed, ...unfinished });
        return;
      }
      journal.add(batch, seed, row);
      finish(row, durationMs);
      checkJournal?.();
    }
  };
  signal.addEventListener("abort", onAbort);
  try {
    checkJournal?.();
    await Promise.all(Array.from({ length: runner.jobs }, work));
    return interrupted.sort(
      (a, b) => batches.indexOf(a.batch) - batches.indexOf(b.batch) || a.seed - b.seed,
    );
  } finally {
    signal.removeEventListener("abort", onAbort);
    progress.close();
    await stop();
  }
}

/** Simulates in the worker threads of `hearsay sim`, without the invariant checkers. */
export class SimulatedRunner implements ExperimentRunner {
  readonly jobs: number;
  readonly #targetCoverage: number;
  readonly #threadOptions: SimThreadOptions;
  readonly #threads: SimThread[] = [];
  readonly #idle: SimThread[] = [];

  constructor(
    combinations: readonly SimulatedCombination[],
    targetCoverage: number,
    jobs = availableParallelism(),
  ) {
    const plans = combinations.map(({ simulation }) => simulation);
    this.jobs = Math.min(jobs, ...plans.map(({ jobsMax }) => jobsMax));
    this.#targetCoverage = targetCoverage;
    this.#threadOptions = {
      heapMb: Math.max(...plans.map(({ series }) => heapMbOf(series.base))),
      robots: Math.max(...plans.map(({ series }) => series.base.robots)),
      // A thread watches for infinite loops if it starts with any protocol file.
      protocolSource: plans.find(({ protocolSource }) => protocolSource)?.protocolSource,
    };
  }

  async run(
    combination: SimulatedCombination,
    seed: number,
    watch?: (source: RunSource) => void,
  ): Promise<ExperimentRow> {
    const { series, protocolSource } = combination.simulation;
    const untilCoverage = this.#targetCoverage;
    const thread = this.#idle.pop() ?? this.#startThread();
    watch?.(thread);
    try {
      const { outcome } = await thread.perform<"measure">({
        kind: "measure",
        series,
        seed,
        untilCoverage,
        protocolSource,
      });
      this.#idle.push(thread);
      return simulatedRow(outcome, combination, untilCoverage);
    } catch (error) {
      if (!(error instanceof WorkerExitError)) throw error;
      return failedSimulation(combination, seed, error.message);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#threads.map((thread) => thread.terminate()));
  }

  #startThread(): SimThread {
    const thread = new SimThread(this.#threadOptions);
    this.#threads.push(thread);
    return thread;
  }
}

/** Returns the row of a simulation that has ended without an outcome. */
export function failedSimulation(
  { simulation }: SimulatedCombination,
  seed: number,
  reason: string,
): ExperimentRow {
  const { name } = simulation.series.base.protocol;
  return failedRow(`the simulation of ${name} failed with seed ${seed}: ${reason}`);
}

function simulatedRow(
  outcome: SimulationOutcome,
  combination: SimulatedCombination,
  targetCoverage: number,
): ExperimentRow {
  const { result, coverageMs = [], virtualMs } = outcome;
  const {
    series,
    settings: { timeoutMs },
  } = combination.simulation;
  const { plan, faultsMs, quietMs, heal } = series.base;
  const row = rowOf(simulatedFacts(series.base, outcome), coverageMs, combination, targetCoverage);
  if (!result?.measurements || result.observation) return row;
  // `sim` waits for every robot, and under churn it might do so for thousands of rounds.
  const repeatMs = 1000 * Math.ceil((REPEAT_TIME_FACTOR * (virtualMs + quietMs) + 1) / 1000);
  const mayNotEnd = heal === false && timeoutMs === undefined && plan.rules.some(isOutageRule);
  return mayNotEnd && repeatMs < faultsMs ? { ...row, repeatTimeoutMs: repeatMs } : row;
}
