/**
 * Serves a live web page for a run stored in Redis. The run may have been started by another
 * process.
 *
 * @module
 */
import { pluralize } from "../../../robots/engine/format.ts";
import { resolve } from "node:path";
import { sleep } from "../../../robots/platform/deadline.ts";
import { UserError } from "../../../robots/platform/user_error.ts";
import { buildRealRunMetadata } from "../../ui/recording/run_metadata.ts";
import { executePageCommand } from "../nemesis/page_commands.ts";
import { RunTally } from "../observe/run_tally.ts";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { EventReader } from "../../../robots/redis/event_stream.ts";
import type { RunName } from "../../../robots/redis/keys.ts";
import { groupNames } from "../../../robots/redis/robot_groups.ts";
import { hasEnded } from "../../../robots/redis/run_config.ts";
import { type RunDescription, RunStore } from "../../../robots/redis/run_store.ts";
import type { ListenOptions, PageServer } from "../../ui/web/http_server.ts";
import { LiveFeed } from "../../ui/web/live_feed.ts";
import { LiveRun } from "./live_run.ts";
import { serveRun } from "./live_page.ts";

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

export interface WatchRunOptions extends ListenOptions {
  readonly run: RunName;
  readonly redisUrl: string;
  /** Whether viewers may kill robots and change faults from the page. */
  readonly control: boolean;
  /** Local directory that will contain the run's report. */
  readonly directory?: string | undefined;
}

export interface WatchedRun extends PageServer {
  /** Returns the number of connected browsers. */
  readonly viewers: () => number;
}

/**
 * Serves a run's live web page until the server is closed, and notifies browsers when the run ends.
 *
 * @throws UserError if the run does not exist or the port is unavailable.
 */
export async function watchRun({
  run,
  redisUrl,
  control,
  directory,
  ...address
}: WatchRunOptions): Promise<WatchedRun> {
  const commands = connect(redisUrl, { role: "commands", name: "hearsay-page" });
  const blocking = connect(redisUrl, { role: "blocking", name: "hearsay-page" });
  const disconnect = (): Promise<unknown> => Promise.all([close(commands), close(blocking)]);
  try {
    await Promise.all([whenReady(commands), whenReady(blocking)]);
    const store = new RunStore(commands, run);
    const description = await store.describe();
    if (description === undefined) throw new UserError(`run ${run} not found`);
    const feed = new LiveFeed();
    const emptyTally = new RunTally([]);
    let live: LiveRun | undefined;
    const server = await serveRun({
      live: {
        get tally() {
          return live?.tally ?? emptyTally;
        },
        get ending() {
          return live?.ending;
        },
      },
      feed,
      shows: { roundS: 1, gossip: true },
      ...(control && { execute: (command) => executePageCommand(store, command) }),
      ...address,
    });
    const reader = new EventReader(blocking, store.keys);
    const closing = new AbortController();
    const watch = async (): Promise<void> => {
      const started = await waitForStart(store, closing.signal);
      if (started === undefined) return;
      const { config, startedAtMs } = started;
      live = new LiveRun({
        feed,
        title: `${run}: ${pluralize(config.robots, "robot")}, seed ${config.seed}`,
        names: groupNames(config),
        layout: config,
        startedAtMs,
        metadata: ({ plans, gossipStartMs }) =>
          buildRealRunMetadata(config, plans, config.timeoutMs, gossipStartMs),
      });
      if (!(await forwardEvents(live, store, reader, closing.signal))) return;
      const { winner } = live.tally;
      const end = winner === undefined ? "The run ended without a winner" : `${winner} won`;
      live.end(
        directory === undefined
          ? end
          : `${end}; the full report is in ${resolve(directory, "report.html")}`,
      );
    };
    const followed = watch();
    return {
      url: server.url,
      viewers: () => feed.listeners,
      close: async () => {
        closing.abort();
        await followed;
        await feed.end();
        await server.close();
        await disconnect();
      },
    };
  } catch (error) {
    await disconnect();
    throw error;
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
