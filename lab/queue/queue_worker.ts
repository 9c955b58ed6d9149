/**
 * Simulates the queued runs of experiments. The process starts a BullMQ worker for each experiment
 * that it accepts, so it never takes a job that it cannot run.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { once, setMaxListeners } from "node:events";
import { type Job, UnrecoverableError, WaitingError, Worker } from "bullmq";
import { sleep, withDeadline } from "../../lib/platform/deadline.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import { explainError, ignoreOutage, rejectionReason } from "../../robots/redis/errors.ts";
import { EXPERIMENT_QUEUE_PREFIX } from "../../robots/redis/keys.ts";
import { readCodeHash } from "../experiment/code_hash.ts";
import type { ExperimentRow } from "../experiment/rows.ts";
import { usableMemoryBytes } from "../sweep/plan.ts";
import {
  admit,
  type AdmittedExperiment,
  checkCode,
  WorkerCapacity,
  type WorkerResources,
} from "./admission.ts";
import {
  ANNOUNCE_INTERVAL_MS,
  CLEANUP_TIMEOUT_MS,
  type ExperimentAnnouncement,
  parseWith,
  QueueStore,
  runRequest,
  type WorkerAnnouncement,
} from "./store.ts";

/** Duration of a job's lock. The run of a killed or frozen worker is repeated after this time. */
const LOCK_MS = 15_000;

/** Interval of BullMQ's lock renewals, checks for stalled jobs, and retries after an outage. */
const MAINTENANCE_INTERVAL_MS = 2000;

/**
 * Number of workers that a run may lose before it has a worker to itself. A run that kills its
 * worker also stalls the runs beside it, so only the loss of a worker that ran nothing else fails it.
 */
const SHARED_STALLS_MAX = 2;

/** The BullMQ progress of a job that has a worker to itself. */
const RUNNING_ALONE = "running alone";

export interface QueueWorkerOptions {
  /** Paths of the protocol files that experiments may use. They are read again for each one. */
  readonly protocolPaths: readonly string[];
  /** Maximum number of runs at once, over all experiments. */
  readonly jobs: number;
  readonly hostName: string;
  readonly logger: Logger;
}

type Answer = WorkerAnnouncement["answers"][string];

export class QueueWorker {
  readonly #id = randomBytes(8).toString("hex");
  readonly #options: QueueWorkerOptions;
  readonly #codeHash = readCodeHash();
  readonly #memoryBytes = usableMemoryBytes();
  readonly #capacity = new WorkerCapacity();
  /** The experiments that Redis listed most recently. */
  #listed = new Set<string>();
  readonly #answers = new Map<string, Answer>();
  /** For each experiment that the worker attends to, a promise that resolves when it has left. */
  readonly #attended = new Map<string, Promise<void>>();

  /** @throws UserError (exit code 2) if a protocol file is unusable. */
  constructor(options: QueueWorkerOptions) {
    this.#options = options;
    this.#readResources();
  }

