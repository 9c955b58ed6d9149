/**
 * Simulates the queued runs of experiments. The process starts a BullMQ worker for each experiment
 * that it accepts, so it never takes a job that it cannot run.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type Job, UnrecoverableError, WaitingError, Worker } from "bullmq";
import { sleep, withDeadline } from "../../lib/platform/deadline.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { ProtocolSource } from "../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { explainError, ignoreOutage, outlastOutage, replyReason } from "../../redis/errors.ts";
import { isLost } from "../../redis/library_patches.ts";
import { EXPERIMENT_QUEUE_PREFIX } from "../../robots/redis/keys.ts";
import { readCodeHash } from "../../lib/platform/code_hash.ts";
import { usableMemoryBytes } from "../sweep/plan.ts";
import {
  admit,
  type AdmittedExperiment,
  readMatchingSources,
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

export interface QueueWorkerOptions extends Pick<WorkerResources, "protocolPaths" | "threads"> {
  readonly hostName: string;
  readonly logger: Logger;
}

type Answer = WorkerAnnouncement["answers"][string];

export class QueueWorker {
  readonly #id = randomBytes(8).toString("hex");
  readonly #options: QueueWorkerOptions;
  readonly #resources: WorkerResources;
  readonly #capacity = new WorkerCapacity();
  /** The experiments that Redis listed most recently. */
  #listed = new Map<string, ExperimentAnnouncement>();
  readonly #answers = new Map<string, () => Answer>();
  /** For each experiment that the worker attends to, a promise that resolves when it has left. */
  readonly #attended = new Map<string, Promise<void>>();

  /** @throws UserError (exit code 2) if a protocol file is unusable. */
  constructor(options: QueueWorkerOptions) {
    this.#options = options;
    this.#resources = { ...options, codeHash: readCodeHash(), memoryBytes: usableMemoryBytes() };
    for (const path of options.protocolPaths) readProtocolFile(path);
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
        const answers = Object.fromEntries(
          Array.from(this.#answers, ([id, answer]) => [id, answer()]),
        );
        const experiments = await store.announceWorker({ id: this.#id, hostName, answers });
        if (problem !== undefined) logger.info({ event: "redis-available" });
        problem = undefined;
        this.#listed = new Map(experiments.map((each) => [each.id, each]));
        for (const experiment of experiments.filter(({ id }) => !this.#attended.has(id))) {
          const attended = this.#attend(experiment, store, redisUrl, signal)
            .catch((error) => failure.abort(error))
            .finally(() => {
              this.#attended.delete(experiment.id);
              this.#answers.delete(experiment.id);
            });
          this.#attended.set(experiment.id, attended);
        }
      } catch (error) {
        const reason = replyReason(error) ?? explainError(error);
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
    if (readCodeHash() !== this.#resources.codeHash)
      throw new UserError("hearsay has changed since this worker started; start it again");
    const { id } = experiment;
    const logger = this.#options.logger.child({ experiment: id, from: experiment.hostName });
    const isWanted = (): boolean => this.#listed.has(id) && !signal.aborted;
    let lastRefusal: string | undefined;
    const refuse = ({ message: refusal }: Error): void => {
      if (refusal !== lastRefusal) logger.warn({ event: "experiment-refused", reason: refusal });
      lastRefusal = refusal;
      this.#answers.set(id, () => ({ refusal }));
    };
    let sources: ProtocolSource[];
    // The user may copy the right protocol file to this machine while the experiment waits.
    for (;;) {
      try {
        sources = readMatchingSources(experiment, this.#resources);
        break;
      } catch (error) {
        refuse(error as Error);
      }
      await sleep(ANNOUNCE_INTERVAL_MS);
      if (!isWanted()) return;
    }
    let admitted: AdmittedExperiment;
    try {
      const json = await store.readSettings(id).catch(ignoreOutage);
      if (json === undefined) return;
      admitted = await admit(json, sources, this.#resources);
    } catch (error) {
      refuse(error as Error);
      while (isWanted()) await sleep(ANNOUNCE_INTERVAL_MS);
      return;
    }
    const capacity = this.#capacity;
    const threads = admitted.runner.jobs;
    const announcement = () => this.#listed.get(id);
    this.#answers.set(id, () => ({ threads, isIdle: capacity.hasRoom(1 / threads) }));
    logger.info({ event: "experiment-joined", threads });
    const consumer = new RunConsumer({ ...admitted, capacity, logger, announcement }, signal);
    logger.info({ event: "experiment-left", runs: await consumer.consume(id, redisUrl) });
  }
}

interface ConsumerOptions extends AdmittedExperiment {
  readonly capacity: WorkerCapacity;
  readonly logger: Logger;
  /** Returns the experiment's latest announcement, or `undefined` if it is no longer listed. */
  readonly announcement: () => ExperimentAnnouncement | undefined;
}

/** Processes the jobs of one experiment. */
class RunConsumer {
  readonly #options: ConsumerOptions;
  /** The IDs of the jobs whose locks this worker still needs. */
  readonly #held = new Set<string>();
  readonly #ending = new AbortController();
  /** Cancels the runs that are in progress. */
  readonly #signal: AbortSignal;

  constructor(options: ConsumerOptions, stop: AbortSignal) {
    this.#options = options;
    this.#signal = AbortSignal.any([stop, this.#ending.signal]);
  }

  /** Takes jobs while the experiment is listed and no lock is lost. Returns the number of finished runs. */
  async consume(queueName: string, redisUrl: string): Promise<number> {
    if (!this.#isWanted) return 0;
    const { runner, capacity, logger } = this.#options;
    const canceled = once(this.#signal, "abort");
    const redis = connect(redisUrl, { role: "bullmq", name: "hearsay-bullmq" });
    const store = new QueueStore(redis, (command) => this.#retry(command));
    const worker: Worker = new Worker(queueName, (job) => this.#process(job, worker, store), {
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
    worker.on("error", ({ message }) => logger.debug({ event: "worker-error", message }));
    worker.on("stalled", (job) => logger.warn({ event: "run-stalled", job }));
    worker.on("failed", (job, { message: reason }) =>
      logger.warn({ event: "run-failed", job: job?.id, reason }),
    );
    // The queue is gone, or this process was cut off for so long that its runs were reassigned.
    worker.on("lockRenewalFailed", (ids) => {
      if (ids.some((id) => this.#held.has(id))) this.#ending.abort();
    });
    while (this.#isWanted) {
      if (worker.isPaused() && (capacity.hasRoom(1 / runner.jobs) || !this.#hasIdleWorker))
        await worker.resume();
      await sleep(ANNOUNCE_INTERVAL_MS);
    }
    // An experiment that is no longer listed may only be suspended, so its active runs may finish.
    const closed = worker.close();
    await Promise.race([canceled, closed]);
    // Node.js retains a signal for as long as it has a listener and may still abort.
    this.#ending.abort();
    await runner.stop();
    await withDeadline(closed, CLEANUP_TIMEOUT_MS, "closing a worker").catch(ignoreOutage);
    await close(redis);
    return runs;
  }

  get #isWanted(): boolean {
    return this.#options.announcement() !== undefined && !this.#signal.aborted;
  }

  get #hasIdleWorker(): boolean {
    return this.#options.announcement()?.hasIdleWorker === true;
  }

  /** Performs the run of a job, or returns the job to the queue. */
  async #process(job: Job, worker: Worker, store: QueueStore): Promise<unknown> {
    const { combinations, runner, capacity, logger } = this.#options;
    if (isLost(job)) throw new UnrecoverableError("Redis has lost the job's data");
    const { combination: index, seed } = parseWith(runRequest, job.data);
    const combination = combinations[index];
    if (combination === undefined) throw new UnrecoverableError(`unknown combination ${index}`);
    if (job.progress === RUNNING_ALONE)
      throw new UnrecoverableError(
        `its worker died or stopped responding ${job.stalledCounter} times (out of memory?)`,
      );
    const isAlone = job.stalledCounter >= SHARED_STALLS_MAX;
    // An idle worker may have only one free thread, which does not help a run that must be alone.
    const shouldGiveUp = (): boolean => !this.#isWanted || (this.#hasIdleWorker && !isAlone);
    this.#held.add(job.id!);
    try {
      const row = await capacity.use(isAlone ? 1 : 1 / runner.jobs, shouldGiveUp, async () => {
        if (isAlone) await this.#retry(() => job.updateProgress(RUNNING_ALONE));
        try {
          if (!this.#isWanted) return undefined;
          logger.debug({ event: "run-started", job: job.id });
          return await runner.run(combination, seed);
        } finally {
          // Record that the worker has survived this run before the next one can kill it.
          if (isAlone) await this.#retry(() => job.updateProgress(0));
        }
      });
      const result = row && (await store.writeRow(job, row, this.#signal));
      // Canceling a run terminates its thread, which must not be reported as the run's failure.
      if (result && !this.#signal.aborted) return result;
    } catch (error) {
      // A failure of Redis must not use up the job's attempts, and so turn its run into a failed row.
      ignoreOutage(error);
    } finally {
      this.#held.delete(job.id!);
    }
    // Without the pause, this worker would take the job again at once.
    await worker.pause(true);
    // If this fails, the job returns to the queue when its lock expires.
    await job.moveToWait(job.token).catch(ignoreOutage);
    throw new WaitingError();
  }

  /** The client waits out a lost connection. This covers error replies. */
  #retry<T>(step: () => Promise<T>): Promise<T> {
    return outlastOutage(step, { signal: this.#signal });
  }
}
