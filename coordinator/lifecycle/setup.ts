/**
 * Sets up a run: reserves its name, distributes the shares of the secret, and creates the local
 * host and the fault injectors.
 *
 * @module
 */
import { join } from "node:path";
import { Cluster } from "ioredis";
import { ownCommand } from "../../lib/platform/own_command.ts";
import { ownerOf, type RedisClient } from "../../robots/redis/client.ts";
import { chooseHashTags } from "../../robots/redis/keys.ts";
import type { RobotId } from "../../lib/ids.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { explainIfSlow, pollUntil } from "../../lib/platform/deadline.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { redactRedisUrl } from "../../robots/redis/url.ts";
import { CoordinatorStore, type UnfinishedRun } from "./attach.ts";
import { INITIAL_START, StartQueue } from "../bullmq/start_queue.ts";
import { eraseSecret, eraseWarning, expireSecret } from "../host/erase_secret.ts";
import { Host } from "../host/host.ts";
import { isLeaving, type Termination, throwIfLeaving } from "./termination.ts";
import { Nemeses } from "../nemesis/nemesis.ts";
import { LogFile } from "../results/log_file.ts";
import { previewSecret } from "../terminal/secret_lines.ts";
import type { RunDisplay } from "../terminal/run_view.ts";
import type { RunOptions } from "../options.ts";
import { RunDirectory } from "../results/run_directory.ts";
import { createRunConfig, createShares, splitSecret } from "./shares.ts";
import { explainError, outlastOutage } from "../../robots/redis/errors.ts";

/** How long to wait for the expected hosts. Containers can be slow to start on a busy machine. */
const HOSTS_TIMEOUT_MS = 30_000;

/** The options and dependencies that the caller provides for a run. */
export interface RunInputs {
  readonly options: RunOptions;
  readonly redisUrl: string;
  readonly display: RunDisplay;
  readonly logger: Logger;
  /** The run to attach to, whose settings `options` must match. By default, a run is created. */
  readonly unfinished?: UnfinishedRun | undefined;
}

/** The data and open resources of a run that has been set up. */
export interface RunContext extends RunInputs {
  readonly config: RunConfig;
  readonly slots: readonly RobotId[];
  /**
   * Each robot's initial share of the secret, cached so that it can be restored after Redis loses
   * its data.
   */
  readonly shares: Map<RobotId, Uint8Array>;
  /** The first words of the secret as printable text, or `undefined` if the secret is hidden. */
  readonly preview: readonly string[] | undefined;
  /** Address of the run's web page, if this process serves one. */
  readonly pageUrl: string | undefined;
  /** Descriptions of the initial fault rules. */
  readonly rules: readonly string[];
  /** Start time on the `monotonicNowMs` clock. The monitor moves it when a paused run starts. */
  startedAtMs: number;
  /** Whether an earlier coordinator started the run. @default false */
  readonly isResumed?: boolean;
  /** The fault plan that was active when this coordinator attached. */
  readonly inheritedFaults?: FaultPlan | undefined;
  readonly store: CoordinatorStore;
  /** Dedicated connection for blocking reads of the event stream. */
  readonly blocking: RedisClient;
  readonly directory: RunDirectory;
  /** File that receives the logs, unless they go to stderr. */
  readonly logFile: LogFile | undefined;
}

/**
 * Reserves the run name and stores the shares, after which robots can join. When attaching to a run,
 * performs only the steps that the previous coordinator has not completed.
 *
 * @param beforeStart Called with the results directory once the name is reserved. The run's clock
 *   starts after it resolves to the address of the run's page, if any.
 * @throws UserError if the run cannot start. A new run and its directory are then discarded.
 */
