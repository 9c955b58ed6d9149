/**
 * Creates Redis connections with timeout and retry settings suited to each connection's purpose.
 *
 * @module
 */
import { Cluster, Redis } from "ioredis";

import type { RedisClient } from "./client.ts";
import { RetryingCluster, SendOnceCluster } from "./cluster_client.ts";
import { isDemotion, markConnectionError } from "./errors.ts";
import {
  delayErrorReplies,
  expireScriptKeys,
  failWhenSilent,
  optionsPerServer,
  patchClient,
  socketOf,
} from "./library_patches.ts";
import { tlsOptions, withServerName } from "./tls.ts";
import { parseRedisUrl, type RedisAddress, type RedisEndpoint } from "./url.ts";

/**
 * The purpose of a connection, which determines its timeouts and retries.
 * - `commands`: a command fails once Redis has sent nothing for its timeout, and is never resent or
 *   queued offline. After a failure, Redis may or may not have executed it.
 * - `blocking`: like `commands`, but for one blocking command at a time, such as `XREAD BLOCK`.
 * - `bullmq`: queues and retries commands indefinitely, as BullMQ requires. The keys that BullMQ
 *   creates through it expire.
 */
export type RedisRole = "commands" | "blocking" | "bullmq";

export interface RedisConnectOptions {
  /** Purpose of the connection, which determines its timeouts and retries. @default "commands" */
  readonly role?: RedisRole;
  /** Connection name shown by `CLIENT LIST`. Must not contain spaces. */
  readonly name?: string;
  /**
   * Command timeout for the `commands` role, in milliseconds.
   *
   * @default {@linkcode COMMAND_TIMEOUT_MS}
   */
  readonly commandTimeoutMs?: number;
  /**
   * Longest BLOCK timeout that the caller will use on a `blocking` connection, in milliseconds.
   *
   * @default {@linkcode BLOCK_MS_MAX}
   */
  readonly blockMsMax?: number;
  /**
   * Called for every connection error. These errors are safe to ignore, because ioredis reconnects
   * automatically.
   */
  readonly onError?: (error: Error) => void;
  /** Whether the client also leaves a demoted primary from which it only reads. @default true */
  readonly checksRole?: boolean;
  /** Environment variables that supply the TLS file paths. @default process.env */
  readonly env?: NodeJS.ProcessEnv;
}

/**
 * Default command timeout. A healthy server responds within a millisecond; 2 s allows for a fork or
 * a slow disk.
 */
export const COMMAND_TIMEOUT_MS = 2_000;
/**
 * Maximum duration of a blocking read. This also limits how long a pending read can delay shutdown.
 */
const BLOCK_MS_MAX = 1_000;
/**
 * Grace period after the BLOCK timeout. If no reply arrives by then, the connection is considered
 * dead.
 */
const BLOCK_GRACE_MS = 2_000;
/** Minimum time between two checks of the server's role. A new attempt takes about as long to start. */
const ROLE_CHECK_INTERVAL_MS = 1_000;
/** Connection timeout. Even an intercontinental TLS handshake takes less than a second. */
const CONNECT_TIMEOUT_MS = 5_000;
/** Default timeout of `whenReady`. Connecting to a reachable server takes milliseconds. */
const READY_TIMEOUT_MS = 5_000;
/**
 * Socket timeout for BullMQ connections. It must exceed the 10 s that BullMQ's blocking commands
 * can take.
 */
const BULLMQ_SOCKET_TIMEOUT_MS = 15_000;
/**
 * Reconnect delay increment per attempt. Kept small because most disconnects are quick local
 * restarts.
 */
const RETRY_STEP_MS = 25;
/** Maximum reconnect delay, chosen so that a run recovers within 2 s of Redis coming back. */
const RETRY_MS_MAX = 250;
/** How long to wait for a graceful disconnect before destroying the socket. */
const DISCONNECT_TIMEOUT_MS = 500;
/** Timeout for `close`. It exceeds both the reconnect delay and the disconnect timeout. */
const CLOSE_TIMEOUT_MS = 1_000;
/** The `reconnectOnError` result that makes ioredis resend the failed command. */
const RECONNECT_AND_RESEND = 2;

/**
 * Creates a client for `url` that reconnects until it is closed. Await {@linkcode whenReady} before
 * the first command, because the `commands` and `blocking` roles reject commands while
 * disconnected. The URL of a cluster must include `?cluster`, which `findRedis` adds if necessary.
 *
 * @throws UserError if `url` is invalid or a TLS file cannot be read.
 */
export function connect(url: string, options: RedisConnectOptions = {}): RedisClient {
  const redis = patchClient(createClient(parseRedisUrl(url), options), options.onError);
  if (options.role === "bullmq") {
    expireScriptKeys(redis);
    delayErrorReplies(redis);
    return redis;
  }
  const { role, blockMsMax = BLOCK_MS_MAX, commandTimeoutMs = COMMAND_TIMEOUT_MS } = options;
  const timeoutMs = role === "blocking" ? blockMsMax + BLOCK_GRACE_MS : commandTimeoutMs;
  if (redis instanceof Cluster) redis.on("+node", (node: Redis) => failWhenSilent(node, timeoutMs));
  else failWhenSilent(redis, timeoutMs);
  return redis;
}

/**
 * Checks the server's role while the connection is in use. A client that only reads gets no error from
 * a demoted primary, whose data may never change again. Unlike ROLE and INFO, HELLO needs no permission.
 */
