/**
 * Finds the Redis server of a command. This is apart from shared_options.ts, so that commands that
 * only simulate do not load ioredis.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { CREDENTIAL_BYTES_MAX, readText } from "../../lib/platform/read_input.ts";
import { cacheDirectory } from "../../lib/platform/paths.ts";
import {
  type FindOptions,
  type FoundRedis,
  findRedis,
  LOCAL_URL,
} from "../../redis/server/find.ts";
import { cliCommandIn, readPrivatePassword } from "../../redis/server/private_server.ts";
import { redactRedisUrl, withPassword } from "../../redis/url.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { usageError, UserError } from "../../lib/platform/user_error.ts";
import { waitForDisk } from "../../robots/redis/result_directory.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { type RecordedRun, recordedRun } from "../../coordinator/results/run_directory.ts";
import { ReadOnlyReplicaError, RedisRejectedError } from "../../redis/errors.ts";
import { describeReplica } from "../../redis/server/server_info.ts";

const COMPOSE_URL = "redis://redis:6379";

/** Error for a run name that names no run. It is the only usage error that waiting can resolve. */
export class RunNotFoundError extends UserError {
  override readonly exitCode = 2;
}

/**
 * Finds the Redis server of an existing run. Uses the configured URL if there is one, and otherwise
 * the URL recorded in the run's results directory. Supplies the password of a private server.
 *
 * The directory may be someone else's, so HEARSAY_REDIS_PASSWORD goes only to the configured or the
 * default server.
 *
 * @throws UserError if Redis is unreachable.
 */
export async function redisOfRun(
  run: RunName,
  options: { redis?: string | undefined; dir: string },
): Promise<FoundRedis> {
  const configuredUrl = options.redis ?? process.env["REDIS_URL"];
  const recorded = await recordedRunUnlessStalled(options.dir, run);
  const url = configuredUrl ?? recorded?.redis ?? LOCAL_URL;
  const directory = recorded?.redisDirectory;
  const password = directory && (await readPrivatePassword(directory, redactRedisUrl(url)));
  const { HEARSAY_REDIS_PASSWORD: ownPassword, ...otherVariables } = process.env;
  const isTrusted = configuredUrl !== undefined || url === LOCAL_URL;
  try {
    const env = isTrusted ? process.env : otherVariables;
    const found = await findRedisWith(withPassword(url, password), () => {}, { env });
    if (!directory || !password) return found;
    return { ...found, access: { directory, cliCommand: cliCommandIn(directory) } };
  } catch (error) {
    if (!isTrusted && ownPassword && error instanceof RedisRejectedError) {
      throw usageError(
        `cannot use Redis at ${redactRedisUrl(url)}: HEARSAY_REDIS_PASSWORD is not sent to a server that only run.json names; if you trust it, pass its URL with --redis`,
      );
    }
    if (configuredUrl === undefined && recorded === undefined) {
      throw new RunNotFoundError(
        `run ${run} not found in ${options.dir}, and the local Redis server could not be checked (${(error as Error).message}); pass --runs-dir or --redis to look elsewhere`,
      );
    }
    if (configuredUrl !== undefined || recorded?.hasEnded !== true) throw error;
    // The run probably started its own Redis server, which exited when the run ended.
    const results = `the results are in ${recorded.directory}`;
    throw new UserError(
      `run ${run} has ended and its Redis server is no longer reachable; ${results}`,
    );
  }
}

/** Returns whether the user named no server, and the run now has a private one other than `found`. */
export async function hasMovedToPrivateServer(
  run: RunName,
  options: { redis?: string | undefined; dir: string },
  found: FoundRedis,
): Promise<boolean> {
  if ((options.redis ?? process.env["REDIS_URL"]) !== undefined) return false;
  const recorded = await recordedRunUnlessStalled(options.dir, run);
  return recorded?.redisDirectory !== undefined && recorded.redis !== redactRedisUrl(found.url);
}

/** Directories with a read that hangs. Each further read would block another of Node's I/O threads. */
const stalledDirectories = new Set<string>();

/** Finds the record of a run. If the disk hangs, warns once and continues without the record. */
async function recordedRunUnlessStalled(
  dir: string,
  run: RunName,
): Promise<RecordedRun | undefined> {
  if (stalledDirectories.has(dir)) return undefined;
  try {
    return await waitForDisk(recordedRun(dir, run).finally(() => stalledDirectories.delete(dir)));
  } catch (error) {
    stalledDirectories.add(dir);
    printNotice(`warning: cannot read ${dir}: ${(error as Error).message}; check --runs-dir`);
    return undefined;
  }
}

/** Finds or starts Redis. `log` receives a progress message before each slow step. */
export async function findRedisWith(
  url: string | undefined,
  log: (line: string) => void,
  options: Partial<Pick<FindOptions, "env" | "allowDownload" | "hasOwnSecret">> = {},
): Promise<FoundRedis> {
  const { env = process.env } = options;
  const password = readComposePassword(url, env);
  try {
    return await findRedis({
      ...options,
      // Naming the user makes a server that needs no password accept this one silently.
      url: password ? COMPOSE_URL.replace("//", "//default@") : url,
      env: password ? { ...env, HEARSAY_REDIS_PASSWORD: password } : env,
      cacheDir: cacheDirectory(),
      log,
      privatePassword: randomBytes(24).toString("hex"),
    });
  } catch (error) {
    // The server may have started, and generated its password, since the file was read.
    if (readComposePassword(url, env) === password) throw error;
    return findRedisWith(url, log, options);
  }
}

/** Returns the password that the Redis of docker-compose.yml generates if the user has set none. */
function readComposePassword(url: string | undefined, env: NodeJS.ProcessEnv): string | undefined {
  const file = env["HEARSAY_COMPOSE_PASSWORD_FILE"];
  if (!file || env["HEARSAY_REDIS_PASSWORD"] || url !== COMPOSE_URL) return undefined;
  return existsSync(file) ? readText(file, "password file", CREDENTIAL_BYTES_MAX) : undefined;
}

/**
 * Finds the configured or the local Redis server. It starts none, because other processes could not
 * reach a private server.
 *
 * @throws UserError if the server is unreachable or unusable.
 */
export async function findSharedRedis(url: string | undefined): Promise<FoundRedis> {
  const found = await findRedisWith(url || process.env["REDIS_URL"] || LOCAL_URL, () => {});
  const { replica, mode } = found.info;
  // BullMQ would wait forever for the replica to be promoted.
  if (replica === undefined || mode === "cluster") return found;
  throw new ReadOnlyReplicaError(
    `cannot use Redis at ${redactRedisUrl(found.url)}: ${describeReplica(replica)}`,
  );
}
