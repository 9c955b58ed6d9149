/**
 * Serves a live web page for a run stored in Redis. The run may have been started by another
 * process.
 *
 * @module
 */
import { z } from "zod";
import { usageError } from "../../lib/platform/user_error.ts";
import { executePageCommand } from "../nemesis/page_commands.ts";
import { RunTally } from "../progress/run_tally.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { redisProblem } from "../../redis/errors.ts";
import { EventReader } from "../../robots/redis/event_stream.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import type { ListenOptions, PageServer } from "../../ui/web/http_server.ts";
import { LiveFeed } from "../../ui/web/live_feed.ts";
import { serveRun } from "./live_page.ts";
import { RunFollower } from "./run_follower.ts";

const sessionCommandSchema = z.strictObject({ kind: z.enum(["end", "again"]) });

/** A viewer's request to end the run, or to replace it with a new one. */
export type SessionCommand = z.infer<typeof sessionCommandSchema>["kind"];

export interface RunPageOptions extends ListenOptions {
  readonly run: RunName;
  readonly redisUrl: string;
  /** Whether viewers may kill robots and change faults from the page. */
  readonly control: boolean;
  /** Handles the "End run" and "Run again" buttons, which are absent without it. */
  readonly onSessionCommand?: (command: SessionCommand) => void;
  /** Local directory that will contain the run's report. */
  readonly directory?: string | undefined;
}

export interface RunPage extends PageServer {
  /** Returns the number of connected browsers. */
  readonly viewers: () => number;
  /** Stops reading the run from Redis. The page keeps its history. */
  unfollow(): Promise<void>;
  /** Shows a new run with the same name. Call `unfollow` before the old run is replaced. */
  follow(directory: string | undefined): void;
}

/**
 * Serves a run's live web page until the server is closed, and notifies browsers when the run ends.
 *
 * @throws UserError if the run does not exist or the port is unavailable.
 */
export async function openRunPage({
  run,
  redisUrl,
  control,
  onSessionCommand,
  directory,
  ...address
}: RunPageOptions): Promise<RunPage> {
  const commands = connect(redisUrl, { role: "commands", name: "hearsay-page" });
  const blocking = connect(redisUrl, { role: "blocking", name: "hearsay-page" });
  const disconnect = (): Promise<unknown> => Promise.all([close(commands), close(blocking)]);
  try {
    await Promise.all([whenReady(commands), whenReady(blocking)]);
    let store = new RunStore(commands, run);
    const description = await store.describe();
    if (description === undefined) throw usageError(`run ${run} not found`);
    const feed = new LiveFeed();
    const emptyTally = new RunTally([], description.config);
    let follower: RunFollower | undefined;
    const execute = async (command: unknown): Promise<void> => {
      const { success, data } = sessionCommandSchema.safeParse(command);
      if (success && onSessionCommand !== undefined) return onSessionCommand(data.kind);
      await executePageCommand(store, command).catch((error: unknown) => {
        const problem = redisProblem(error);
        throw problem === undefined ? error : new Error(problem);
      });
    };
    const server = await serveRun({
      live: {
        get tally() {
          return follower?.live?.tally ?? emptyTally;
        },
        get ending() {
          return follower?.live?.ending;
        },
      },
      feed,
      ...(control && { execute }),
      hasSessionControls: onSessionCommand !== undefined,
      canWin: description.config.quietMs < description.config.timeoutMs,
      ...address,
    });
    const follow = (reportDirectory: string | undefined): void => {
      // A store is bound to the first attempt that it reads.
      store = new RunStore(commands, run);
      const reader = new EventReader(blocking, store.keys, store);
      follower = new RunFollower({
        store,
        redisUrl,
        reader,
        feed,
        directory: reportDirectory,
        onNextAttempt: () => follow(reportDirectory),
      });
    };
    follow(directory);
    return {
      url: server.url,
      viewers: () => feed.listeners,
      follow,
      unfollow: async () => follower?.close(),
      close: async () => {
        await follower?.close();
        if (onSessionCommand !== undefined) feed.broadcast("shutdown", true);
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
