/**
 * Schedules gossip ticks as BullMQ jobs. Each host has one job scheduler for all of its robots.
 *
 * A job takes up to three round trips, so a distant Redis delivers fewer jobs than the gossip period
 * requires. Each job therefore starts one round for every period since the previous job.
 *
 * When jobs stop arriving, a watchdog asks Redis why. A paused queue is left alone. If Redis has lost
 * the scheduler or a blocking read hangs, the watchdog replaces the scheduler and its clients. If the
 * queue stays stuck, a local timer keeps the robots gossiping, and its use is reported.
 *
 * @module
 */
import { Queue, Worker } from "bullmq";
import type { RedisClient } from "../../redis/client.ts";
import { isProgramError } from "../../lib/errors.ts";
import { withDeadline } from "../../lib/platform/deadline.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { close, connect } from "../../redis/connect.ts";
import { dueTimeMs } from "../../redis/library_patches.ts";

/** Shortest tick interval that BullMQ can sustain, since each job takes a few round trips. */
export const BULLMQ_PERIOD_MS_MIN = 10;

/** How often the watchdog checks whether a tick is overdue. */
const WATCHDOG_INTERVAL_MS = 200;

/** How late a tick can be before the watchdog asks Redis about the queue. */
const OVERDUE_THRESHOLD_MS = 600;

/** How much longer an intact queue may take before it counts as stuck. A busy machine needs this. */
const STUCK_THRESHOLD_MS = 1400;

/** Sequential round trips that BullMQ needs to complete one job and fetch the next. */
const ROUND_TRIPS_PER_JOB = 3;

/** How long Redis may take to say what state the queue is in. */
const PROBE_TIMEOUT_MS = 2000;

/** Time allowed for connecting and creating the scheduler, which takes about ten round trips. */
const SCHEDULE_TIMEOUT_MS = 5000;

/** Maximum backoff multiplier between repairs, in case they do not help. */
const BACKOFF_FACTOR_MAX = 10;

/** Timeout for closing a client, which can hang while Redis is unavailable. */
const CLOSE_TIMEOUT_MS = 1000;

const SCHEDULER = "tick";

export interface TicksOptions {
  readonly prefix: string;
  /** Queue name. Must be unique to this process, so that no other process consumes its ticks. */
  readonly queue: string;
  readonly everyMs: number;
  readonly redisUrl: string;
  /** Called on each tick. `dueAtMs` is the scheduled time, according to the local clock. */
  readonly onTick: (dueAtMs: number) => void;
  /** Called with a sentence for the user when the queue is paused or the local timer takes over. */
  readonly onWarning: (warning: string) => void;
  /** Called when another client has deleted the scheduler, and repeatedly while it pauses the queue. */
  readonly onDisturbed?: (cause: "ticks-paused" | "ticks-deleted") => void;
  /** Called with an error that replacing the clients cannot repair, such as a TypeError. */
  readonly onError: (error: Error) => void;
  readonly logger: Logger;
}

/** The BullMQ queue and worker, which the watchdog replaces together if ticks stop arriving. */
interface TickClients {
  readonly queue: Queue;
  readonly worker: Worker;
  readonly redis: RedisClient;
}

export class Ticks {
  readonly #options: TicksOptions;
  readonly #connect: typeof connectClients;
  #clients: TickClients | undefined;
  #watchdog: NodeJS.Timeout | undefined;
  #fallback: NodeJS.Timeout | undefined;
  /** Starts the further rounds of the latest job. */
  #catchUp: NodeJS.Timeout | undefined;
  /** Scheduled time of the latest job, or `undefined` after an interruption. */
  #lastDueAtMs: number | undefined;
  #lastTickMs = 0;
  #lastCheckMs = 0;
  #roundTripMs = 0;
  #nextRepairMs = 0;
  #repairs = 0;
  /** Whether Redis has been unreachable since the latest tick. */
  #hasSeenOutage = false;
  /** Whether the watchdog is waiting for Redis. */
  #isBusy = true;
  #isPaused = false;
  #closed = false;

  /** @param connectToQueue Creates the clients, at the start and for each repair. */
  constructor(options: TicksOptions, connectToQueue = connectClients) {
    this.#connect = connectToQueue;
    this.#options = options;
  }

