/**
 * Reads the events of one run from Redis and publishes them to the live page's feed.
 *
 * @module
 */
import { resolve } from "node:path";
import { pluralize } from "../../lib/format.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import type { EventReader } from "../../robots/redis/event_stream.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import { hasEnded } from "../../robots/redis/run_config.ts";
import type { RunDescription, RunStore } from "../../robots/redis/run_store.ts";
import { buildRealRunMetadata } from "../../ui/recording/run_metadata.ts";
import type { LiveFeed } from "../../ui/web/live_feed.ts";
import { LiveRun } from "./live_run.ts";

const READ_MS = 100;

/**
 * How long to wait for the robots' final events after the run ends. A timeout is needed because a
 * killed robot sends no final event.
 */
const FINAL_REPORTS_TIMEOUT_MS = 10_000;

/**
 * Number of event stream reads between polls of the run's state. Polling is needed because no event
 * is emitted when another process stops the run.
 */
const READS_PER_STATE_POLL = 10;

export interface RunFollowerOptions {
  readonly store: RunStore;
  readonly reader: EventReader;
  readonly feed: LiveFeed;
  /** Local directory that will contain the run's report. */
  readonly directory: string | undefined;
}

/** Follows a run from construction until the run ends or the follower is closed. */
export class RunFollower {
  readonly #closing = new AbortController();
  readonly #finished: Promise<void>;
  #live: LiveRun | undefined;

  constructor(options: RunFollowerOptions) {
    this.#finished = this.#follow(options);
  }

  /** The run's state, or `undefined` until it has started. */
  get live(): LiveRun | undefined {
    return this.#live;
  }

  /** Stops reading. If the run has ended, publishes its remaining events and outcome first. */
  close(): Promise<void> {
    this.#closing.abort();
    return this.#finished;
  }

  async #follow({ store, reader, feed, directory }: RunFollowerOptions): Promise<void> {
    const { signal } = this.#closing;
    const started = await waitForStart(store, signal);
    if (started === undefined) return;
    const { config, startedAtMs } = started;
    feed.clearHistory();
    const live = new LiveRun({
      feed,
      title: `${store.run}: ${pluralize(config.robots, "robot")}, seed ${config.seed}`,
      names: groupNames(config),
      layout: config,
      startedAtMs,
      metadata: ({ plans, gossipStartMs }) =>
        buildRealRunMetadata(config, plans, config.timeoutMs, gossipStartMs),
    });
    this.#live = live;
    if (!(await forwardEvents(live, store, reader, signal))) return live.close();
    const { winner } = live.tally;
    const end = winner === undefined ? "The run ended without a winner" : `${winner} won`;
    live.end(
      directory === undefined
        ? end
        : `${end}; the full report is in ${resolve(directory, "report.html")}`,
    );
  }
}

/**
 * Waits until the secret has been distributed to the robots. Returns `undefined` if `signal` is
 * aborted first.
 */
async function waitForStart(
  store: RunStore,
  signal: AbortSignal,
): Promise<RunDescription | undefined> {
  while (!signal.aborted) {
    const description = await store.describe().catch(() => undefined);
    if (description !== undefined && description.state !== "dealing") return description;
    await sleep(READ_MS);
  }
  return undefined;
}

/** Forwards events until the run ends (returns true) or `signal` is aborted (returns false). */
async function forwardEvents(
  live: LiveRun,
  store: RunStore,
  reader: EventReader,
  signal: AbortSignal,
): Promise<boolean> {
  const read = async (): Promise<number> => {
    // During a Redis outage the page simply receives no updates.
    const events = await reader.read(READ_MS).catch(() => sleep(READ_MS).then(() => []));
    for (const event of events) live.onEvent(event);
    return events.length;
  };
  for (let turn = 0; ; turn++) {
    await read();
    if (turn % READS_PER_STATE_POLL > 0 && !signal.aborted) continue;
    const description = await store.describe().catch(() => undefined);
    if (hasEnded(description?.state)) break;
    if (signal.aborted) return false;
  }
  const endMs = performance.now() + FINAL_REPORTS_TIMEOUT_MS;
  const hasRunningRobots = (): boolean =>
    !signal.aborted && [...live.tally.robots.values()].some(({ stopped }) => !stopped);
  while ((await read()) > 0 || (hasRunningRobots() && performance.now() < endMs));
  return true;
}
