/**
 * Connections to Redis, with options that avoid the pitfalls of ioredis 6.
 *
 * @module
 */
import type { ConnectionOptions } from "node:tls";
import { Redis, type RedisOptions } from "ioredis";

import { isForbidden, REDIS_VERSION_MIN } from "./refusal.ts";
import { tlsOptions } from "./tls.ts";
import { parseRedisUrl, type RedisAddress } from "./url.ts";

/**
 * What a connection is for.
 *
 * - `commands`: a command settles within its timeout, is never sent twice and never waits for a
 *   lost connection. After a failure it is unknown whether Redis ran it.
 * - `blocking`: for `XREAD BLOCK` and the like, one at a time; otherwise as `commands`.
 * - `bullmq`: waits and sends again for ever, as BullMQ demands.
 */
export type RedisRole = "commands" | "blocking" | "bullmq";

export interface ConnectOptions {
  /** @default "commands" */
  readonly role?: RedisRole;
  /** Shown by `CLIENT LIST`. Without spaces. */
  readonly name?: string;
  /** `commands`: how long a command may take; {@linkcode COMMAND_TIMEOUT_MS} unless given. */
  readonly commandTimeoutMs?: number;
  /** `blocking`: the longest BLOCK that is used; {@linkcode BLOCK_MS_MAX} unless given. */
  readonly blockMsMax?: number;
  /** Receives every connection error. They may be ignored, because ioredis reconnects. */
  readonly onError?: (error: Error) => void;
  /** Where the TLS files are named; the process's environment unless given. */
  readonly env?: NodeJS.ProcessEnv;
}

/** A healthy Redis answers in a millisecond; 2 s ride out a fork or a slow disk, no more. */
export const COMMAND_TIMEOUT_MS = 2_000;
/** A blocking read gives control back this often, so that a close never waits longer. */
export const BLOCK_MS_MAX = 1_000;
/** How much later than its BLOCK a reply may come before the connection counts as dead. */
export const BLOCK_GRACE_MS = 2_000;
/** A round trip round the world with TLS takes under a second. */
export const CONNECT_TIMEOUT_MS = 5_000;
/** A Redis that has answered before is connected within milliseconds. */
const READY_MS_MAX = 5_000;
/** Without a byte for this long while commands are unanswered, the connection counts as dead. */
export const SILENCE_MS_MAX = 5_000;
/** BullMQ blocks up to 10 s, so its silence must be longer. */
export const BULLMQ_SILENCE_MS_MAX = 15_000;
/** Retries start quick, as most losses are a restart next door. */
const RETRY_STEP_MS = 25;
/** A run must be back within 2 s of its Redis, so no pause between two attempts exceeds this. */
export const RETRY_MS_MAX = 250;
/** How long a peer may take to answer the last commands and hang up; then we do. */
const HANG_UP_MS_MAX = 500;
/** `close` is over by then: the pause before the next attempt and the hanging up are shorter. */
const CLOSE_MS_MAX = 1_000;

/**
 * Connects to the Redis at `url` and stays connected until it is closed. Returns at once: await
 * {@linkcode whenReady} before the first command, as `commands` and `blocking` reject what they
 * cannot send.
 *
 * @throws UserError when `url` is not one or a TLS file cannot be read.
 */
export function connect(url: string, options: ConnectOptions = {}): Redis {
  const redis = new Redis({
    ...addressOptions(url, options.env ?? process.env),
    ...(options.name !== undefined && { connectionName: options.name }),
    connectTimeout: CONNECT_TIMEOUT_MS,
    disconnectTimeout: HANG_UP_MS_MAX,
    retryStrategy: retryMs,
    // While Redis loads its data ioredis would wait a second or more before it asks again.
    maxLoadingRetryTime: RETRY_MS_MAX,
    ...roleOptions(options),
  });
  return quiet(redis, options.onError);
}

export type AddressOptions = Omit<RedisAddress, "tls"> & { readonly tls?: ConnectionOptions };

/**
 * The address in `url` with its TLS options, for ioredis.
 *
 * @throws UserError when `url` is not one or a TLS file cannot be read.
 */