  /** Starts the scheduler. Never rejects: if Redis is unavailable, the watchdog tries again. */
  async start(): Promise<void> {
    this.#watchdog = setInterval(() => void this.#checkOverdue(), WATCHDOG_INTERVAL_MS);
    await this.#replaceClients();
    this.#lastTickMs = monotonicNowMs();
    this.#isBusy = false;
  }

  /**
   * Removes the scheduler and closes the clients. Finishes in bounded time even if Redis is
   * unavailable.
   *
   * @param options.ownsQueue If false, the scheduler remains, because another host may depend on it.
   */
  async close({ ownsQueue = true } = {}): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    for (const timer of [this.#watchdog, this.#fallback, this.#catchUp]) clearInterval(timer);
    const clients = this.#clients;
    if (clients === undefined) return;
    if (ownsQueue) {
      const removed = clients.queue.removeJobScheduler(SCHEDULER);
      await withDeadline(removed, CLOSE_TIMEOUT_MS, "removing the scheduler").catch(this.#onError);
    }
    await this.#closeClients(clients);
  }

  /** The watchdog repairs and reports whatever Redis or BullMQ does to the queue. */
  readonly #onError = (error: unknown): void => {
    if (isProgramError(error)) this.#options.onError(error);
    else this.#options.logger.debug({ event: "ticks-error", error: String(error) });
  };

  async #schedule({ queue }: TickClients): Promise<void> {
    // Remove any existing scheduler first, because BullMQ would otherwise reuse its next run time.
    // That time may be far in the future if another machine set it or the clock was adjusted.
    await queue.removeJobScheduler(SCHEDULER);
    await queue.upsertJobScheduler(
      SCHEDULER,
      { every: this.#options.everyMs },
      { name: SCHEDULER, opts: { removeOnComplete: true, removeOnFail: true } },
    );
  }

  /** The time without a job after which the watchdog intervenes. */
  get #lateMs(): number {
    return this.#options.everyMs + OVERDUE_THRESHOLD_MS + ROUND_TRIPS_PER_JOB * this.#roundTripMs;
  }

