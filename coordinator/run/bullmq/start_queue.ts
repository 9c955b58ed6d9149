/**
 * Requests to start a robot: short idempotent BullMQ jobs that any host may take. The robot's
 * lifetime is not a job, because a job whose worker is killed twice is lost. No job is delayed,
 * because that would compare the clocks of two machines.
 *
 * @module
 */
import { type Job, Queue, WaitingError, Worker } from "bullmq";
import type { Redis } from "ioredis";
import type { RobotId } from "../../../robots/engine/ids.ts";
import type { Logger } from "../../../robots/platform/logger.ts";
import { sleep, withDeadline } from "../../../robots/platform/deadline.ts";
import { close, connect } from "../../../robots/redis/connect.ts";

const QUEUE = "supervision";

/** Jobs that one host works on at once. */
const CONCURRENCY = 4;

/** How long a job stays locked by a host that has died. */
const LOCK_MS = 2000;

/** The jobs are idempotent: however many hosts die with one, the next may try. */
const STALLS_MAX = 1000;

/** A host without room puts a job back for others, and takes no next one for this long. */
const NO_ROOM_MS = 200;

const CLOSE_MS_MAX = 1000;

/** BullMQ itself would wait for Redis for ever. */
const ADD_MS_MAX = 3000;

/** What a host did with a job. */
export type EnsureOutcome = "started" | "running" | "no-room" | "not-wanted";

export interface SupervisionOptions {
  readonly prefix: string;
  readonly redisUrl: string;
  readonly logger: Logger;
}

export class EnsureQueue {
  readonly #queue: Queue<{ robot: RobotId }>;
  readonly #redis: Redis;

  constructor({ prefix, redisUrl, logger }: SupervisionOptions) {
    this.#redis = connect(redisUrl, { role: "bullmq", name: "hearsay-bullmq" });
    this.#queue = new Queue(QUEUE, {
      prefix,
      connection: this.#redis,
      streams: { events: { maxLen: 1000 } },
    });
    this.#queue.on("error", (error) =>
      logger.debug({ event: "queue-error", error: error.message }),
    );
  }

  /**
   * Requests that each of `robots` runs, now. A request that is waiting already is not repeated.
   *
   * @throws Error when Redis does not answer in time.
   */
  async ensure(robots: readonly RobotId[]): Promise<void> {
    const added = this.#queue.addBulk(
      robots.map((robot) => ({
        name: "ensure-running",
        data: { robot },
        opts: { jobId: jobId(robot), removeOnComplete: true, removeOnFail: true },
      })),
    );
    await withDeadline(added, ADD_MS_MAX, "asking for robots");
  }

  async close(): Promise<void> {
    await withDeadline(this.#queue.close(), CLOSE_MS_MAX, "closing a queue").catch(() => {});
    await close(this.#redis);
  }
}

/** Takes requests; `ensure` must be quick and may be called again for a robot that runs. */
export class EnsureWorker {
  readonly #worker: Worker<{ robot: RobotId }>;
  readonly #redis: Redis;

  constructor(
    { prefix, redisUrl, logger }: SupervisionOptions,
    ensure: (robot: RobotId) => Promise<EnsureOutcome>,
  ) {
    this.#redis = connect(redisUrl, { role: "bullmq", name: "hearsay-bullmq" });
    const work = async (job: Job<{ robot: RobotId }>, token?: string): Promise<EnsureOutcome> => {
      const outcome = await ensure(job.data.robot);
      if (outcome !== "no-room") return outcome;
      await job.moveToWait(token);
      await sleep(NO_ROOM_MS);
      throw new WaitingError();
    };
    this.#worker = new Worker(QUEUE, work, {
      prefix,
      connection: this.#redis,
      concurrency: CONCURRENCY,
      drainDelay: 1,
      // A host that dies in the middle of a job must not keep the robot from others for long.
      lockDuration: LOCK_MS,
      stalledInterval: LOCK_MS / 2,
      maxStalledCount: STALLS_MAX,
    });
    this.#worker.on("error", (error) =>
      logger.debug({ event: "worker-error", error: error.message }),
    );
  }

  async close(): Promise<void> {
    // Jobs under way are finished, or they would stay locked.
    await withDeadline(this.#worker.close(), CLOSE_MS_MAX, "closing a worker").catch(() => {});
    await close(this.#redis);
  }
}

function jobId(robot: RobotId): string {
  return `ensure-${robot}`;
}