export function addressOptions(url: string, env: NodeJS.ProcessEnv): AddressOptions {
  const { tls, ...address } = parseRedisUrl(url);
  return { ...address, ...(tls && { tls: tlsOptions(env) }) };
}

/**
 * Keeps a client and its duplicates, which BullMQ makes, from printing on stderr. ioredis prints errors that
 * have no listener. Both ask for INFO on each new connection and print a warning each time if the user may
 * not ask or if keys may be evicted: `findRedis` has already reported that.
 */
function quiet(redis: Redis, onError: (error: Error) => void = () => {}): Redis {
  redis.on("error", onError);
  const copy = redis.duplicate.bind(redis);
  const duplicate = (override?: Partial<RedisOptions>): Redis => quiet(copy(override));
  const ask = redis.info.bind(redis);
  type Callback = (error: unknown, text?: string) => void;
  const info = async (...given: (string | Callback)[]): Promise<string> => {
    const sections = given.filter((each) => typeof each === "string");
    const callback = given.find((each) => typeof each === "function");
    let text: string;
    try {
      text = (await ask(...sections)).replace(/^maxmemory_policy:.*/m, "");
    } catch (error) {
      if (!isForbidden(error)) {
        callback?.(error);
        throw error;
      }
      text = `redis_version:${REDIS_VERSION_MIN}.0\r\n`;
    }
    callback?.(null, text);
    return text;
  };
  return Object.assign(redis, { info, duplicate });
}

/**
 * Resolves when `redis` can take commands, at once if it can now.
 *
 * @throws Error when that takes longer than `timeoutMs` or it was closed; the message is the last
 * connection error.
 */
export function whenReady(redis: Redis, timeoutMs = READY_MS_MAX): Promise<void> {
  if (redis.status === "ready") return Promise.resolve();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let last: Error | undefined;
  const onError = (error: Error): void => void (last = error);
  const fail = (): void => reject(last ?? new Error(`Redis was not ready within ${timeoutMs} ms`));
  const timer = setTimeout(fail, timeoutMs);
  redis.on("error", onError);
  redis.once("ready", resolve);
  redis.once("end", fail);
  if (redis.status === "end") fail();
  return promise.finally(() => {
    clearTimeout(timer);
    redis.off("error", onError);
    redis.off("ready", resolve);
    redis.off("end", fail);
  });
}

/**
 * Closes `redis` after the replies that are on their way: Redis answers what it has received before
 * it hangs up, except for a blocked read. Whatever else waits is rejected. Takes at most a second,
 * never rejects, and is idempotent.
 */
export async function close(redis: Redis): Promise<void> {
  if (redis.status === "end") return;
  const { promise: ended, resolve } = Promise.withResolvers<void>();
  redis.once("end", resolve);
  const timer = setTimeout(resolve, CLOSE_MS_MAX);
  redis.disconnect();
  await ended;
  clearTimeout(timer);
}

type RoleOptions = Pick<
  RedisOptions,
  "commandTimeout" | "socketTimeout" | "maxRetriesPerRequest" | "enableOfflineQueue"
>;

function roleOptions(options: ConnectOptions): RoleOptions {
  const { role = "commands", commandTimeoutMs = COMMAND_TIMEOUT_MS } = options;
  if (role === "bullmq") {
    return { maxRetriesPerRequest: null, socketTimeout: BULLMQ_SILENCE_MS_MAX };
  }
  // A blocking read may never settle after a reconnect, so both ends of it are watched.
  const timeoutMs =
    role === "blocking" ? (options.blockMsMax ?? BLOCK_MS_MAX) + BLOCK_GRACE_MS : commandTimeoutMs;
  return {
    ...sendOnce,
    commandTimeout: timeoutMs,
    socketTimeout: Math.max(SILENCE_MS_MAX, timeoutMs),
  };
}

const sendOnce: RoleOptions = {
  // Its length is unlimited.
  enableOfflineQueue: false,
  // Rejects every unanswered command the moment the connection is lost.
  maxRetriesPerRequest: 0,
};

/** The pause before the `attempt`-th try. It is random because many robots lose Redis at once. */
function retryMs(attempt: number): number {
  return Math.min(attempt * RETRY_STEP_MS, RETRY_MS_MAX) * (0.5 + Math.random() / 2);
}