  #tick(dueAtMs: number): void {
    if (this.#closed) return;
    const { everyMs, onTick } = this.#options;
    const gapMs = Math.min(dueAtMs - (this.#lastDueAtMs ?? dueAtMs), this.#lateMs);
    this.#resetWatchdog();
    this.#lastDueAtMs = dueAtMs;
    this.#isPaused = false;
    onTick(dueAtMs);
    clearInterval(this.#catchUp);
    let roundsLeft = Math.round(gapMs / everyMs) - 1;
    if (roundsLeft <= 0) return;
    this.#catchUp = setInterval(() => {
      if (--roundsLeft === 0) clearInterval(this.#catchUp);
      onTick(Date.now());
    }, everyMs);
  }

  #resetWatchdog(): void {
    clearInterval(this.#fallback);
    this.#fallback = this.#lastDueAtMs = undefined;
    this.#lastTickMs = monotonicNowMs();
    this.#repairs = 0;
    this.#hasSeenOutage = false;
  }

  /** Returns by how much the next job is overdue. The result is negative if it is not. */
  #overdueMs(): number {
    return this.#closed ? -1 : monotonicNowMs() - this.#lastTickMs - this.#lateMs;
  }

  async #checkOverdue(): Promise<void> {
    // The time during which this process was frozen says nothing about the queue.
    const nowMs = monotonicNowMs();
    const gapMs = nowMs - this.#lastCheckMs;
    if (gapMs > STUCK_THRESHOLD_MS) this.#lastTickMs = Math.min(this.#lastTickMs + gapMs, nowMs);
    this.#lastCheckMs = nowMs;
    if (this.#isBusy || this.#overdueMs() < 0) return;
    this.#isBusy = true;
    const state = await this.#probe();
    // Check again, because on a busy machine the job may have been waiting in the socket all along.
    const overdueMs = this.#overdueMs();
    const isStuck = overdueMs >= STUCK_THRESHOLD_MS;
    if (state === "unscheduled" && this.#lastDueAtMs !== undefined && !this.#hasSeenOutage)
      this.#options.onDisturbed?.("ticks-deleted");
    if (overdueMs >= 0 && state === "paused") this.#onPaused();
    else if (isStuck || (overdueMs >= 0 && state !== "scheduled")) {
      // Robots cannot gossip while Redis is unreachable, and the queue might be paused.
      if (isStuck && state !== "unreachable") this.#startFallback();
      if (monotonicNowMs() >= this.#nextRepairMs) await this.#repair();
    }
    this.#isBusy = false;
  }

  /** Asks Redis for the state of the queue, and measures the round trip. */
  async #probe(): Promise<"paused" | "scheduled" | "unscheduled" | "unreachable"> {
    const { queue } = this.#clients!;
    const sentAtMs = monotonicNowMs();
    try {
      const probe = Promise.all([queue.isPaused(), queue.getJobSchedulersCount()]);
      const [isPaused, schedulers] = await withDeadline(
        probe,
        PROBE_TIMEOUT_MS,
        "checking a queue",
      );
      this.#roundTripMs = Math.min(monotonicNowMs() - sentAtMs, OVERDUE_THRESHOLD_MS);
      if (isPaused) return "paused";
      return schedulers > 0 ? "scheduled" : "unscheduled";
    } catch (error) {
      this.#onError(error);
      this.#hasSeenOutage = true;
      return "unreachable";
    }
  }

  #onPaused(): void {
    const { queue, onWarning } = this.#options;
    this.#resetWatchdog();
    this.#options.onDisturbed?.("ticks-paused");
    if (!this.#isPaused)
      onWarning(`the tick queue ${queue} is paused; resume it to continue gossip`);
    this.#isPaused = true;
  }

  #startFallback(): void {
    const { queue, everyMs, onTick, onWarning } = this.#options;
    let isReported = false;
    this.#lastDueAtMs = undefined;
    this.#fallback ??= setInterval(() => {
      if (!isReported) {
        onWarning(
          `the tick queue ${queue} is stuck; a local timer drives gossip until it recovers`,
        );
      }
      isReported = true;
      onTick(Date.now());
    }, everyMs);
  }

  async #repair(): Promise<void> {
    const repairs = ++this.#repairs;
    const lateMs = Math.round(monotonicNowMs() - this.#lastTickMs);
    // The host reports an outage of Redis once, so late ticks need no further warning.
    const level = this.#hasSeenOutage ? "info" : "warn";
    this.#options.logger[level]({ event: "ticks-late", lateMs, repairs });
    await this.#replaceClients();
    this.#nextRepairMs = monotonicNowMs() + this.#lateMs * Math.min(repairs, BACKOFF_FACTOR_MAX);
  }

  /** New clients also restore the queue's limit on events, which Redis loses with its data. */
  async #replaceClients(): Promise<void> {
    if (this.#clients !== undefined) void this.#closeClients(this.#clients);
    this.#clients = this.#connect(this.#options, (dueAtMs) => this.#tick(dueAtMs), this.#onError);
    const scheduled = this.#schedule(this.#clients);
    // If this fails, the watchdog will try again.
    await withDeadline(scheduled, SCHEDULE_TIMEOUT_MS, "creating the scheduler").catch(
      this.#onError,
    );
  }

  async #closeClients({ queue, worker, redis }: TickClients): Promise<void> {
    const closing = Promise.all([worker.close(true), queue.close()]);
    await withDeadline(closing, CLOSE_TIMEOUT_MS, "closing the tick clients").catch(this.#onError);
    await close(redis);
  }
}

function connectClients(
  options: TicksOptions,
  onJob: (dueAtMs: number) => void,
  onError: (error: Error) => void,
): TickClients {
  const { prefix, queue: name, redisUrl } = options;
  const redis = connect(redisUrl, { role: "bullmq", name: "hearsay-bullmq" });
  const queue = new Queue(name, {
    prefix,
    connection: redis,
    streams: { events: { maxLen: 10 } },
  });
  const worker = new Worker(name, async (job) => onJob(dueTimeMs(job)), {
    prefix,
    connection: redis,
    // Skip BullMQ's check for stalled jobs, because only this process handles tick jobs and it
    // handles them synchronously.
    skipStalledCheck: true,
    skipLockRenewal: true,
    // Long-poll timeout in seconds. Keep it short so that a hung read is detected quickly.
    drainDelay: 1,
  });
  queue.on("error", onError);
  worker.on("error", onError);
  return { queue, worker, redis };
}
