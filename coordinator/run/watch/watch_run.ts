/**
 * A run on Redis in the browser, whoever has started it.
 *
 * @module
 */
import { counted } from "../../../robots/engine/format.ts";
import { resolve } from "node:path";
import { sleep } from "../../../robots/platform/deadline.ts";
import { UserError } from "../../../robots/platform/user_error.ts";
import { factsOfRun } from "../../ui/recording/run_facts.ts";
import { obey } from "../nemesis/orders.ts";
import { RunTally } from "../observe/run_tally.ts";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { EventReader } from "../../../robots/redis/event_stream.ts";
import type { RunName } from "../../../robots/redis/keys.ts";
import { placeNames } from "../../../robots/redis/robot_names.ts";
import { hasEnded } from "../../../robots/redis/run_config.ts";
import { type RunDescription, RunStore } from "../../../robots/redis/run_store.ts";
import type { PageServer } from "../../ui/web/http_server.ts";
import { LiveFeed } from "../../ui/web/live_feed.ts";
import { LiveRun } from "./live_run.ts";
import { serveRun } from "./live_page.ts";

const READ_MS = 100;

/** Robots report for the last time after the end; one that was just killed does not. */
const LAST_REPORTS_MS_MAX = 10_000;

/** How often the state is asked for: events do not tell of an end from outside. */
const STATE_EVERY = 10;

export interface WatchRunOptions {
  readonly run: RunName;
  readonly redisUrl: string;
  readonly port: number;
  readonly host: string;
  /** Whether people can kill robots and change faults on the page. */
  readonly control: boolean;
  /** Where this machine has the run's report, once it has ended. */
  readonly directory?: string | undefined;
}

export interface WatchedRun extends PageServer {
  /** How many browsers show it. */
  readonly viewers: () => number;
}

/**
 * Shows the run until it is closed. Browsers are told how it has ended.
 *
 * @throws UserError when there is no such run, or the port is not to be had.
 */
export async function watchRun({
  run,
  redisUrl,
  control,
  directory,
  ...at
}: WatchRunOptions): Promise<WatchedRun> {
  const commands = connect(redisUrl, { role: "commands", name: "hearsay-page" });
  const blocking = connect(redisUrl, { role: "blocking", name: "hearsay-page" });
  const hangUp = (): Promise<unknown> => Promise.all([close(commands), close(blocking)]);
  try {
    await Promise.all([whenReady(commands), whenReady(blocking)]);
    const store = new RunStore(commands, run);
    const description = await store.describe();
    if (description === undefined) throw new UserError(`there is no run ${run}`);
    const feed = new LiveFeed();
    const before = new RunTally([]);
    let live: LiveRun | undefined;
    const server = await serveRun({
      live: {
        get tally() {
          return live?.tally ?? before;
        },
        get ending() {
          return live?.ending;
        },
      },
      feed,
      shows: { roundS: 1, gossip: true },
      ...(control && { obey: (order) => obey(store, order) }),
      ...at,
    });
    const reader = new EventReader(blocking, store.keys);
    blocking.on("ready", () => void reader.resynchronize().catch(() => {}));
    const leaving = new AbortController();
    const watch = async (): Promise<void> => {
      const begun = await whenBegun(store, leaving.signal);
      if (begun === undefined) return;
      const { config, startedAtMs } = begun;
      live = new LiveRun({
        feed,
        title: `${run}: ${counted(config.robots, "robot")}, seed ${config.seed}`,
        names: placeNames(config.robots),
        startedAtMs,
        facts: ({ plans, beganMs }) => factsOfRun(config, plans, config.timeoutMs, beganMs),
      });
      if (!(await follow(live, store, reader, leaving.signal))) return;
      const { winner } = live.tally;
      const end = winner === undefined ? "It has ended, and no robot has won" : `${winner} has won`;
      live.end(
        directory === undefined
          ? end
          : `${end}; all of it is in ${resolve(directory, "report.html")}`,
      );
    };
    const followed = watch();
    return {
      url: server.url,
      viewers: () => feed.listeners,
      close: async () => {
        leaving.abort();
        await followed;
        await feed.end();
        await server.close();
        await hangUp();
      },
    };
  } catch (error) {
    await hangUp();
    throw error;
  }
}

/** The run once it is dealt; `undefined` if `leaving` is aborted before. */
async function whenBegun(
  store: RunStore,
  leaving: AbortSignal,
): Promise<RunDescription | undefined> {
  while (!leaving.aborted) {
    const description = await store.describe().catch(() => undefined);
    if (description !== undefined && description.state !== "dealing") return description;
    await sleep(READ_MS);
  }
  return undefined;
}

/** Reads what robots report until the run has ended (true) or `leaving` is aborted. */
async function follow(
  live: LiveRun,
  store: RunStore,
  reader: EventReader,
  leaving: AbortSignal,
): Promise<boolean> {
  const read = async (): Promise<number> => {
    // While Redis is away the page says so by showing nothing new.
    const events = await reader.read(READ_MS).catch(() => sleep(READ_MS).then(() => []));
    for (const event of events) live.heard(event);
    return events.length;
  };
  for (let turn = 0; ; turn++) {
    await read();
    if (turn % STATE_EVERY > 0 && !leaving.aborted) continue;
    const description = await store.describe().catch(() => undefined);
    if (hasEnded(description?.state)) break;
    if (leaving.aborted) return false;
  }
  const endMs = performance.now() + LAST_REPORTS_MS_MAX;
  const areSpeaking = (): boolean =>
    !leaving.aborted && [...live.tally.robots.values()].some(({ stopped }) => !stopped);
  while ((await read()) > 0 || (areSpeaking() && performance.now() < endMs));
  return true;
}
