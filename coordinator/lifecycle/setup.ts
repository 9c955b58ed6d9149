/**
 * Sets up each attempt of a run: creates it in Redis and distributes the shares of the secret.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { join } from "node:path";
import { Cluster } from "ioredis";
import { runHint } from "../progress/run_hint.ts";
import { ownerOf, type RedisClient } from "../../redis/client.ts";
import { chooseHashTags } from "../../robots/redis/keys.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { explainIfSlow, pollUntil } from "../../lib/platform/deadline.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import type { LostAttempt, RunConfig } from "../../robots/redis/run_config.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { redactRedisUrl } from "../../redis/url.ts";
import type { UnfinishedRun } from "./attach.ts";
import { CoordinatorStore } from "./coordinator_store.ts";
import { LEASE_MS } from "../host/leases.ts";
import { runDeadlineMs } from "../policy/run_deadline.ts";
import { describeLoss } from "../../results/run_result.ts";
import { eraseSecret, eraseWarning, expireSecret } from "../host/erase_secret.ts";
import type { Termination } from "./termination.ts";
import { LogFile } from "../results/log_file.ts";
import { previewSecret } from "../terminal/secret_lines.ts";
import type { RunDisplay } from "../terminal/run_view.ts";
import type { RunOptions } from "../options.ts";
import { RunDirectory } from "../results/run_directory.ts";
import { createRunConfig, createShares } from "./shares.ts";
import { explainError, ignoreOutage } from "../../redis/errors.ts";
import { ignoreAttemptOver } from "../../robots/redis/attempt.ts";
import { writeEdges } from "../../robots/redis/stored_topology.ts";
import { splitSecret } from "../../robots/secret/split.ts";
import { secretDigestOf } from "../../robots/redis/secret_digest.ts";

/** How long to wait for the expected hosts. Containers can be slow to start on a busy machine. */
const HOSTS_TIMEOUT_MS = 30_000;

/** Limit on the attempts of a run. A rolling upgrade of Redis costs two or three. */
const ATTEMPTS_MAX = 10;

/** The options and dependencies that the caller provides for a run. */
export interface RunInputs {
  readonly options: RunOptions;
  readonly redisUrl: string;
  readonly display: RunDisplay;
  readonly logger: Logger;
  /** The run to attach to, whose settings `options` must match. By default, a run is created. */
  readonly unfinished?: UnfinishedRun | undefined;
}

