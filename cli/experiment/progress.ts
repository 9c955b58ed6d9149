/**
 * Shows the progress of an experiment.
 *
 * @module
 */
import { formatDuration, formatThousands, pluralize } from "../../lib/format.ts";
import { describeCurrentRounds } from "../../lib/gossip/observation.ts";
import { createProgressView, LOG_INTERVAL_MS, LONG_RUN_MS } from "../../ui/terminal/progress.ts";
import { canRedraw } from "../../ui/terminal/terminal.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { isObserved } from "../../lab/experiment/combination.ts";
import type { RowJournal } from "../../lab/experiment/journal.ts";
import { type ExperimentRow, type RunBatch } from "../../lab/experiment/rows.ts";
import type { BatchProgress, RunSource } from "../../lab/experiment/runner.ts";
import type { QueueStatus } from "../../lab/queue/queue_runner.ts";
import { ownCommand } from "../../lib/platform/own_command.ts";
import { hasValues } from "../../lab/charts/summary.ts";
import type { RunVerdict } from "../../lib/gossip/result.ts";

/** How often the progress is shown on a terminal. */
const REDRAW_INTERVAL_MS = 200;

/** How far a run may exceed twice its expected time before the estimate is withdrawn. */
const OVERRUN_MS = 2000;

/** Time without a worker after which a notice says so. A running worker joins within two seconds. */
const NO_WORKER_NOTICE_MS = 4000;

/** The properties of a runner that the progress depends on. Only a queue has a status. */
interface RunnerState {
  readonly jobs: number;
  readonly status?: QueueStatus;
}

interface BatchTimes {
  /** Number of runs that have not finished. */
  left: number;
  finished: number;
  finishedMs: number;
}

