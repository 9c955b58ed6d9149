/**
 * Performs the runs that an experiment's journal lacks, and shows their progress.
 *
 * @module
 */
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "../../lab/sweep/sim_thread.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { isOutageRule } from "../../lib/faults/plan.ts";
import { formatDuration, formatThousands, pluralize } from "../../lib/format.ts";
import { createProgressView } from "../../ui/terminal/progress.ts";
import { canRedraw } from "../../ui/terminal/terminal.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { heapMbOf } from "../sim/request.ts";
import type { Combination } from "./plan.ts";
import {
  type ExperimentRow,
  failedRow,
  type RowJournal,
  rowOf,
  type RunBatch,
} from "../../lab/experiment/rows.ts";

/** Performs runs in the simulator or on real robots. */
export interface ExperimentRunner {
  /** Number of runs that may be in progress at once. */
  readonly jobs: number;
  /** Performs a run. Its failure is a row, not an error. */
  run(combination: Combination, seed: number): Promise<ExperimentRow>;
  /** Ends the runs that are in progress, and releases their resources. */
  stop(): Promise<void>;
}

/** How often the progress is shown on a terminal, and in a log. */
const REDRAW_INTERVAL_MS = 200;
const LOG_INTERVAL_MS = 15_000;

/** How far a run may exceed twice its expected time before the estimate is withdrawn. */
const OVERRUN_MS = 2000;

/** Number of different failures that are reported while the experiment is still running. */
const FAILURE_NOTICES_MAX = 5;

/** The time that `sim` gets to repeat a run under churn, as a multiple of the time that it took. */
const REPEAT_TIME_FACTOR = 10;

