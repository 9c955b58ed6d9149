/**
 * Gossip ticks as BullMQ jobs: one job scheduler per process serves all its robots.
 *
 * A scheduler is lost when Redis loses its data, and a blocking read may never settle after a
 * reconnect. So if ticks stay out, the scheduler is created again, and if that does not help its
 * clients, too.
 *
 * @module
 */
import { type Job, Queue, Worker } from "bullmq";
import type { Redis } from "ioredis";
import { withDeadline } from "../../../robots/platform/deadline.ts";
import { monotonicNowMs } from "../../../robots/platform/clock.ts";
import type { Logger } from "../../../robots/platform/logger.ts";
import { close, connect } from "../../../robots/redis/connect.ts";

/** Shortest period that BullMQ can beat: one job takes a few round trips. */
export const BULLMQ_PERIOD_MS_MIN = 10;

/** How often the age of the last tick is checked. */
const WATCH_MS = 200;

/** A tick this much later than its period means that the scheduler is gone. */
const LATE_MS = 600;

/** Repairs come ever more seldom: on a busy machine each would only undo the one before it. */
const PATIENCE_MAX = 10;

/** `close` of a client whose Redis is away may hang: it gets this long. */
const CLOSE_MS_MAX = 1000;

const SCHEDULER = "tick";

export interface TicksOptions {
  readonly prefix: string;
  /** Unique to this process, so that no other takes its ticks. */
  readonly queue: string;
  readonly everyMs: number;
  readonly redisUrl: string;
  /** A tick, and when it was due by this machine's clock. */
  readonly onTick: (dueAtMs: number) => void;
  /** Ticks are late, which happens first on a busy machine: the process must make its own. */
  readonly onLate?: () => void;
  readonly logger: Logger;
}

/** What one generation of clients is made of. */
interface Beat {
  readonly queue: Queue;
  readonly worker: Worker;
  readonly redis: Redis;
}

export class Ticks {
  readonly #options: TicksOptions;
  readonly #lateMs: number;
  #beat: Beat | undefined;
  #watch: NodeJS.Timeout | undefined;
  #lastTickMs = 0;
  #lastRepairMs = 0;
  #lastLateMs = 0;
  #repairs = 0;
  #closed = false;

  constructor(options: TicksOptions) {
    this.#options = options;
    this.#lateMs = options.everyMs + LATE_MS;
  }

  async start(): Promise<void> {
    this.#lastTickMs = monotonicNowMs();
    this.#beat = this.#begin();
    this.#watch = setInterval(() => this.#look(), WATCH_MS);
    // On a slow machine the watch may have begun anew by now, and ended this beat.
    await this.#schedule(this.#beat).catch(() => {});
  }

  /** Removes the scheduler and ends, in bounded time also when Redis is away. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    clearInterval(this.#watch);
    const beat = this.#beat;
    if (beat === undefined) return;
    const gone = beat.queue.removeJobScheduler(SCHEDULER);
    await withDeadline(gone, CLOSE_MS_MAX, "removing the scheduler").catch(() => {});
    await this.#end(beat);
  }

  #begin(): Beat {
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
      // Ticks are handled at once and by this process alone: none can stall.
      skipStalledCheck: true,
      skipLockRenewal: true,
      // How long one wait for a job lasts; a dead one ends this soon.
      drainDelay: 1,
    });
    queue.on("error", (error) => logger.debug({ event: "ticks-error", error: error.message }));
    worker.on("error", (error) => logger.debug({ event: "ticks-error", error: error.message }));
    return { queue, worker, redis };
  }

  async #schedule({ queue }: Beat): Promise<void> {
    // What is there may lie in the future by another clock: that of another machine, or of this one
    // before it was set. BullMQ would keep that time.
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

  #look(): void {
    const nowMs = monotonicNowMs();
    if (nowMs - this.#lastTickMs < this.#lateMs) return;
    if (nowMs - this.#lastLateMs >= this.#options.everyMs) {
      this.#lastLateMs = nowMs;
      this.#options.onLate?.();
    }
    const patience = Math.min(Math.max(1, this.#repairs - 1), PATIENCE_MAX);
    if (nowMs - this.#lastRepairMs < this.#lateMs * patience) return;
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
    const late = this.#beat;
    if (attempt % 2 === 0 || late === undefined) {
      this.#beat = this.#begin();
      if (late !== undefined) void this.#end(late);
    }
    try {
      await withDeadline(this.#schedule(this.#beat!), this.#lateMs, "putting the scheduler back");
    } catch {
      // The next look tries again.
    }
  }

  async #end({ queue, worker, redis }: Beat): Promise<void> {
    const closing = Promise.all([worker.close(true), queue.close()]);
    await withDeadline(closing, CLOSE_MS_MAX, "closing the ticks").catch(() => {});
    await close(redis);
  }
}

/** When a scheduled job should have run. Its `delay` is 0 by the time it runs; its options keep it. */
function dueTimeMs(job: Job): number {
  return job.timestamp + (job.opts.delay ?? 0);
}
