/**
 * Finds or starts a Redis server, so that a fresh clone runs without further setup.
 *
 * @module
 */
import { access, constants, mkdir } from "node:fs/promises";
import { resolve } from "node:path";

import { formatDuration } from "../../lib/format.ts";
import { booleanFromEnv } from "../../lib/platform/environment.ts";
import { RUNS_FROM_SOURCE } from "../../lib/platform/paths.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { OldRedisError, type RedisBinary } from "./binary.ts";
import type { RedisContainer } from "./container.ts";
import { hasOldRedisPackage } from "./debian_packages.ts";
import { noRedisMessage } from "./no_redis.ts";
import { type PrivateServer, startPrivateServer } from "./private_server.ts";
import { Prober } from "./probe.ts";
import type { RedisInfo } from "./server_info.ts";
import { REDIS_SOURCES, type RedisSource } from "./sources.ts";
import { stallTimeoutMs } from "./tool.ts";
import { redactRedisUrl, toClusterUrl, withPassword } from "../url.ts";

export interface FindOptions {
  /**
   * The value of `--redis`. If a URL is given here or in HEARSAY_REDIS or REDIS_URL, no other
   * server is tried.
   */
  readonly url?: string | undefined;
  /**
   * Environment variables. Set HEARSAY_REDIS_PRIVATE=1 to ignore any Redis server already running
   * on this machine. HEARSAY_REDIS_PASSWORD applies to any server except a private one.
   */
  readonly env: NodeJS.ProcessEnv;
  /** Directory in which a downloaded redis-server binary is cached. */
  readonly cacheDir: string;
  /** Receives the progress of slow steps, and the reason why a source failed. */
  readonly log: (line: string) => void;
  /** URL at which to look for a running local server. @default "redis://127.0.0.1:6379" */
  readonly localUrl?: string;
  /**
   * Whether Redis will hold a secret of the user's. If so, a running local server is not tried,
   * because any user of this machine may have started it. @default false
   */
  readonly hasOwnSecret?: boolean;
  /**
   * Whether a package, container image or source release may be downloaded.
   * @default true, unless HEARSAY_DOWNLOAD_REDIS=0 is set
   */
  readonly allowDownload?: boolean | undefined;
  /** Whether to try a container last, because the caller needs an executable. @default false */
  readonly prefersExecutable?: boolean;
  /** Password that a private server requires. @default none */
  readonly privatePassword?: string;
}

export interface FoundRedis {
  /** URL with an explicit topology. It may contain a password, so display `source` instead. */
  readonly url: string;
  readonly source: string;
  readonly info: RedisInfo;
  /** Whether this process started the server. A private server exits with this process. */
  readonly private: boolean;
  /** For a private server, the means by which this user's other processes authenticate. */
  readonly access?: Pick<PrivateServer, "directory" | "cliCommand">;
  /** The executable of a private server that does not run in a container. */
  readonly binary?: RedisBinary;
  /** Warnings about the server's configuration. */
  readonly warnings: readonly string[];
  /**
   * Stops the server if this process started it. The call is idempotent, finishes in bounded time
   * and never rejects.
   */
  readonly stop: () => Promise<void>;
}

/**
 * Probe timeout, long enough for a remote or busy server. A refused connection fails immediately.
 */
const PROBE_TIMEOUT_MS = 5_000;
export const LOCAL_URL = "redis://127.0.0.1:6379";
/**
 * Lowest recommended value for the Redis `hz` setting. BullMQ's timer resolution depends on `hz`,
 * so ticks are noticeably late at lower values.
 */
const HZ_MIN = 100;
/** Time between progress messages, so that a build of one minute prints a few lines. */
const PROGRESS_INTERVAL_MS = 10_000;

/**
 * Tries the configured URL, a running local server, and then each of {@linkcode REDIS_SOURCES}.
 *
 * @throws UserError if the configured server is unusable, or if every source fails. In the latter
 *   case the message lists the attempts and suggests what to install.
 */
