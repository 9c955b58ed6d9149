/**
 * Performs the runs that an experiment's journal lacks.
 *
 * @module
 */
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "../sweep/sim_thread.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { isOutageRule } from "../../lib/faults/plan.ts";
import { formatDuration } from "../../lib/format.ts";
import { heapMbOf } from "../../cli/sim/request.ts";
import type { Combination } from "../../cli/experiment/plan.ts";
import { type ExperimentRow, failedRow, rowOf } from "./rows.ts";

/** Performs runs in the simulator or on real robots. */
export interface ExperimentRunner {
  /** Number of runs that may be in progress at once. */
  readonly jobs: number;
  /** Performs a run. Its failure is a row, not an error. */
  run(combination: Combination, seed: number): Promise<ExperimentRow>;
  /** Ends the runs that are in progress, and releases their resources. */
  stop(): Promise<void>;
}

/** The time that `sim` gets to repeat a run under churn, as a multiple of the time that it took. */
const REPEAT_TIME_FACTOR = 10;

/** Simulates in the worker threads of `hearsay sim`, without the invariant checkers. */
export class SimulatedRunner implements ExperimentRunner {
  readonly jobs: number;
  readonly #targetCoverage: number;
  readonly #threadOptions: SimThreadOptions;
  readonly #threads: SimThread[] = [];
  readonly #idle: SimThread[] = [];

  constructor(combinations: readonly Combination[], targetCoverage: number) {
    const requests = combinations.map(({ request }) => request);
    // Each request allows as many workers as its simulations have room for in memory.
    this.jobs = Math.min(...requests.map(({ jobs }) => jobs));
    this.#targetCoverage = targetCoverage;
    this.#threadOptions = {
      heapMb: Math.max(...requests.map(({ series }) => heapMbOf(series.base))),
      // A thread watches for infinite loops if it starts with any protocol file.
      protocolSource: requests.find(({ protocolSource }) => protocolSource)?.protocolSource,
    };
  }

  async run(combination: Combination, seed: number): Promise<ExperimentRow> {
    const { series, protocolSource } = combination.request;
    const untilCoverage = this.#targetCoverage;
    const thread = this.#idle.pop() ?? this.#startThread();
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
      return failedRow(`the simulation failed: ${error.message}`);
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

function simulatedRow(
  outcome: SimulationOutcome,
  combination: Combination,
  targetCoverage: number,
): ExperimentRow {
  const { result, coverageMs = [], fired, violations, virtualMs } = outcome;
  if (result === undefined) return failedRow(violations[0]!.what);
  const { plan, faultsMs, quietMs, heal } = combination.request.series.base;
  const { timeout, deadline, "fault-duration": faultDuration } = combination.simOptions;
  const limit = `${formatDuration(virtualMs)} (${(deadline ?? faultDuration) ? "--deadline" : "--timeout"})`;
  const details = {
    coverageMs,
    neverFired: plan.rules.filter((_, i) => !fired[i]).map(describeRule),
    notes: outcome.isStillActive ? [`gossip was still active at the time limit of ${limit}`] : [],
  };
  const row = rowOf(result, details, combination, targetCoverage);
  // `sim` waits for every robot, and under churn it might do so for thousands of rounds.
  const repeatMs = 1000 * Math.ceil((REPEAT_TIME_FACTOR * (virtualMs + quietMs) + 1) / 1000);
  const mayNotEnd = heal === false && timeout === undefined && plan.rules.some(isOutageRule);
  return mayNotEnd && repeatMs < faultsMs ? { ...row, repeatTimeoutMs: repeatMs } : row;
}