export async function setUpRun(
  inputs: RunInputs,
  beforeStart: (directory: string) => Promise<string | undefined>,
  termination: Termination,
): Promise<RunContext> {
  const { options, redisUrl, display, unfinished } = inputs;
  const isInterrupted = (): boolean => termination.interruption !== undefined;
  const { run, hostName: host, logLevel, faults } = options;
  const words = splitSecret(options);
  const settings = createRunConfig(options, words.length);
  const shares = createShares(words, settings);
  const preview = options.showSecret ? previewSecret(options.secret, words) : undefined;
  const directory = new RunDirectory(options.dir, run, options.directory);
  const commands = connect(redisUrl, { role: "commands", name: "hearsay-run" });
  const blocking = connect(redisUrl, { role: "blocking", name: "hearsay-watch" });
  const store = new CoordinatorStore(commands, run, unfinished?.id);
  const onWait = (message: string): void => display.note(message);
  const attempt = <T>(step: () => Promise<T>): Promise<T> =>
    outlastOutage(step, { isCanceled: isInterrupted, onWait });
  const distribute = async (config: RunConfig): Promise<number> => {
    await waitForHosts(store, inputs, isInterrupted);
    await attempt(async () => {
      if (await store.isReplaced()) return;
      if (!unfinished || (await store.faults()).version === undefined)
        await store.setFaults(faults);
    });
    await store.storeShares(shares, {
      attempt,
      isCanceled: isInterrupted,
      onProgress: (progress) => display.note(`storing the shares in Redis: ${progress}`),
    });
    return attempt(async () => {
      // Redis may have restarted without its data since the run was created.
      if ((await store.describe()) === undefined)
        await store.restore({ config, state: "dealing", startedAtMs: 0 }, shares);
      if (preview !== undefined) await store.setPreview(preview);
      throwIfLeaving(store, termination);
      return store.open();
    });
  };
  try {
    await (unfinished ? directory.reopen() : directory.create());
    await attempt(() => Promise.all([whenReady(commands), whenReady(blocking)]));
    const config = unfinished?.config ?? { ...settings, hashTags: hashTagsOf(store) };
    if (unfinished) await attempt(() => store.takeOver());
    else if (!(await attempt(() => store.create(config)))) {
      throw new UserError(
        `cannot start: the run name is in use (${run} exists in Redis); pass --again to replace the existing run, remove it with '${ownCommand()} clean ${run}', or choose another name with --run`,
      );
    }
    const logFile =
      display.ownsTerminal || !options.logsToStderr
        ? new LogFile(join(directory.path, "log.jsonl"), logLevel, { run, host })
        : undefined;
    const pageUrl = await beforeStart(directory.path);
    const found = unfinished && ((await attempt(() => store.describe())) ?? unfinished);
    const isResumed = found !== undefined && found.state !== "dealing";
    const startedAtMs = isResumed ? found.startedAtMs : await distribute(config);
    const context: RunContext = {
      ...inputs,
      logger: logFile?.logger ?? inputs.logger,
      config,
      slots: groupNames(config),
      shares,
      preview,
      pageUrl,
      rules: faults.rules.map(describeRule),
      startedAtMs,
      isResumed,
      inheritedFaults: unfinished && (await attempt(() => store.faults())).plan,
      store,
      blocking,
      directory,
      logFile,
    };
    await directory.record(runSettings(context));
    return context;
  } catch (error) {
    // Without an ID, the name belongs to another run.
    const isLeft = store.id !== undefined && (unfinished || isLeaving(store, termination));
    if (isLeft) await expireSecret(store).catch(() => {});
    // Hosts may be waiting for the shares.
    else if (store.id !== undefined)
      await store
        .end("failed", { reason: explainError(error) })
        .then(() => eraseSecret(store))
        .then(() => store.finish())
        .catch((cause: unknown) => {
          if (settings.isSecretHidden) display.note(eraseWarning(run, cause));
        });
    await (isLeft ? directory.closeEventLog() : directory.discard());
    await Promise.all([close(commands), close(blocking)]);
    display.close();
    throw error;
  }
}

/** Chooses hash tags from a cluster's slot map. Returns `undefined` for any other Redis. */
function hashTagsOf({ redis, run }: RunStore): number[] | undefined {
  if (!(redis instanceof Cluster)) return undefined;
  const shards = new Set(redis.slots.flatMap((addresses) => addresses.slice(0, 1)));
  return chooseHashTags(run, shards.size, (key) => ownerOf(redis, key));
}

/** Creates the host for this machine's robots. Returns `undefined` with `--hosted 0`. */
export function createHost(context: RunContext): Host | undefined {
  const { options, redisUrl, store, logger, logFile } = context;
  const { run, hostName: name, hosted: capacity, dir, logLevel } = options;
  if (capacity === 0) return undefined;
  const stderr = logFile?.fd ?? "inherit";
  return new Host({
    redisUrl,
    run,
    runId: store.id,
    name,
    capacity,
    dir,
    logger,
    logLevel,
    stderr,
  });
}

/** Creates the external fault injectors without starting them. */
export function createNemeses(context: RunContext, host: Host | undefined): Nemeses {
  const { options, store, config, slots, shares, logger } = context;
  return new Nemeses({
    slots,
    store,
    config,
    elapsedMs: () => (store.isPaused ? 0 : monotonicNowMs() - context.startedAtMs),
    killEveryMs: options.killEveryMs,
    host,
    onShareDeleted: (robot) => void shares.delete(robot),
    logger,
  });
}

/** Enqueues a job to start each of the initial robots. Any host may process these jobs. */
export async function enqueueStartJobs({
  store,
  slots,
  redisUrl,
  logger,
}: RunContext): Promise<void> {
  const queue = new StartQueue({ prefix: store.keys.bull, logger, redisUrl });
  try {
    await queue.ensure(slots.map((robot) => ({ robot, reason: INITIAL_START })));
  } catch (error) {
    // This error is not fatal: after a short delay, hosts start any robot that has no lease.
    logger.warn({ event: "start-jobs-failed", error: String(error) });
  } finally {
    await queue.close();
  }
}

/**
 * Returns the settings to write to run.json. Together with the secret, they are enough to reproduce
 * the run.
 */
export function runSettings(context: RunContext): Record<string, unknown> {
  const { run, seed, faults, hosted, out, redisDirectory } = context.options;
  const config = { ...context.config, hosted, out };
  const startedAt = new Date(context.startedAtMs).toISOString();
  // Record the Redis URL so that other CLI commands can find the run without `--redis`.
  return {
    run,
    id: context.store.id,
    seed,
    startedAt,
    config,
    faults,
    redis: redactRedisUrl(context.redisUrl),
    redisDirectory,
  };
}

/** Waits for the expected hosts to register, so that each starts only its own share of the robots. */
async function waitForHosts(
  { redis, keys }: RunStore,
  { options: { expectedHosts = 0 }, display }: RunInputs,
  isInterrupted: () => boolean,
): Promise<void> {
  if (expectedHosts === 0) return;
  const countHosts = (): Promise<number> => redis.hlen(keys.hosts).catch(() => 0);
  const isDone = (hosts: number): boolean => hosts >= expectedHosts || isInterrupted();
  const hosts = await explainIfSlow(pollUntil(HOSTS_TIMEOUT_MS, countHosts, isDone), () =>
    display.note(`waiting for the hosts to register (${expectedHosts} expected)`),
  );
  if (isDone(hosts)) return;
  display.note(`warning: starting with only ${hosts} of ${expectedHosts} expected hosts`);
}