export async function findRedis(options: FindOptions): Promise<FoundRedis> {
  const { env, localUrl = LOCAL_URL } = options;
  const configuredUrl = [options.url, env["HEARSAY_REDIS"], env["REDIS_URL"]].find((url) => url);
  if (configuredUrl !== undefined) {
    return external(configuredUrl, env);
  }

  const tried: string[] = [];
  try {
    return await local(localUrl, options);
  } catch (error) {
    tried.push(`127.0.0.1:6379: ${(error as Error).message}`);
  }
  const start = (program: RedisBinary | RedisContainer) => startPrivate(program, options);
  return fromFirstSource(usableSources(options), options, start, { tried });
}

/**
 * Passes each executable of {@linkcode REDIS_SOURCES} to `use`, and returns its first result.
 *
 * @throws UserError if every source fails, or `use` rejects for its executable.
 */
export function findRedisExecutable<T>(
  options: Pick<FindOptions, "env" | "cacheDir" | "log">,
  use: (binary: RedisBinary) => Promise<T>,
): Promise<T> {
  // Any server that is not on PATH ends up in the cache. Once one there runs, a further download
  // would not replace it, even if `use` has rejected it.
  let hasTriedCache = false;
  function* sources(): Generator<RedisSource> {
    for (const source of usableSources(options))
      if (source.kind !== "container" && !hasTriedCache) yield source;
  }
  const useBinary = (program: RedisBinary | RedisContainer): Promise<T> => {
    hasTriedCache = program.origin !== (program as RedisBinary).path;
    return use(program as RedisBinary);
  };
  return fromFirstSource(sources(), options, useBinary, { tried: [], needsExecutable: true });
}

/** @param failure For the error message: the attempts so far, and a way out besides installing. */
async function fromFirstSource<T>(
  sources: Iterable<RedisSource>,
  options: FindOptions,
  use: (program: RedisBinary | RedisContainer) => Promise<T>,
  { tried, needsExecutable }: { readonly tried: string[]; readonly needsExecutable?: boolean },
): Promise<T> {
  const { env, cacheDir, log } = options;
  // Report an invalid timeout once, rather than as the failure of every source.
  stallTimeoutMs(env);
  const reporter = new ProgressReporter(log);
  const context = { env, cached: resolve(cacheDir, "redis"), progress: reporter.update };
  let hasOldPackage = hasOldRedisPackage();
  let isAnnounced = false;
  let cacheProblem: string | undefined;
  for (const { name, kind, find, get } of sources) {
    const paths = find(context);
    if (paths.length === 0) tried.push(`${name}: not found`);
    else if (kind !== "installed" && !isAnnounced) {
      const place = kind === "container" ? "in a container" : `into ${context.cached}`;
      log(`Found no Redis. Fetching one ${place}; HEARSAY_DOWNLOAD_REDIS=0 prevents this.`);
      isAnnounced = true;
    }
    for (const path of paths) {
      if (kind === "download" && (cacheProblem ??= await checkCache(cacheDir))) break;
      try {
        return await use(await get(path, context));
      } catch (error) {
        hasOldPackage ||= name === "apt" && error instanceof OldRedisError;
        const failure = `${name}: ${(error as Error).message}`;
        tried.push(failure);
        log(`Cannot get Redis from ${failure}`);
      } finally {
        reporter.stop();
      }
    }
  }
  const allowDownload = mayDownload(options);
  const machine = { env, platform: process.platform, allowDownload, hasOldPackage };
  throw new UserError(cacheProblem ?? noRedisMessage(tried, machine, needsExecutable));
}

/** Says why nothing can be downloaded into the cache, or returns `undefined` if it is writable. */
async function checkCache(cacheDir: string): Promise<string | undefined> {
  try {
    await mkdir(cacheDir, { recursive: true });
    await access(cacheDir, constants.W_OK);
    return undefined;
  } catch (error) {
    const advice = RUNS_FROM_SOURCE ? "" : ", or set XDG_CACHE_HOME to a writable directory";
    return `cannot fetch Redis: ${(error as Error).message}; install one${advice}`;
  }
}