  /**
   * Works until `stop` aborts, and then returns the unfinished runs to their queues.
   *
   * @throws UserError if hearsay's own files have changed since the worker started.
   */
  async run(redisUrl: string, stop: AbortSignal): Promise<void> {
    const { hostName, logger } = this.#options;
    const failure = new AbortController();
    const signal = AbortSignal.any([stop, failure.signal]);
    const redis = connect(redisUrl, { name: "hearsay-worker" });
    const store = new QueueStore(redis);
    let problem: string | undefined;
    await whenReady(redis).catch(ignoreOutage);
    while (!signal.aborted) {
      try {
        const answers = Object.fromEntries(this.#answers);
        const experiments = await store.announceWorker({ id: this.#id, hostName, answers });
        if (problem !== undefined) logger.info({ event: "redis-available" });
        problem = undefined;
        this.#listed = new Set(experiments.map(({ id }) => id));
        for (const experiment of experiments.filter(({ id }) => !this.#attended.has(id))) {
          const attended = this.#attend(experiment, store, redisUrl, signal)
            .catch(ignoreOutage)
            .catch((error) => failure.abort(error))
            .finally(() => {
              this.#attended.delete(experiment.id);
              this.#answers.delete(experiment.id);
            });
          this.#attended.set(experiment.id, attended);
        }
      } catch (error) {
        const reason = rejectionReason(error) ?? explainError(error);
        if (reason !== problem) logger.warn({ event: "redis-unavailable", reason });
        problem = reason;
      }
      await sleep(ANNOUNCE_INTERVAL_MS);
    }
    await Promise.allSettled([...this.#attended.values(), store.removeWorker(this.#id)]);
    await close(redis);
    failure.signal.throwIfAborted();
  }

  /** Accepts or refuses an experiment, and returns when the worker has nothing more to do for it. */
  async #attend(
    experiment: ExperimentAnnouncement,
    store: QueueStore,
    redisUrl: string,
    signal: AbortSignal,
  ): Promise<void> {
    // New threads would load the new code, and their rows would pass for those of the old code.
    if (readCodeHash() !== this.#codeHash)
      throw new UserError("hearsay has changed since this worker started; start it again");
    const { id } = experiment;
    const logger = this.#options.logger.child({ experiment: id, from: experiment.hostName });
    const isWanted = (): boolean => this.#listed.has(id) && !signal.aborted;
    let lastRefusal: string | undefined;
    const refuse = ({ message: refusal }: Error): undefined => {
      if (refusal !== lastRefusal) logger.warn({ event: "experiment-refused", reason: refusal });
      lastRefusal = refusal;
      this.#answers.set(id, { refusal });
    };
    let resources: WorkerResources;
    // The user may copy the right protocol file to this machine while the experiment waits.
    for (;;) {
      try {
        resources = this.#readResources();
        checkCode(experiment, resources);
        break;
      } catch (error) {
        refuse(error as Error);
      }
      await sleep(ANNOUNCE_INTERVAL_MS);
      if (!isWanted()) return;
    }
    const json = await store.readSettings(id);
    if (json === undefined) return;
    const admitted = await admit(json, resources).catch(refuse);
    if (admitted === undefined) return waitWhile(isWanted);
    const { jobs } = admitted.runner;
    this.#answers.set(id, { jobs });
    logger.info({ event: "experiment-joined", jobs });
    const consumer = new RunConsumer(admitted, this.#capacity, logger, signal);
    const runs = await consumer.consume(id, redisUrl, isWanted);
    logger.info({ event: "experiment-left", runs });
  }

  #readResources(): WorkerResources {
    const { protocolPaths, jobs } = this.#options;
    const sources = protocolPaths.map((path) => readProtocolFile(path));
    return { codeHash: this.#codeHash, sources, memoryBytes: this.#memoryBytes, jobs };
  }
}

/** Processes the jobs of one experiment. */
class RunConsumer {
  readonly #experiment: AdmittedExperiment;
  readonly #capacity: WorkerCapacity;
  readonly #logger: Logger;
  readonly #lockLoss = new AbortController();
  /** Cancels the runs that are in progress. */
  readonly #signal: AbortSignal;

  constructor(
    experiment: AdmittedExperiment,
    capacity: WorkerCapacity,
    logger: Logger,
    stop: AbortSignal,
  ) {
    this.#experiment = experiment;
    this.#capacity = capacity;
    this.#logger = logger;
    this.#signal = AbortSignal.any([stop, this.#lockLoss.signal]);
    // Each run adds a listener, and Node.js would report more than ten as a leak.
    setMaxListeners(0, this.#signal);
  }

  /** Takes jobs while `isWanted` holds and no lock is lost. Returns the number of finished runs. */
  async consume(queueName: string, redisUrl: string, isWanted: () => boolean): Promise<number> {
    if (!isWanted()) return 0;
    const { runner } = this.#experiment;
    const canceled = once(this.#signal, "abort");
    const redis = connect(redisUrl, { role: "bullmq", name: "hearsay-bullmq" });
    const worker = new Worker(queueName, (job) => this.#process(job), {
      prefix: EXPERIMENT_QUEUE_PREFIX,
      connection: redis,
      concurrency: runner.jobs,
      lockDuration: LOCK_MS,
      lockRenewTime: MAINTENANCE_INTERVAL_MS,
      stalledInterval: MAINTENANCE_INTERVAL_MS,
      runRetryDelay: MAINTENANCE_INTERVAL_MS,
      // BullMQ's own limit would fail every run of a killed worker; see SHARED_STALLS_MAX.
      maxStalledCount: Number.MAX_SAFE_INTEGER,
    });
    let runs = 0;
    worker.on("completed", () => (runs += 1));
    worker.on("error", ({ message }) => this.#logger.debug({ event: "worker-error", message }));
    worker.on("stalled", (job) => this.#logger.warn({ event: "run-stalled", job }));
    worker.on("failed", (job, { message: reason }) =>
      this.#logger.warn({ event: "run-failed", job: job?.id, reason }),
    );
    // The queue is gone, or this process was cut off for so long that its runs were reassigned.
    worker.on("lockRenewalFailed", () => this.#lockLoss.abort());
    await Promise.race([canceled, waitWhile(() => isWanted() && !this.#signal.aborted)]);
    // An experiment that is no longer listed may only be suspended, so its active runs may finish.
    const closed = worker.close();
    await Promise.race([canceled, closed]);
    // Node.js retains a signal for as long as it has a listener and may still abort.
    this.#lockLoss.abort();
    await runner.stop();
    await withDeadline(closed, CLEANUP_TIMEOUT_MS, "closing a worker").catch(ignoreOutage);
    await close(redis);
    return runs;
  }

  async #process(job: Job): Promise<ExperimentRow> {
    const { combinations, runner } = this.#experiment;
    const { combination: index, seed } = parseWith(runRequest, job.data);
    const combination = combinations[index];
    if (combination === undefined) throw new UnrecoverableError(`unknown combination ${index}`);
    if (job.progress === RUNNING_ALONE)
      throw new UnrecoverableError(
        `its worker died or stopped responding ${job.stalledCounter} times (out of memory?)`,
      );
    const isAlone = job.stalledCounter >= SHARED_STALLS_MAX;
    const signal = this.#signal;
    try {
      return await this.#capacity.use(isAlone ? 1 : 1 / runner.jobs, signal, async () => {
        if (isAlone) await job.updateProgress(RUNNING_ALONE);
        signal.throwIfAborted();
        this.#logger.debug({ event: "run-started", job: job.id });
        const row = await runner.run(combination, seed);
        // Canceling a run terminates its thread, which must not be reported as the run's failure.
        signal.throwIfAborted();
        return row;
      });
    } catch (error) {
      // This worker has survived the run, so the next one may try it again.
      if (isAlone) await job.updateProgress(0);
      if (!signal.aborted) throw error;
      await job.moveToWait(job.token);
      throw new WaitingError();
    }
  }
}

async function waitWhile(condition: () => boolean): Promise<void> {
  while (condition()) await sleep(ANNOUNCE_INTERVAL_MS);
}
