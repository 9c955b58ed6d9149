/**
 * `hearsay worker`: simulates the runs of `hearsay experiment --queue`.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { Command, InvalidArgumentError, Option } from "commander";
import { QueueWorker } from "../../lab/queue/queue_worker.ts";
import { withoutParameters } from "../../lib/gossip/parameters.ts";
import { type Logger, type LogLevel, makeLogger } from "../../lib/platform/logger.ts";
import type { FoundRedis } from "../../redis/server/find.ts";
import { PROTOCOL_NAMES } from "../../robots/protocols/choice.ts";
import { RedisRejectedError } from "../../redis/errors.ts";
import { RetryUntil } from "../run/retry_until.ts";
import { hostNameOption, logLevelOption, redisOption } from "../shared/shared_options.ts";
import { findSharedRedis } from "../shared/find_redis.ts";
import { Interruption } from "../shared/signals.ts";
import { jobsOption } from "../sim/request.ts";

interface Flags {
  readonly redis?: string;
  readonly protocol?: readonly string[];
  readonly jobs?: number;
  readonly hostName: string;
  readonly logLevel: LogLevel;
}

export function workerCommand(): Command {
  return new Command("worker")
    .description(
      "Simulate the runs of 'hearsay experiment --queue' on this machine. A worker serves every experiment on its Redis server, by default 127.0.0.1:6379, until it is stopped.",
    )
    .addOption(redisOption())
    .addOption(
      new Option(
        "--protocol <name|file>",
        "this machine's copies of the experiments' protocol files, separated by commas; a built-in protocol needs none",
      )
        .argParser(addProtocolPaths)
        .env("HEARSAY_PROTOCOL"),
    )
    .addOption(jobsOption())
    .addOption(hostNameOption())
    .addOption(logLevelOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay worker --redis redis://10.0.0.5
  hearsay worker --redis redis://10.0.0.5 --jobs 4 --protocol mine.ts

Start the experiment on any machine, before or after its workers:
  hearsay experiment --queue --redis redis://10.0.0.5 --robots 1000,10000

A worker waits for Redis if it is unreachable. Ctrl-C returns the unfinished
runs to the queue. Exit codes: 0 stopped; 1 failure; 2 unusable arguments.`,
    )
    .action(perform);
}

async function perform(flags: Flags): Promise<void> {
  const { protocol: protocolPaths = [], jobs: threads = availableParallelism(), hostName } = flags;
  const logger = makeLogger(flags.logLevel, { host: hostName });
  const worker = new QueueWorker({ protocolPaths, threads, hostName, logger });
  using interruption = new Interruption();
  const redis = await waitForRedis(flags.redis, logger, interruption.signal);
  if (redis === undefined) return;
  logger.info({ event: "worker-ready", redis: redis.source, threads });
  await worker.run(redis.url, interruption.signal);
}

/**
 * Returns `undefined` if `signal` aborts first.
 *
 * @throws RedisRejectedError if waiting would not help, for example because the password is wrong.
 */
async function waitForRedis(
  url: string | undefined,
  logger: Logger,
  signal: AbortSignal,
): Promise<FoundRedis | undefined> {
  const retry = new RetryUntil(Infinity, (reason) =>
    logger.warn({ event: "redis-unavailable", reason }),
  );
  signal.addEventListener("abort", () => retry.stop());
  const found = await retry.untilDone(() =>
    findSharedRedis(url).catch((error: unknown) => {
      if (error instanceof RedisRejectedError) return error;
      throw error;
    }),
  );
  if (found instanceof RedisRejectedError) throw found;
  return found;
}

function addProtocolPaths(text: string, earlier: readonly string[] = []): readonly string[] {
  const paths = existsSync(text) ? [text] : text.split(",").map((path) => path.trim());
  if (paths.includes("")) throw new InvalidArgumentError("The list has an empty value.");
  if (paths.some((path) => PROTOCOL_NAMES.includes(path) || withoutParameters(path) !== path))
    throw new InvalidArgumentError(
      "Expected only files, because built-in protocols and parameters come from the experiment.",
    );
  return [...earlier, ...paths];
}