function mayDownload({ allowDownload, env }: FindOptions): boolean {
  return allowDownload ?? booleanFromEnv("HEARSAY_DOWNLOAD_REDIS", true, env);
}

function usableSources(options: FindOptions): RedisSource[] {
  const sources = REDIS_SOURCES.filter(({ kind }) => mayDownload(options) || kind === "installed");
  const containers = sources.filter(({ kind }) => kind === "container");
  // Neither Redis nor Valkey runs natively on Windows.
  if (process.platform === "win32") return containers;
  if (!options.prefersExecutable) return sources;
  return [...sources.filter(({ kind }) => kind !== "container"), ...containers];
}

/** Logs each step when it starts, and its progress at intervals. */
class ProgressReporter {
  readonly #log: (line: string) => void;
  #step: string | undefined;
  #done = "";
  #timer: NodeJS.Timeout | undefined;

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  readonly update = (step: string, done = "still working"): void => {
    this.#done = done;
    if (step === this.#step) return;
    this.stop();
    this.#step = step;
    this.#log(`${step}…`);
    const startMs = performance.now();
    this.#timer = setInterval(() => {
      this.#log(`  ${this.#done} after ${formatDuration(performance.now() - startMs)}`);
    }, PROGRESS_INTERVAL_MS);
  };

  stop(): void {
    clearInterval(this.#timer);
    this.#step = undefined;
  }
}

async function local(url: string, { env, hasOwnSecret }: FindOptions): Promise<FoundRedis> {
  if (hasOwnSecret)
    throw new Error("skipped because your secret goes only to a server that you name");
  if (env["HEARSAY_REDIS_PRIVATE"] === "1")
    throw new Error("skipped because HEARSAY_REDIS_PRIVATE=1 is set");
  return external(url, env);
}

async function startPrivate(
  program: RedisBinary | RedisContainer,
  { privatePassword: password }: FindOptions,
): Promise<FoundRedis> {
  const server = await startPrivateServer(program, password === undefined ? {} : { password });
  const { url, port, info, directory, cliCommand, stop } = server;
  const source = `private ${info.product} ${info.version} on port ${port} (${program.origin})`;
  return {
    url,
    source,
    info,
    private: true,
    access: { directory, cliCommand },
    ...("path" in program && { binary: program }),
    warnings: [],
    stop,
  };
}

async function external(givenUrl: string, env: NodeJS.ProcessEnv): Promise<FoundRedis> {
  const url = withPassword(givenUrl, env["HEARSAY_REDIS_PASSWORD"]);
  const prober = new Prober(url, PROBE_TIMEOUT_MS, env);
  const info = await prober.info();
  const redactedUrl = redactRedisUrl(url);
  const warnings: string[] = [];
  if (info.hz !== undefined && info.hz < HZ_MIN) {
    const ms = Math.round(1000 / info.hz);
    warnings.push(
      `Redis at ${redactedUrl} has hz set to ${info.hz}, so BullMQ ticks will be late if the gossip interval is below ${ms} ms; run \`CONFIG SET hz ${HZ_MIN}\` or use --ticks timer`,
    );
  }
  const { maxmemoryPolicy = "noeviction", memoryBytesMax } = info;
  if (maxmemoryPolicy !== "noeviction" && memoryBytesMax !== 0) {
    const limit =
      memoryBytesMax === undefined ? "its memory limit" : `its limit of ${memoryBytesMax} bytes`;
    warnings.push(
      `Redis at ${redactedUrl} will evict keys when it reaches ${limit} (maxmemory-policy ${maxmemoryPolicy}); run \`CONFIG SET maxmemory-policy noeviction\``,
    );
  }
  const isCluster = info.mode === "cluster";
  const source = `${info.product} ${info.version} ${isCluster ? "cluster " : ""}at ${redactRedisUrl(givenUrl)}`;
  return {
    // A process that starts later must be able to connect even if the given nodes have failed.
    url: isCluster ? toClusterUrl(url, await prober.clusterNodes()) : url,
    source,
    info,
    private: false,
    warnings,
    stop: async () => {},
  };
}