function reconnectIfDemoted(redis: Redis): void {
  let checkedAtMs = performance.now();
  const check = async (): Promise<void> => {
    checkedAtMs = Infinity;
    // The caller's own commands report an outage, and a proxy may not know HELLO.
    const [reply] = await Promise.allSettled([redis.hello()]);
    checkedAtMs = performance.now();
    if (reply.status === "fulfilled" && reply.value.includes("replica")) redis.disconnect(true);
  };
  const onData = (): void => {
    const isDue = performance.now() - checkedAtMs >= ROLE_CHECK_INTERVAL_MS;
    if (isDue && redis.status === "ready") void check();
  };
  redis.on("connect", () => socketOf(redis)!.on("data", onData));
}

function createClient(address: RedisAddress, options: RedisConnectOptions): RedisClient {
  const { endpoints, topology, credentials, db } = address;
  const isBullmq = options.role === "bullmq";
  const tls = address.tls && tlsOptions(options.env ?? process.env);
  const nodeOptions = {
    ...credentials,
    ...(options.name !== undefined && { connectionName: options.name }),
    connectTimeout: CONNECT_TIMEOUT_MS,
    disconnectTimeout: DISCONNECT_TIMEOUT_MS,
    // The handoff after a MOVING notice needs the offline queue. Without a subscription to these notices,
    // maintenance is an ordinary reconnection.
    maintNotifications: "disabled" as const,
    ...(isBullmq ? RETRY_FOREVER : SEND_ONCE),
  };
  const withTls = (endpoint: RedisEndpoint): RedisEndpoint => ({
    ...endpoint,
    ...(tls && { tls: withServerName(tls, endpoint.host) }),
  });
  if (topology.kind === "cluster") {
    return new (isBullmq ? RetryingCluster : SendOnceCluster)(endpoints.map(withTls), {
      ...(tls && optionsPerServer(withTls)),
      clusterRetryStrategy: retryMs,
      redisOptions: {
        ...nodeOptions,
        // The ready check prints a warning if the ACL denies INFO.
        enableReadyCheck: false,
        // Commands wait for a node's connection, so `failWhenSilent` limits the time to open it.
        ...(!isBullmq && { connectTimeout: 0 }),
      },
    });
  }
  const primaryOptions = {
    ...nodeOptions,
    db,
    retryStrategy: retryMs,
    // By default, ioredis waits a second or more between checks while Redis is loading its data.
    maxLoadingRetryTime: RETRY_MS_MAX,
    // A demoted primary keeps its connections open, but a new connection reaches its successor.
    reconnectOnError: (error: Error) =>
      isDemotion(error) && (isBullmq ? RECONNECT_AND_RESEND : true),
  };
  if (topology.kind !== "sentinel") {
    const redis = new Redis({ ...primaryOptions, ...withTls(endpoints[0]!) });
    if (options.checksRole ?? true) reconnectIfDemoted(redis);
    return redis;
  }
  return new Redis({
    ...primaryOptions,
    sentinels: [...endpoints],
    name: topology.name,
    sentinelUsername: topology.credentials.username,
    sentinelPassword: topology.credentials.password,
    ...(tls && {
      tls,
      enableTLSForSentinelMode: true,
      ...optionsPerServer(({ host }) => withServerName({}, host)),
      // All Sentinels share these options. Without a server name, Node.js verifies each one's own host.
      sentinelTLS: tls,
    }),
    sentinelCommandTimeout: COMMAND_TIMEOUT_MS,
    sentinelRetryStrategy: retryMs,
    sentinelReconnectStrategy: retryMs,
    // The old primary accepts writes for several seconds after a failover, and then discards them.
    failoverDetector: true,
  });
}

/**
 * Resolves once `redis` is ready for commands.
 *
 * @throws Error if `timeoutMs` elapses or the client is closed. The last connection error is used
 *   if there is one.
 */
export function whenReady(redis: RedisClient, timeoutMs = READY_TIMEOUT_MS): Promise<void> {
  if (redis.status === "ready") return Promise.resolve();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let last: Error | undefined;
  const onError = (error: Error): void => void (last = error);
  const fail = (): void =>
    reject(markConnectionError(last ?? new Error(`Redis was not ready within ${timeoutMs} ms`)));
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
 * Closes `redis` gracefully. Waits for replies to non-blocking commands that Redis has already
 * received, and rejects all other pending commands. The call is idempotent, takes at most a second
 * and never rejects.
 */
export async function close(redis: RedisClient): Promise<void> {
  if (redis.status === "end") return;
  const { promise: ended, resolve } = Promise.withResolvers<void>();
  redis.once("end", resolve);
  const timer = setTimeout(resolve, CLOSE_TIMEOUT_MS);
  redis.disconnect();
  await ended;
  clearTimeout(timer);
}

const RETRY_FOREVER = { maxRetriesPerRequest: null, socketTimeout: BULLMQ_SOCKET_TIMEOUT_MS };

const SEND_ONCE = {
  // Disable the offline queue, because it would grow without limit during an outage.
  enableOfflineQueue: false,
  // Reject all pending commands as soon as the connection is lost.
  maxRetriesPerRequest: 0,
};

/** Returns the reconnect delay, with jitter to avoid a thundering herd. */
function retryMs(attempt: number): number {
  return Math.min(attempt * RETRY_STEP_MS, RETRY_MS_MAX) * (0.5 + Math.random() / 2);
}
