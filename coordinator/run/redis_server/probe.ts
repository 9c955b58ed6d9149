/**
 * Looks once at a Redis: is it one, may we in, is it new enough, and how is it set up.
 *
 * @module
 */
import { Redis } from "ioredis";

import { UserError } from "../../../robots/platform/user_error.ts";
import { addressOptions } from "../../../robots/redis/connect.ts";
import { explainFailure, isForbidden, REDIS_VERSION_MIN } from "../../../robots/redis/refusal.ts";
import { redactRedisUrl } from "../../../robots/redis/url.ts";

/** What a Redis reports about itself. Many managed ones do not report everything. */
export interface RedisInfo {
  /** Such as `7.0.15`; Valkey reports the Redis version that it is compatible with. */
  readonly version: string;
  /** How often per second the server looks at its timers, as configured. */
  readonly hz: number | undefined;
  /** What it does when its memory is full, such as `noeviction`. */
  readonly maxmemoryPolicy: string | undefined;
  /** How much it may keep, 0 without a limit, and how much it keeps now. */
  readonly memoryBytesMax: number | undefined;
  readonly memoryBytes: number | undefined;
  /** How many connections it allows, and how many others have now. */
  readonly clientsMax: number | undefined;
  readonly clients: number | undefined;
  /** A replica that can only be read: where its primary is. */
  readonly replicaOf: string | undefined;
  readonly pid: number | undefined;
}

/**
 * Connects to the Redis at `url`, sends INFO and disconnects. CONFIG is not used, because managed
 * servers refuse it.
 *
 * @throws UserError (one line, without the password) when there is no usable Redis or it does not
 * answer within `timeoutMs`.
 */
export function probe(
  url: string,
  timeoutMs: number,
  env: NodeJS.ProcessEnv = process.env,
): Promise<RedisInfo> {
  return visit(url, { timeoutMs, env }, async (_, info) => info);
}

/**
 * Like {@linkcode probe}, and calls `work` with the same connection, which is closed afterwards.
 *
 * @throws UserError as `probe` does, also for errors of `work`.
 */
export async function visit<T>(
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
  // `connect` rejects with "Connection is closed."; only the event has the reason.
  let cause: Error | undefined;
  redis.on("error", (error: Error) => void (cause ??= error));
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error(`no answer within ${timeoutMs} ms`)), timeoutMs);
  try {
    const asked = redis.connect().then(async () => {
      // ioredis uses database 0 if this one does not exist.
      if (db !== 0) await redis.select(db);
      return work(redis, parseInfo(await askInfo(redis)));
    });
    return await Promise.race([asked, late]);
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw await explainFailure(redactRedisUrl(url), address, cause ?? (error as Error));
  } finally {
    clearTimeout(timer);
    redis.disconnect();
  }
}

/** A user who may not send INFO gets the most important fields from HELLO. */
async function askInfo(redis: Redis): Promise<string> {
  try {
    return await redis.info();
  } catch (error) {
    if (!isForbidden(error)) throw error;
    const hello = await redis.hello();
    const told = (name: string): string => String(hello[hello.indexOf(name) + 1]);
    return `redis_version:${told("version")}\nredis_mode:${told("mode")}\n`;
  }
}

/** @throws Error when it is of no use: too old, still loading, or no single Redis. */
function parseInfo(text: string): RedisInfo {
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(text)?.[1];
  const number = (name: string): number | undefined => {
    const value = field(name);
    return value === undefined || !/^\d+$/.test(value) ? undefined : Number(value);
  };
  const version = field("redis_version");
  if (version === undefined) throw new Error("it does not answer like a Redis");
  const mode = field("redis_mode");
  if (mode === "sentinel") throw new Error("it is a Sentinel: name the Redis that it watches");
  if (!atLeast(version, REDIS_VERSION_MIN)) throw new Error(`it is Redis ${version}`);
  if (mode === "cluster" || field("cluster_enabled") === "1") {
    throw new Error("it is a cluster, which is not supported yet");
  }
  if (field("loading") === "1") throw new Error("it is still loading its data");
  const clients = number("connected_clients");
  const readOnly = field("role") === "slave" && field("slave_read_only") !== "0";
  return {
    version,
    hz: number("configured_hz") ?? number("hz"),
    maxmemoryPolicy: field("maxmemory_policy"),
    memoryBytesMax: number("maxmemory"),
    memoryBytes: number("used_memory"),
    clientsMax: number("maxclients"),
    // Replicas count, and this connection does not.
    clients: clients === undefined ? undefined : clients - 1 + (number("connected_slaves") ?? 0),
    replicaOf: readOnly ? `${field("master_host")}:${field("master_port")}` : undefined,
    pid: number("process_id"),
  };
}

/** Whether `version` is `least` or newer, by the numbers of `least`. */
function atLeast(version: string, least: string): boolean {
  const have = version.split(".").map(Number);
  for (const [index, want] of least.split(".").map(Number).entries()) {
    const part = have[index] ?? 0;
    if (part !== want) return part > want;
  }
  return true;
}
