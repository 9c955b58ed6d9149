/**
 * Helpers for commands that operate on an existing run. They locate the run's Redis server and
 * manage the connection.
 *
 * @module
 */
import { Argument, Command } from "commander";
import { explainIfSlow } from "../../lib/platform/deadline.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import type { FoundRedis } from "../../redis/server/find.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { type RunDescription, RunStore } from "../../robots/redis/run_store.ts";
import type { UserError } from "../../lib/platform/user_error.ts";
import { runsDirOption, redisOption } from "../shared/shared_options.ts";
import { redisOfRun, RunNotFoundError } from "../shared/find_redis.ts";
import { runName } from "../shared/values.ts";

export interface RunFlags {
  readonly redis?: string;
  readonly dir: string;
}

/** The flags of a command that can print its result as JSON. */
export interface JsonRunFlags extends RunFlags {
  readonly json?: boolean;
}

export interface OpenRun {
  readonly store: RunStore;
  readonly description: RunDescription;
  readonly redis: FoundRedis;
}

/** Creates a command whose first argument is a run name. */
export function commandOnRun(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .addArgument(new Argument("<run>", "name of the run").argParser(runName))
    .addOption(redisOption())
    .addOption(runsDirOption());
}

/**
 * Connects to Redis and calls `work` with a `RunStore`, without checking that the run exists.
 *
 * @throws UserError if Redis is unreachable.
 */
export async function withStore<T>(
  run: RunName,
  flags: RunFlags,
  work: (store: RunStore, redis: FoundRedis) => Promise<T>,
): Promise<T> {
  const redis = await redisOfRun(run, flags);
  const client = connect(redis.url, { role: "commands", name: "hearsay-cli" });
  try {
    await whenReady(client);
    return await work(new RunStore(client, run), redis);
  } finally {
    await close(client);
  }
}

/**
 * Opens an existing run and passes it to `work`.
 *
 * @throws UserError if Redis is unreachable or the run does not exist.
 */
export async function withRun<T>(
  run: RunName,
  flags: RunFlags,
  work: (open: OpenRun) => Promise<T>,
): Promise<T> {
  return withStore(run, flags, async (store, redis) => {
    const description = await store.describe();
    if (description === undefined) throw unknownRun(run, redis);
    return work({ store, description, redis });
  });
}

export function unknownRun(run: RunName, redis: FoundRedis): UserError {
  return new RunNotFoundError(`run ${run} not found in ${redis.source}`);
}

/** Awaits `work`. If it is slow, tells the user at a terminal what the command is waiting for. */
export function waitingFor<T>(subject: string, work: Promise<T>): Promise<T> {
  return explainIfSlow(work, () => {
    if (process.stderr.isTTY) printNotice(`waiting for ${subject}`);
  });
}
