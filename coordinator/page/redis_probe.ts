/**
 * Reads a run's inbox lengths, BullMQ queues and winner key for the live page. It only reads, and
 * it derives every key from the run's configuration and hosts instead of scanning.
 *
 * @module
 */
import { ignoreUnusableKey } from "../../redis/errors.ts";
import { Queue } from "bullmq";
import { withDeadline } from "../../lib/platform/deadline.ts";
import type { RedisClient } from "../../redis/client.ts";
import { close, connect } from "../../redis/connect.ts";
import { START_QUEUE } from "../../robots/redis/keys.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import type {
  RedisState,
  RestartJobState,
  TickQueueState,
} from "../../ui/web/client/panel_data.ts";
import type { LiveFeed } from "../../ui/web/live_feed.ts";
import type { StartRequest } from "../bullmq/start_queue.ts";
import { sortRobots } from "../host/robot_order.ts";
import { inboxSizes } from "../progress/backlogs.ts";

const POLL_MS = 500;

/** Time limit for the last snapshot and for closing, because BullMQ waits for Redis forever. */
const CLOSE_TIMEOUT_MS = 1000;

/** Limits of the lists on the page. */
const INBOXES_MAX = 30;
const RESTART_JOBS_MAX = 6;

/** A valid claim has about 110 characters. The limit applies to a value that was set by hand. */
const WINNER_LENGTH_MAX = 300;

/** Sends snapshots to the connected browsers until it is closed. */
export class RedisProbe {
  readonly #store: RunStore;
  readonly #config: RunConfig;
  readonly #feed: LiveFeed;
  readonly #onTicksPaused: () => void;
  readonly #redis: RedisClient;
  readonly #queues = new Map<string, Queue>();
  /** Every tick queue seen so far, by host number. A queue stays listed after its host is gone. */
  readonly #tickQueues = new Map<number, TickQueueState>();
  readonly #timer: NodeJS.Timeout;
  #polling: Promise<void> | undefined;

  constructor(
    redisUrl: string,
    store: RunStore,
    config: RunConfig,
    feed: LiveFeed,
    onTicksPaused: () => void,
  ) {
    this.#onTicksPaused = onTicksPaused;
    this.#store = store;
    this.#config = config;
    this.#feed = feed;
    this.#redis = connect(redisUrl, { role: "bullmq", name: "hearsay-page" });
    this.#timer = setInterval(() => this.#poll(), POLL_MS);
  }

  /** Publishes a last snapshot, which later viewers receive too, and disconnects. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    const last = Promise.resolve(this.#polling).then(() => this.#read());
    const state = await withDeadline(last, CLOSE_TIMEOUT_MS, "reading queues").catch(
      ignoreUnusableKey,
    );
    // The hosts may not have removed their schedulers yet, but the run is over.
    const tickQueues = state?.tickQueues?.map((queue) => ({ ...queue, state: "stopped" })) ?? null;
    if (state) this.#feed.publish("redis", { ...state, tickQueues });
    const closing = Promise.all(this.#queues.values().map((queue) => queue.close()));
    await withDeadline(closing, CLOSE_TIMEOUT_MS, "closing queues").catch(ignoreUnusableKey);
    await close(this.#redis);
  }

  #poll(): void {
    if (this.#feed.listeners === 0) return;
    this.#polling ??= this.#read()
      .then((state) => this.#broadcast(state))
      // During an outage, the page keeps the previous snapshot and reports that it may be stale.
      .catch(ignoreUnusableKey)
      .finally(() => (this.#polling = undefined));
  }

  #broadcast(state: RedisState): void {
    this.#feed.broadcast("redis", state);
    const states = new Set(state.tickQueues?.map((queue) => queue.state));
    if (states.has("paused") && !states.has("running")) this.#onTicksPaused();
  }

  async #read(): Promise<RedisState> {
    const { redis, keys } = this.#store;
    const slots = sortRobots(await this.#store.roster.slots());
    const supervision = this.#queue({ prefix: keys.bull, name: START_QUEUE });
    const [sizes, tickQueues, isPaused, waiting, restartJobs, winner] = await Promise.all([
      inboxSizes(this.#store, slots),
      this.#config.ticks === "bullmq" ? this.#readTickQueues() : null,
      supervision.isPaused(),
      supervision.getWaitingCount(),
      recentJobs(supervision),
      redis.get(keys.winner),
    ]);
    const longest = new Map([...sizes].sort(([, a], [, b]) => b - a).slice(0, INBOXES_MAX));
    return {
      inboxes: [...sizes].filter(([name]) => longest.has(name)),
      inboxCount: sizes.size,
      inboxEntries: sizes.values().reduce((sum, entries) => sum + entries, 0),
      tickQueues,
      supervision: { isPaused, waiting },
      restartJobs,
      winner: { key: keys.winner, value: winner?.slice(0, WINNER_LENGTH_MAX) ?? null },
    };
  }

  async #readTickQueues(): Promise<TickQueueState[]> {
    const { redis, keys } = this.#store;
    const hosts = (await redis.hvals(keys.hosts)).map(
      (json) => JSON.parse(json) as { number: number; name: string },
    );
    for (const [number, queue] of this.#tickQueues)
      this.#tickQueues.set(number, { ...queue, state: "stopped" });
    await Promise.all(
      hosts.map(async ({ number, name: host }) => {
        const queue = this.#queue(keys.tickQueue(number, this.#config));
        const [isPaused, [scheduler]] = await Promise.all([
          queue.isPaused(),
          queue.getJobSchedulers(0, 0),
        ]);
        const jobs = scheduler?.iterationCount ?? this.#tickQueues.get(number)?.jobs ?? 0;
        const state = isPaused ? "paused" : scheduler ? "running" : "stopped";
        this.#tickQueues.set(number, { name: queue.name, host, jobs, state });
      }),
    );
    return [...this.#tickQueues].sort(([a], [b]) => a - b).map(([, queue]) => queue);
  }

  #queue({ prefix, name }: { readonly prefix: string; readonly name: string }): Queue {
    return this.#queues.getOrInsertComputed(name, () => {
      // Without `skipMetasUpdate`, opening a queue would overwrite its limit on events.
      const queue = new Queue(name, { prefix, connection: this.#redis, skipMetasUpdate: true });
      return queue.on("error", () => {});
    });
  }
}

async function recentJobs(queue: Queue<StartRequest>): Promise<RestartJobState[]> {
  const jobs = await queue.getJobs(
    ["waiting", "active", "completed", "failed"],
    0,
    RESTART_JOBS_MAX - 1,
  );
  // A job that is removed between BullMQ's two reads is returned as `undefined`.
  return jobs
    .filter(Boolean)
    .sort((a, b) => Number(b.id) - Number(a.id))
    .slice(0, RESTART_JOBS_MAX)
    .map(({ id = "", data: { robot, reason }, finishedOn, failedReason }) => {
      if (failedReason)
        return { id, robot, reason: `${reason} (${failedReason})`, state: "failed" };
      return { id, robot, reason, state: finishedOn ? "completed" : "waiting" };
    });
}