/** The data and open resources of one attempt of a run. */
export interface RunContext extends RunInputs {
  readonly config: RunConfig;
  readonly slots: readonly RobotId[];
  /** Each robot's initial share of the secret, unless fault injection has deleted it. */
  readonly shares: Map<RobotId, Uint8Array>;
  /** The first words of the secret as printable text, or `undefined` if the secret is hidden. */
  readonly preview: readonly string[] | undefined;
  /** Address of the run's web page, if this process serves one. */
  readonly pageUrl: string | undefined;
  /** See `RunDescription.openedAtMs`. The monitor moves it when the user starts a paused run. */
  openedAtMs: number;
  /** When the first attempt was opened, if this is a later one. */
  readonly firstOpenedAtMs?: number | undefined;
  /** The attempts before this one. */
  readonly lostAttempts: readonly LostAttempt[];
  readonly termination: Termination;
  /** Whether an earlier coordinator started the attempt. @default false */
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
 * @param beforeStart Called with the results directory once the name is reserved. The run's timeout
 *   starts after it resolves to the address of the run's page, if any.
 * @throws UserError if the run cannot start. A new run and its directory are then discarded.
 */
export async function setUpRun(
  inputs: RunInputs,
  beforeStart: (directory: string) => Promise<string | undefined>,
  termination: Termination,
): Promise<RunContext> {
  const { options, redisUrl, display, unfinished } = inputs;
  const { retry } = termination;
  const { run, hostName: host, logLevel } = options;
  const words = splitSecret(options);
  const settings = createRunConfig(options, words.length);
  const secretDigest = secretDigestOf(settings, options.secret);
  const shares = createShares(words, settings);
  const preview = options.showSecret ? previewSecret(options.secret, words) : undefined;
  const directory = new RunDirectory(options.dir, run, options.directory);
  const commands = connect(redisUrl, { role: "commands", name: "hearsay-run" });
  const blocking = connect(redisUrl, { role: "blocking", name: "hearsay-watch" });
  const store = new CoordinatorStore(commands, run, unfinished?.id);
  try {
    await (unfinished ? directory.reopen() : directory.create());
    await retry(() => Promise.all([whenReady(commands), whenReady(blocking)]));
    const config = unfinished?.config ?? { ...settings, hashTags: hashTagsOf(store) };
    if (unfinished) await retry(() => store.takeOver()).catch(ignoreAttemptOver);
    else if (!(await retry(() => store.create(config, { secretDigest })))) {
      throw new UserError(
        `cannot start: the run name is in use (${run} exists in Redis); pass --again to replace the existing run, remove it with ${runHint("clean", run)}, or choose another name with --run`,
      );
    }
    const logFile =
      display.ownsTerminal || !options.logsToStderr
        ? new LogFile(join(directory.path, "log.jsonl"), logLevel, { run, host })
        : undefined;
    const pageUrl = await beforeStart(directory.path);
    const found = unfinished && ((await retry(() => store.describe())) ?? unfinished);
    const isResumed = found !== undefined && found.state !== "dealing";
    const openedAtMs = found?.openedAtMs || monotonicNowMs();
    const stored = unfinished && (await retry(() => store.faults.get()));
    const context: RunContext = {
      ...inputs,
      logger: logFile?.logger ?? inputs.logger,
      config,
      slots: groupNames(config),
      shares,
      preview,
      pageUrl,
      openedAtMs,
      firstOpenedAtMs: found?.earlierAttemptsMs ? openedAtMs - found.earlierAttemptsMs : undefined,
      lostAttempts: found?.lostAttempts ?? [],
      termination,
      isResumed,
      inheritedFaults: stored?.version === undefined ? undefined : stored.plan,
      store,
      blocking,
      directory,
      logFile,
    };
    await (isResumed ? directory.record(runSettings(context)) : distribute(context));
    return context;
  } catch (error) {
    // Without an ID, the name belongs to another run.
    const isLeft = store.id !== undefined && (unfinished || termination.isLeaving(store));
    if (isLeft) await expireSecret(store).catch(ignoreOutage);
    // Hosts may be waiting for the shares.
    else if (store.id !== undefined)
      await store
        .conclude({ cause: "error", reason: explainError(error) }, settings, [])
        .then(() => eraseSecret(store))
        .then(() => store.acknowledge())
        .catch((cause: unknown) => {
          if (settings.isSecretHidden) display.note(eraseWarning(run, cause));
        });
    await (isLeft ? directory.closeEventLog() : directory.discard());
    await Promise.all([close(commands), close(blocking)]);
    display.close();
    throw error;
  }
}

/**
 * Replaces a lost attempt with one that has the same seed, results directory and deadline. Returns
 * `undefined` if the run has ended instead.
 *
 * @param faults The plan that was last active.
 * @throws UserError if another coordinator has taken over, or Redis stays unavailable.
 */
export async function createNextAttempt(
  lost: RunContext,
  faults: FaultPlan,
): Promise<RunContext | undefined> {
  const { options, config, termination, display, logger } = lost;
  const { retry } = termination;
  const nowMs = monotonicNowMs();
  const firstOpenedAtMs =
    lost.firstOpenedAtMs ?? (lost.store.isPaused ? undefined : lost.openedAtMs);
  const cause = await retry(() => lost.store.causeOfLoss());
  const lostAttempts = [
    ...lost.lostAttempts,
    { cause, endedAtMs: Math.round(nowMs - (firstOpenedAtMs ?? nowMs)) },
  ];
  if (lostAttempts.length >= ATTEMPTS_MAX)
    termination.settle({
      cause: "hopeless",
      reason: `${describeLoss(cause)}; giving up after ${ATTEMPTS_MAX} attempts`,
    });
  const store = new CoordinatorStore(lost.store.redis, options.run);
  // The name stays in use if the user stops the run meanwhile, another coordinator is faster, or
  // Redis loads its snapshot once more.
  do {
    await retry(async () => {
      const end = (await lost.store.describe())?.end;
      if (end !== undefined) termination.settle(end);
      termination.throwIfLeaving(lost.store);
      if (!termination.isOver) await lost.store.discard();
    });
    if (termination.end !== undefined) return undefined;
  } while (!(await retry(() => store.create(config, { lostAttempts, after: lost.store }))));
  await lost.directory.reopen();
  const number = lostAttempts.length + 1;
  display.note(`${describeLoss(cause)}; starting attempt ${number}`);
  logger.info({ event: "attempt-started", number, cause });
  const hasKeptFaults = options.hasKeptFaults || !isDeepStrictEqual(faults, options.faults);
  return {
    ...lost,
    options: { ...options, faults, hasKeptFaults },
    shares: createShares(splitSecret(options), config),
    store,
    openedAtMs: nowMs,
    firstOpenedAtMs,
    lostAttempts,
    unfinished: undefined,
    isResumed: false,
    inheritedFaults: undefined,
  };
}

/**
 * Stores the fault plan and the shares, opens the attempt, and writes run.json. If Redis loses the
 * attempt meanwhile, the monitor notices that with its first poll.
 */
export async function distribute(context: RunContext): Promise<void> {
  const { options, config, store, shares, preview, termination, display, firstOpenedAtMs } =
    context;
  const { retry } = termination;
  // The run's timeout starts with the first attempt, and keeps running between attempts.
  const isOverdue = (nowMs: number): boolean =>
    nowMs >= runDeadlineMs(config, { openedAtMs: firstOpenedAtMs ?? nowMs, progressAtMs: nowMs });
  const isCanceled = (): boolean => termination.isOver || isOverdue(monotonicNowMs());
  try {
    await waitForHosts(context, isCanceled);
    if (context.inheritedFaults === undefined && !(await retry(() => store.isReplaced())))
      await retry(() => store.faults.set(options.faults));
    await writeEdges(store, options.topology, {
      retry,
      isCanceled,
      onProgress: (progress) => display.note(`storing the edge list in Redis: ${progress}`),
    });
    await store.shares.write(shares, {
      retry,
      isCanceled,
      onProgress: (progress) => display.note(`storing the shares in Redis: ${progress}`),
    });
    context.openedAtMs = await retry(async () => {
      if (preview !== undefined) await store.setPreview(preview);
      await store.describe();
      termination.throwIfLeaving(store);
      return store.open(firstOpenedAtMs);
    });
  } catch (error) {
    ignoreAttemptOver(error);
    context.openedAtMs = monotonicNowMs();
  }
  await context.directory.record(runSettings(context));
}

/** Chooses hash tags from a cluster's slot map. Returns `undefined` for any other Redis. */
function hashTagsOf({ redis, run }: RunStore): number[] | undefined {
  if (!(redis instanceof Cluster)) return undefined;
  const shards = new Set(redis.slots.flatMap((addresses) => addresses.slice(0, 1)));
  return chooseHashTags(run, shards.size, (key) => ownerOf(redis, key));
}

/**
 * Returns the settings to write to run.json. Together with the secret, they are enough to reproduce
 * the run.
 */
export function runSettings(context: RunContext): Record<string, unknown> {
  const { run, seed, faults, hosted, out, redisDirectory } = context.options;
  const config = { ...context.config, hosted, out };
  const startedAt = new Date(context.openedAtMs).toISOString();
  // Record the Redis URL so that other CLI commands can find the run without `--redis`.
  return {
    run,
    id: context.store.id,
    seed,
    startedAt,
    config,
    plan: faults,
    redis: redactRedisUrl(context.redisUrl),
    redisDirectory,
  };
}

/** Waits for the expected hosts to register, so that each starts only its own share of the robots. */
async function waitForHosts(
  { store, options: { expectedHosts = 0 }, lostAttempts, termination, display }: RunContext,
  isCanceled: () => boolean,
): Promise<void> {
  if (expectedHosts === 0) return;
  // Hosts cannot register with a lost attempt, and the fence then ends the wait.
  const countHosts = async (): Promise<number> =>
    Number(await termination.retry(() => store.write("HLEN", store.keys.hosts)));
  const isDone = (hosts: number): boolean => hosts >= expectedHosts || isCanceled();
  // After the first attempt, the hosts are either running or gone.
  const timeoutMs = lostAttempts.length === 0 ? HOSTS_TIMEOUT_MS : LEASE_MS;
  const hosts = await explainIfSlow(pollUntil(timeoutMs, countHosts, isDone), () =>
    display.note(`waiting for the hosts to register (${expectedHosts} expected)`),
  );
  if (isDone(hosts)) return;
  display.note(`warning: starting with only ${hosts} of ${expectedHosts} expected hosts`);
}