/** Adds the missing rows of `batches`, which share a mode, to the journal until `signal` aborts. */
export async function runBatches(
  batches: readonly RunBatch[],
  runner: ExperimentRunner,
  journal: RowJournal,
  signal: AbortSignal,
): Promise<void> {
  // Going seed by seed keeps an interrupted experiment balanced, and soon times every combination.
  const pending = batches[0]!.seeds.flatMap((seed) =>
    batches.filter((batch) => !journal.get(batch, seed)).map((batch) => ({ batch, seed })),
  );
  const progress = new ExperimentProgress(batches, pending, runner.jobs);
  const queue = pending.values();
  let isStopped = signal.aborted;
  const stop = (): Promise<void> => {
    isStopped = true;
    return runner.stop();
  };
  const onAbort = (): void => void stop();
  const work = async (): Promise<void> => {
    for (const { batch, seed } of queue) {
      if (isStopped) return;
      const finish = progress.start(batch);
      const row = await runner.run(batch.combination, seed);
      if (isStopped) return;
      journal.add(batch, seed, row);
      finish(row);
    }
  };
  signal.addEventListener("abort", onAbort);
  try {
    await Promise.all(Array.from({ length: runner.jobs }, work));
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
  const { measurements, coverageMs = [], payloads, fired, violations, virtualMs } = outcome;
  if (measurements === undefined) return failedRow(violations[0]!.what);
  const { plan, faultsMs, quietMs, heal } = combination.request.series.base;
  const { timeout, deadline, "fault-duration": faultDuration } = combination.simOptions;
  const limit = `${formatDuration(virtualMs)} (${(deadline ?? faultDuration) ? "--deadline" : "--timeout"})`;
  const facts = {
    measurements,
    coverageMs,
    payloads,
    hasDiedOut: outcome.diedOut !== undefined,
    neverFired: plan.rules.filter((_, i) => !fired[i]).map(describeRule),
    notes: outcome.isStillActive ? [`gossip was still active at the time limit of ${limit}`] : [],
  };
  const row = rowOf(facts, combination, targetCoverage);
  // `sim` waits for every robot, and under churn it might do so for thousands of rounds.
  const repeatMs = 1000 * Math.ceil((REPEAT_TIME_FACTOR * (virtualMs + quietMs) + 1) / 1000);
  const mayNotEnd = heal === false && timeout === undefined && plan.rules.some(isOutageRule);
  return mayNotEnd && repeatMs < faultsMs ? { ...row, repeatTimeoutMs: repeatMs } : row;
}

interface BatchTimes {
  /** Number of runs that have not finished. */
  left: number;
  finished: number;
  finishedMs: number;
}

/** Estimates the remaining time for each combination separately, as their sizes differ widely. */
class ExperimentProgress {
  readonly #view = createProgressView(process.stderr);
  readonly #isLive = canRedraw(process.stderr, process.env);
  readonly #timer = setInterval(
    () => this.#show(),
    this.#isLive ? REDRAW_INTERVAL_MS : LOG_INTERVAL_MS,
  );
  readonly #startMs = performance.now();
  readonly #times = new Map<RunBatch, BatchTimes>();
  readonly #running = new Set<{ readonly times: BatchTimes; readonly startMs: number }>();
  readonly #reasons = new Set<string>();
  readonly #jobs: number;
  readonly #noun: string;
  readonly #total: number;
  #done: number;
  #failures = 0;

  constructor(batches: readonly RunBatch[], pending: readonly { batch: RunBatch }[], jobs: number) {
    for (const [batch, { length }] of Map.groupBy(pending, (run) => run.batch)) {
      this.#times.set(batch, { left: length, finished: 0, finishedMs: 0 });
    }
    this.#jobs = jobs;
    this.#noun = batches[0]!.mode === "real" ? "real run" : "run";
    this.#total = batches.length * batches[0]!.seeds.length;
    this.#done = this.#total - pending.length;
  }

  /** Records the start of a run, and returns the function that records its end. */
  start(batch: RunBatch): (row: ExperimentRow) => void {
    const run = { times: this.#times.get(batch)!, startMs: performance.now() };
    this.#running.add(run);
    return ({ status, notes }) => {
      this.#running.delete(run);
      run.times.left -= 1;
      run.times.finished += 1;
      run.times.finishedMs += performance.now() - run.startMs;
      this.#done += 1;
      if (status === "failed") this.#onFailure(notes[0]!);
    };
  }

  close(): void {
    clearInterval(this.#timer);
    this.#view.close();
  }

  /** Reports a new reason at once, so that the user need not wait for every run to fail. */
  #onFailure(reason: string): void {
    this.#failures += 1;
    if (this.#reasons.has(reason) || this.#reasons.size === FAILURE_NOTICES_MAX) return;
    this.#reasons.add(reason);
    this.#view.close();
    printNotice(`a ${this.#noun} failed: ${reason}`);
  }

  #show(): void {
    const elapsedMs = performance.now() - this.#startMs;
    const leftMs = this.#estimateLeftMs();
    const duration = formatDuration(1000 * Math.ceil((leftMs ?? elapsedMs) / 1000));
    const time = leftMs === undefined ? `${duration} so far` : `about ${duration} left`;
    const note = this.#failures > 0 ? `${time}, ${formatThousands(this.#failures)} failed` : time;
    // An elapsed time of 0 hides the bar's own estimate, which assumes runs of equal size.
    this.#view.show({ done: this.#done, total: this.#total, elapsedMs: 0, noun: this.#noun, note });
    if (!this.#isLive)
      printNotice(
        `${formatThousands(this.#done)} of ${pluralize(this.#total, this.#noun)}, ${note}`,
      );
  }

  /**
   * Gives no estimate until every combination has finished a run. The time of one says little about
   * another, because startup dominates small runs.
   */
  #estimateLeftMs(): number | undefined {
    const all = [...this.#times.values()];
    if (all.some(({ finished }) => finished === 0)) return undefined;
    let workMs = all.reduce((sum, times) => sum + times.left * meanRunMs(times), 0);
    for (const { times, startMs } of this.#running) {
      const spentMs = performance.now() - startMs;
      // The estimate has turned out wrong, so nothing is known until this run has finished.
      if (spentMs > 2 * meanRunMs(times) + OVERRUN_MS) return undefined;
      workMs -= Math.min(spentMs, meanRunMs(times));
    }
    return workMs > 0 ? workMs / Math.min(this.#jobs, this.#total - this.#done) : undefined;
  }
}

function meanRunMs({ finished, finishedMs }: BatchTimes): number {
  return finishedMs / finished;
}
