/**
 * Probes a Redis server for reachability, authentication, version and configuration.
 *
 * @module
 */
import { Redis } from "ioredis";

import { UserError } from "../../../robots/platform/user_error.ts";
import { addressOptions } from "../../../robots/redis/connect.ts";
import { explainFailure, isForbidden, REDIS_VERSION_MIN } from "../../../robots/redis/errors.ts";
import { redactRedisUrl } from "../../../robots/redis/url.ts";

/** Fields from the INFO command. Managed services often omit some of them. */
export interface RedisInfo {
  /**
   * Server version, such as `7.0.15`. Valkey reports the Redis version that it is compatible with.
   */
  readonly version: string;
  /** The `hz` setting: how many times per second the server checks its timers. */
  readonly hz: number | undefined;
  /** Eviction policy, such as `noeviction`. */
  readonly maxmemoryPolicy: string | undefined;
  /** The `maxmemory` setting; 0 means unlimited. */
  readonly memoryBytesMax: number | undefined;
  readonly memoryBytes: number | undefined;
  /** The `maxclients` setting. */
  readonly clientsMax: number | undefined;
  /** Number of open connections, excluding the one used for the probe. */
  readonly clients: number | undefined;
  /** Address of the primary, if the server is a read-only replica. */
  readonly replicaOf: string | undefined;
  readonly pid: number | undefined;
}

/**
 * Connects to `url`, sends INFO and disconnects. Avoids CONFIG, which managed services disable.
 *
 * @throws UserError if the server is unusable or does not respond within `timeoutMs`. The message
 *   never contains the password.
 */
export function probe(
  url: string,
  timeoutMs: number,
  env: NodeJS.ProcessEnv = process.env,
): Promise<RedisInfo> {
  return withProbedConnection(url, { timeoutMs, env }, async (_, info) => info);
}

/**
 * Probes the server, calls `work` with the same connection, and then closes the connection.
 *
 * @throws UserError if the probe or `work` fails.
 */
export async function withProbedConnection<T>(
  url: string,
  { timeoutMs, env }: { timeoutMs: number; env: NodeJS.ProcessEnv },
  work: (redis: Redis, info: RedisInfo) => Promise<T>,
): Promise<T> {
  const address = addressOptions(url, env);
  const { db } = address;
  const redis = new Redis({
    ...address,
    lazyConnect: true,
    connectTimeout: timeoutMs,
    retryStrategy: () => null,
    enableReadyCheck: false,
  });
  // `connect` always rejects with the generic message "Connection is closed.", so take the actual
  // cause from the `error` event.
  let cause: Error | undefined;
  redis.on("error", (error: Error) => void (cause ??= error));
  const { promise: timeout, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => reject(new Error(`no response within ${timeoutMs} ms`)),
    timeoutMs,
  );
  try {
    const result = redis.connect().then(async () => {
      // ioredis silently falls back to database 0 if the requested database does not exist.
      if (db !== 0) await redis.select(db);
      return work(redis, parseInfo(await fetchInfo(redis)));
    });
    return await Promise.race([result, timeout]);
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw await explainFailure(redactRedisUrl(url), address, cause ?? (error as Error));
  } finally {
    clearTimeout(timer);
    redis.disconnect();
  }
}

/** Fetches INFO, falling back to HELLO for the essential fields if INFO is not permitted. */
async function fetchInfo(redis: Redis): Promise<string> {
  try {
    return await redis.info();
  } catch (error) {
    if (!isForbidden(error)) throw error;
    const hello = await redis.hello();
    const field = (name: string): string => String(hello[hello.indexOf(name) + 1]);
    return `redis_version:${field("version")}\nredis_mode:${field("mode")}\n`;
  }
}

/**
 * Parses an INFO reply.
 *
 * @throws Error if the server is too old, still loading or not standalone. `explainFailure`
 *   recognizes these messages by their prefix "the server".
 */
function parseInfo(text: string): RedisInfo {
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(text)?.[1];
  const number = (name: string): number | undefined => {
    const value = field(name);
    return value === undefined || !/^\d+$/.test(value) ? undefined : Number(value);
  };
  const version = field("redis_version");
  if (version === undefined) throw new Error("the server does not speak the Redis protocol");
  const mode = field("redis_mode");
  if (mode === "sentinel")
    throw new Error("the server is a Sentinel; use the primary that it monitors");
  if (!atLeast(version, REDIS_VERSION_MIN)) throw new Error(`the server is Redis ${version}`);
  if (mode === "cluster" || field("cluster_enabled") === "1") {
    throw new Error("the server is in cluster mode, which is not supported yet");
  }
  if (field("loading") === "1") throw new Error("the server is still loading its data");
  const clients = number("connected_clients");
  const readOnly = field("role") === "slave" && field("slave_read_only") !== "0";
  return {
    version,
    hz: number("configured_hz") ?? number("hz"),
    maxmemoryPolicy: field("maxmemory_policy"),
    memoryBytesMax: number("maxmemory"),
    memoryBytes: number("used_memory"),
    clientsMax: number("maxclients"),
    // Count connections from replicas, but not the probe's own connection.
    clients: clients === undefined ? undefined : clients - 1 + (number("connected_slaves") ?? 0),
    replicaOf: readOnly ? `${field("master_host")}:${field("master_port")}` : undefined,
    pid: number("process_id"),
  };
}

/** Checks that `version` >= `minimum`, comparing only the components present in `minimum`. */
function atLeast(version: string, minimum: string): boolean {
  const have = version.split(".").map(Number);
  for (const [index, want] of minimum.split(".").map(Number).entries()) {
    const part = have[index] ?? 0;
    if (part !== want) return part > want;
  }
  return true;
}
