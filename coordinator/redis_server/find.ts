/**
 * Finds or starts a Redis server, so that a fresh clone runs without further setup.
 *
 * @module
 */
import { UserError } from "../../lib/platform/user_error.ts";
import { redisOnPath, type RedisBinary } from "./binary.ts";
import { composeRedis } from "./compose.ts";
import { noRedisMessage } from "./no_redis.ts";
import { type PrivateServer, startPrivateServer } from "./private_server.ts";
import { Prober } from "./probe.ts";
import type { RedisInfo } from "./server_info.ts";
import { cachedRedis, unpackRedis } from "./unpack.ts";
import { redactRedisUrl, toClusterUrl, withPassword } from "../../robots/redis/url.ts";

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
  /** Receives a progress message before each slow step. */
  readonly log: (line: string) => void;
  /** URL at which to look for a running local server. @default "redis://127.0.0.1:6379" */
  readonly localUrl?: string;
  /** Whether a Redis package or container image may be downloaded. @default true */
  readonly allowDownload?: boolean;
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

/**
 * Tries each source of Redis, cheapest first: the configured URL, a running local server, an
 * installed executable, a cached or downloaded executable, and a container.
 *
 * @throws UserError if the configured server is unusable, or if every source fails. In the latter
 *   case the message lists the attempts and suggests what to install.
 */
export async function findRedis(options: FindOptions): Promise<FoundRedis> {
  const { env, cacheDir, log, localUrl = LOCAL_URL, allowDownload = true } = options;
  const configuredUrl = [options.url, env["HEARSAY_REDIS"], env["REDIS_URL"]].find((url) => url);
  if (configuredUrl !== undefined) {
    return external(configuredUrl, env, `at ${redactRedisUrl(configuredUrl)}`);
  }

  const steps: [string, () => Promise<FoundRedis>][] = [
    ["127.0.0.1:6379", () => local(localUrl, env)],
    ["PATH", () => startPrivate(redisOnPath(env), options)],
    ["cache", () => startPrivate(cachedRedis(cacheDir), options)],
  ];
  if (allowDownload) {
    steps.push(
      ["packages", async () => startPrivate(await unpackRedis(cacheDir, log, env), options)],
      ["docker", () => container(log, env)],
    );
  }
  const tried: string[] = [];
  for (const [name, step] of steps) {
    try {
      return await step();
    } catch (error) {
      tried.push(`${name}: ${(error as Error).message}`);
    }
  }
  throw new UserError(noRedisMessage(tried, env, process.platform, !allowDownload));
}

async function local(url: string, env: NodeJS.ProcessEnv): Promise<FoundRedis> {
  if (env["HEARSAY_REDIS_PRIVATE"] === "1")
    throw new Error("skipped because HEARSAY_REDIS_PRIVATE=1 is set");
  return external(url, env, `at ${url}`);
}

async function startPrivate(
  binary: RedisBinary | undefined,
  { privatePassword: password }: FindOptions,
): Promise<FoundRedis> {
  if (binary === undefined) throw new Error("no server executable found");
  const server = await startPrivateServer(binary, password === undefined ? {} : { password });
  const { url, port, info, directory, cliCommand, stop } = server;
  const source = `private ${info.product} ${info.version} on port ${port} (${binary.origin})`;
  return {
    url,
    source,
    info,
    private: true,
    access: { directory, cliCommand },
    warnings: [],
    stop,
  };
}

async function container(log: (line: string) => void, env: NodeJS.ProcessEnv): Promise<FoundRedis> {
  const url = await composeRedis(log, env);
  return external(url, env, `in a container at ${url} (left running)`);
}

async function external(
  givenUrl: string,
  env: NodeJS.ProcessEnv,
  location: string,
): Promise<FoundRedis> {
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
  const source = `${info.product} ${info.version} ${isCluster ? "cluster " : ""}${location}`;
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
