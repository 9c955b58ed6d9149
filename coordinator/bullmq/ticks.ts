/**
 * Schedules gossip ticks as BullMQ jobs. Each process has one job scheduler for all of its robots.
 *
 * Ticks can stop for two reasons: Redis loses the scheduler along with its data, or a blocking read
 * hangs after a reconnect. When that happens, a watchdog recreates the scheduler. If that does not
 * help, the watchdog also replaces the BullMQ clients.
 *
 * @module
 */
import { type Job, Queue, Worker } from "bullmq";
import type { RedisClient } from "../../robots/redis/client.ts";
import { withDeadline } from "../../lib/platform/deadline.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { close, connect } from "../../robots/redis/connect.ts";

/** Shortest tick interval that BullMQ can sustain, since each job takes a few round trips. */
export const BULLMQ_PERIOD_MS_MIN = 10;

/** How often the watchdog checks whether a tick is overdue. */
const WATCHDOG_INTERVAL_MS = 200;

/** How late a tick can be before the watchdog assumes that the job scheduler is gone. */
const OVERDUE_THRESHOLD_MS = 600;

/**
 * Maximum backoff multiplier between attempts to recreate the scheduler. Without backoff, each
 * attempt on a busy machine would interrupt the previous one.
 */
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
  /**
   * Called when a tick is overdue, which typically happens on a busy machine. The callback lets the
   * process keep gossiping in the meantime.
   */
  readonly onLate?: () => void;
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
  readonly #lateMs: number;
  #clients: TickClients | undefined;
  #watchdog: NodeJS.Timeout | undefined;
  #lastTickMs = 0;
  #lastRepairMs = 0;
  #lastLateMs = 0;
  #repairs = 0;
  #closed = false;

  constructor(options: TicksOptions) {
    this.#options = options;
    this.#lateMs = options.everyMs + OVERDUE_THRESHOLD_MS;
  }

  async start(): Promise<void> {
    this.#lastTickMs = monotonicNowMs();
    this.#clients = this.#createClients();
    this.#watchdog = setInterval(() => this.#checkOverdue(), WATCHDOG_INTERVAL_MS);
    // Ignore errors: on a slow machine the watchdog may already have replaced these clients.
    await this.#schedule(this.#clients).catch(() => {});
  }

  /**
   * Removes the scheduler and closes the clients. Finishes in bounded time even if Redis is
   * unavailable.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    clearInterval(this.#watchdog);
    const clients = this.#clients;
    if (clients === undefined) return;
    const removed = clients.queue.removeJobScheduler(SCHEDULER);
    await withDeadline(removed, CLOSE_TIMEOUT_MS, "removing the scheduler").catch(() => {});
    await this.#closeClients(clients);
  }

  #createClients(): TickClients {
    const { prefix, queue: name, redisUrl, logger } = this.#options;
    const redis = connect(redisUrl, { role: "bullmq", name: "hearsay-bullmq" });
    const queue = new Queue(name, {
      prefix,
      connection: redis,
      skipMetasUpdate: true,
      streams: { events: { maxLen: 10 } },
    });
    const worker = new Worker(name, async (job) => this.#tick(dueTimeMs(job)), {
      prefix,
      connection: redis,
      // Skip BullMQ's check for stalled jobs, because only this process handles tick jobs and it
      // handles them synchronously.
      skipStalledCheck: true,
      skipLockRenewal: true,
      // Long-poll timeout in seconds. Keep it short so that a hung read is detected quickly.
      drainDelay: 1,
    });
    queue.on("error", (error) => logger.debug({ event: "ticks-error", error: error.message }));
    worker.on("error", (error) => logger.debug({ event: "ticks-error", error: error.message }));
    return { queue, worker, redis };
  }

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

  #tick(dueAtMs: number): void {
    if (this.#closed) return;
    this.#lastTickMs = monotonicNowMs();
    this.#repairs = 0;
    this.#options.onTick(dueAtMs);
  }

  #checkOverdue(): void {
    const nowMs = monotonicNowMs();
    if (nowMs - this.#lastTickMs < this.#lateMs) return;
    if (nowMs - this.#lastLateMs >= this.#options.everyMs) {
      this.#lastLateMs = nowMs;
      this.#options.onLate?.();
    }
    const backoffFactor = Math.min(Math.max(1, this.#repairs - 1), BACKOFF_FACTOR_MAX);
    if (nowMs - this.#lastRepairMs < this.#lateMs * backoffFactor) return;
    this.#lastRepairMs = nowMs;
    this.#repairs += 1;
    void this.#repair(this.#repairs);
  }

  async #repair(attempt: number): Promise<void> {
    const { logger } = this.#options;
    logger.warn({
      event: "ticks-late",
      lateMs: Math.round(monotonicNowMs() - this.#lastTickMs),
      attempt,
    });
    const previous = this.#clients;
    if (attempt % 2 === 0 || previous === undefined) {
      this.#clients = this.#createClients();
      if (previous !== undefined) void this.#closeClients(previous);
    }
    try {
      await withDeadline(this.#schedule(this.#clients!), this.#lateMs, "recreating the scheduler");
    } catch {
      // The watchdog will retry.
    }
  }

  async #closeClients({ queue, worker, redis }: TickClients): Promise<void> {
    const closing = Promise.all([worker.close(true), queue.close()]);
    await withDeadline(closing, CLOSE_TIMEOUT_MS, "closing the tick clients").catch(() => {});
    await close(redis);
  }
}

/**
 * Returns a job's scheduled time. Reads `job.opts.delay` because BullMQ resets `job.delay` to 0
 * before the job runs.
 */
function dueTimeMs(job: Job): number {
  return job.timestamp + (job.opts.delay ?? 0);
}