/** Estimates the remaining time for each combination separately, as their sizes differ widely. */
export class ExperimentProgress implements BatchProgress {
  readonly #view = createProgressView(process.stderr);
  readonly #isLive = canRedraw(process.stderr, process.env);
  readonly #timer = setInterval(
    () => this.#show(),
    this.#isLive ? REDRAW_INTERVAL_MS : LOG_INTERVAL_MS,
  );
  readonly #queueTimer: NodeJS.Timeout | undefined;
  readonly #startMs = performance.now();
  readonly #times = new Map<RunBatch, BatchTimes>();
  readonly #running = new Set<{
    readonly times: BatchTimes;
    readonly startMs: number;
    readonly source: RunSource;
  }>();
  readonly #failureCodes = new Set<string>();
  readonly #runner: RunnerState;
  readonly #noun: string;
  readonly #total: number;
  #done = 0;
  #failures = 0;

  constructor(batches: readonly RunBatch[], journal: RowJournal, runner: RunnerState) {
    for (const batch of batches) {
      const done = journal.rowsOf(batch).length;
      const left = batch.seeds.length - done;
      if (left > 0) this.#times.set(batch, { left, finished: 0, finishedMs: 0 });
      this.#done += done;
    }
    this.#runner = runner;
    if (runner.status) {
      const notices = new QueueNotices();
      this.#queueTimer = setInterval(() => {
        for (const notice of notices.update(runner.status!)) this.#notify(notice);
      }, REDRAW_INTERVAL_MS);
    }
    this.#noun = batches[0]!.mode === "real" ? "real run" : "run";
    this.#total = batches.length * batches[0]!.seeds.length;
  }

  start(batch: RunBatch, source: RunSource): (row: ExperimentRow, durationMs?: number) => void {
    const run = { times: this.#times.get(batch)!, startMs: performance.now(), source };
    // A queued run starts later, when a worker takes it.
    if (!this.#runner.status) this.#running.add(run);
    return ({ status, notes, verdict }, durationMs = performance.now() - run.startMs) => {
      this.#running.delete(run);
      run.times.left -= 1;
      run.times.finished += 1;
      run.times.finishedMs += durationMs;
      this.#done += 1;
      if (!hasValues(status)) this.#onFailure(batch, verdict!, notes[0]!);
    };
  }

  close(): void {
    clearInterval(this.#timer);
    clearInterval(this.#queueTimer);
    this.#view.close();
  }

  /** Reports a new cause at once, so that the user need not wait for every run to fail. */
  #onFailure({ mode, combination }: RunBatch, verdict: RunVerdict, reason: string): void {
    this.#failures += 1;
    // Unless a run succeeds, `firstRunsCheck` is about to end the experiment with this error.
    if (mode === "simulated" && isObserved(combination) && this.#failures === this.#done) return;
    const { code } = verdict.caveats[0]!;
    if (this.#failureCodes.has(code)) return;
    this.#failureCodes.add(code);
    this.#notify(
      `a ${this.#noun} ${verdict.status === "failed" ? "failed" : "is inconclusive"}: ${reason}`,
    );
  }

  #notify(message: string): void {
    this.#view.close();
    printNotice(message);
  }

  #show(): void {
    const elapsedMs = performance.now() - this.#startMs;
    const leftMs = this.#estimateLeftMs();
    const duration = formatDuration(1000 * Math.ceil((leftMs ?? elapsedMs) / 1000));
    const time = leftMs === undefined ? `${duration} so far` : `about ${duration} left`;
    const { status } = this.#runner;
    const failures = this.#failures > 0 && `${formatThousands(this.#failures)} failed`;
    const longRuns = [...this.#running]
      .filter(({ startMs }) => performance.now() - startMs >= LONG_RUN_MS)
      .flatMap(({ source }) => source.unfinished ?? []);
    const rounds = describeCurrentRounds(longRuns);
    const note = [status && describeWorkers(status), rounds, time, failures]
      .filter(Boolean)
      .join(", ");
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
    const { status } = this.#runner;
    const jobs = status?.threads ?? this.#runner.jobs;
    if (jobs === 0 || status?.isWaitingForRedis) return undefined;
    const all = [...this.#times.values()];
    if (all.some(({ finished }) => finished === 0)) return undefined;
    let workMs = all.reduce((sum, times) => sum + times.left * meanRunMs(times), 0);
    for (const { times, startMs } of this.#running) {
      const spentMs = performance.now() - startMs;
      // The estimate has turned out wrong, so nothing is known until this run has finished.
      if (spentMs > 2 * meanRunMs(times) + OVERRUN_MS) return undefined;
      workMs -= Math.min(spentMs, meanRunMs(times));
    }
    return workMs > 0 ? workMs / Math.min(jobs, this.#total - this.#done) : undefined;
  }
}

/** Turns the changes of a queue's status into messages. */
class QueueNotices {
  #previous: QueueStatus = { workers: [], threads: 0, isWaitingForRedis: false, losses: 0 };
  #noWorkerAtMs = performance.now() + NO_WORKER_NOTICE_MS;

  *update(status: QueueStatus): Generator<string> {
    const previous = this.#previous;
    this.#previous = status;
    if (status.isWaitingForRedis && !previous.isWaitingForRedis)
      yield "Redis is not responding; waiting for it";
    if (status.losses > previous.losses)
      yield "Redis has lost data; queuing the unfinished runs again";
    const earlier = new Map(previous.workers.map((worker) => [worker.id, worker]));
    for (const worker of status.workers) {
      const before = earlier.get(worker.id);
      earlier.delete(worker.id);
      if (!before || describeAnswer(before) !== describeAnswer(worker))
        yield describeAnswer(worker);
    }
    for (const worker of earlier.values())
      if ("threads" in worker) yield `a worker on ${worker.hostName} has left`;
    if (status.workers.length > 0 || status.isWaitingForRedis) {
      this.#noWorkerAtMs = performance.now() + NO_WORKER_NOTICE_MS;
    } else if (performance.now() >= this.#noWorkerAtMs) {
      this.#noWorkerAtMs = Infinity;
      yield `there is no worker; start one on any machine with '${ownCommand("worker")}' and the same --redis`;
    }
  }
}

function describeAnswer(worker: QueueStatus["workers"][number]): string {
  return "threads" in worker
    ? `a worker on ${worker.hostName} has joined with ${pluralize(worker.threads, "thread")}`
    : `a worker on ${worker.hostName} cannot take part: ${worker.refusal}`;
}

function describeWorkers({ workers, isWaitingForRedis }: QueueStatus): string {
  if (isWaitingForRedis) return "waiting for Redis";
  const count = workers.filter((worker) => "threads" in worker).length;
  return count === 0 ? "no workers" : pluralize(count, "worker");
}

function meanRunMs({ finished, finishedMs }: BatchTimes): number {
  return finishedMs / finished;
}
