/**
 * Every place where the job replaces a method of ioredis or BullMQ, or relies on something that they do
 * not document. Review this file when upgrading either. library_patches_e2e_test.ts and
 * cluster_client_e2e_test.ts fail if a library changes what a patch relies on, and most patches also have
 * a test that fails once they are unnecessary.
 *
 * Robot processes load this file, so it imports only types from BullMQ.
 *
 * @module
 */
import type { Socket } from "node:net";
import type { Job, Queue } from "bullmq";
import { Cluster, type Command, type Redis } from "ioredis";

import { type RedisClient, KEY_TTL_MS } from "./client.ts";
import { isReply, markConnectionError, REDIS_VERSION_MIN, rejectionReason } from "./errors.ts";
import type { RedisEndpoint } from "./url.ts";

/** Interval at which a connection is checked for silence, and so the precision of its timeouts. */
const SILENCE_CHECK_MS = 200;
/**
 * A connection with pending commands is considered dead after this long without data. Together with
 * the wait for the first check, that takes less than 5 s.
 */
const SOCKET_TIMEOUT_MS = 4_600;
/** Pause before BullMQ learns of an error reply. It equals BullMQ's own pause after a failed read. */
const REPLY_DELAY_MS = 100;

// Patches of ioredis.

/**
 * Keeps a client, and the copies that BullMQ makes of it, from writing to stderr or crashing the process,
 * and marks their errors.
 *
 * @param onError Receives the connection errors, which ioredis prints unless they have a listener.
 */
export function patchClient(
  redis: RedisClient,
  onError: (error: Error) => void = () => {},
): RedisClient {
  markErrors(redis);
  redis.on("error", onError);
  if (redis instanceof Cluster) {
    redis.on("+node", (node: Redis) => {
      markErrors(node);
      guardRedirections(redis, node);
    });
  } else {
    reconnectIfStateIsUnknown(redis);
    // ioredis adds a listener for each command that a demoted primary rejects, which Node.js reports as a leak.
    redis.on("connect", () => redis.stream.setMaxListeners(0));
  }
  // A BullMQ worker calls `duplicate` for its blocking connection, and the copy inherits only options.
  const copy: (...args: never[]) => RedisClient = redis.duplicate.bind(redis);
  const duplicate = (...args: never[]): RedisClient => patchClient(copy(...args));
  return Object.assign(redis, { info: quietInfo(redis), duplicate });
}

/** Passes each failure of a command to `handle`, together with the function that rejects its promise. */
function interceptFailures(
  redis: RedisClient,
  handle: (error: Error, reject: (error: Error) => void, command: Command) => void,
): void {
  const send: (command: Command, ...rest: never[]) => unknown = redis.sendCommand.bind(redis);
  redis.sendCommand = (command: Command, ...rest: unknown[]) => {
    const reject = command.reject.bind(command);
    command.reject = (error) => handle(error, reject, command);
    return send(command, ...(rest as never[]));
  };
}

/** Marks the errors of a connection, because ioredis creates most of them as a plain `Error`. */
function markErrors(redis: RedisClient): void {
  // While the server refuses the handshake, commands fail without its reply.
  let refusal: Error | undefined;
  redis.on("ready", () => (refusal = undefined));
  redis.on("error", (error: Error) => {
    if (isReply(error)) refusal = error;
    else if ("syscall" in error) refusal = undefined;
    markConnectionError(error, refusal);
  });
  interceptFailures(redis, (error, reject) => reject(markConnectionError(error, refusal)));
}

/**
 * Replaces a connection on which SELECT or a part of a transaction was refused. ioredis would go on
 * in database 0. A proxy that refuses a part by itself leaves the transaction incomplete, or open, so
 * that every later command returns QUEUED. After a known rejection, Redis aborts the transaction.
 */
function reconnectIfStateIsUnknown(redis: Redis): void {
  interceptFailures(redis, (error, reject, { name, inTransaction }) => {
    reject(error);
    if (!isReply(error) || !redis.stream.writable) return;
    const isAborted = rejectionReason(error) !== undefined || error.message.startsWith("EXECABORT");
    if (name !== "select" && (isAborted || (name !== "exec" && !inTransaction))) return;
    redis.disconnect(true);
    redis.emit("error", error);
    for (const { command } of redis.commandQueue.toArray()) command.reject(error);
  });
}

/**
 * Returns a replacement for `info` that hides the eviction policy, and reports the oldest supported
 * version if the server refuses INFO. Both libraries check the server on each connection, although
 * `findRedis` already has. They print warnings, and BullMQ cannot start without a reply.
 *
 * Do not use BullMQ's `skipVersionCheck` instead. BullMQ then assumes Redis 5 and blocks for whole
 * seconds, so robots get one tick per second.
 */
function quietInfo(redis: RedisClient) {
  type Callback = (error: unknown, text?: string) => void;
  const info = redis.info.bind(redis);
  return async (...args: (string | Callback)[]): Promise<string> => {
    const sections = args.filter((each) => typeof each === "string");
    const callback = args.find((each) => typeof each === "function");
    let text: string;
    try {
      text = (await info(...sections)).replace(/^maxmemory_policy:.*/m, "");
    } catch (error) {
      if (!isReply(error)) {
        callback?.(error);
        throw error;
      }
      text = `redis_version:${REDIS_VERSION_MIN}.0\r\n`;
    }
    callback?.(null, text);
    return text;
  };
}

/** Works around two defects in how ioredis follows a redirection to `node` during resharding. */
function guardRedirections(cluster: Cluster, node: Redis): void {
  // A late redirection adds a connection to a client that is closing, which would then never end.
  if (cluster.status === "disconnecting") node.disconnect();
  // ioredis drops the promise of ASKING, so a timeout or a closed connection would crash the
  // process. The redirected command fails too in those cases, and reports the error.
  const asking = node.asking.bind(node);
  node.asking = (...args) => {
    const reply = asking(...args);
    reply.catch(() => {});
    return reply;
  };
}

/**
 * Rejects commands while the whole cluster is unreachable. `enableOfflineQueue: false` would also
 * reject them while the connection to a healthy node is being opened on first use.
 */
export function rejectWhileDisconnected(cluster: Cluster): void {
  const send = cluster.sendCommand.bind(cluster);
  cluster.sendCommand = (command, ...rest) => {
    if (cluster.status === "ready") return send(command, ...rest);
    command.reject(new Error(`cannot send ${command.name}: not connected to the Redis Cluster`));
    return command.promise;
  };
  // A redirected command bypasses `sendCommand`, and would wait for the whole outage.
  cluster.on("reconnecting", () =>
    cluster["flushQueue"](new Error("cannot redirect: not connected to the Redis Cluster")),
  );
}

/**
 * Rejects the pending commands after each `timeoutMs` without data, and replaces a connection that
 * stays silent.
 *
 * The timeouts of ioredis would also expire while a large reply arrives over a slow link, or while
 * this process is suspended or busy, because Node.js runs overdue timers before it reads its sockets.
 * This function counts checks instead of elapsed time, so a pause of any length counts only once.
 * It reads the undocumented `stream` to see a reply arriving, and `commandQueue` to fail commands
 * while it keeps the connection.
 */
export function failWhenSilent(redis: Redis, timeoutMs: number): void {
  let timer: NodeJS.Timeout | undefined;
  /** The bytes received by the previous check, or `undefined` if no command was waiting then. */
  let previousBytes: number | undefined;
  let silentMs = 0;
  const check = (): void => {
    // Only the connection to a cluster node accepts commands while it is being opened.
    const isOpening = redis.status === "connecting" && redis.options.enableOfflineQueue;
    const bytes = isOpening || redis.commandQueue.length > 0 ? redis.stream?.bytesRead : undefined;
    silentMs = bytes !== undefined && bytes === previousBytes ? silentMs + SILENCE_CHECK_MS : 0;
    previousBytes = bytes;
    if (silentMs >= timeoutMs && silentMs % timeoutMs < SILENCE_CHECK_MS) {
      for (const { command } of redis.commandQueue.toArray())
        command.reject(new Error("Command timed out"));
    }
    if (silentMs >= Math.max(timeoutMs, SOCKET_TIMEOUT_MS))
      redis.stream.destroy(new Error(`Socket timeout: no data for ${silentMs} ms`));
  };
  redis.on("connecting", () => {
    clearInterval(timer);
    previousBytes = undefined;
    timer = setInterval(check, SILENCE_CHECK_MS).unref();
  });
  redis.on("end", () => clearInterval(timer));
}

/** Returns the client's socket, if it has one yet. No event tells when data arrives or TCP has connected. */
export function socketOf(redis: Redis): Socket | undefined {
  return redis.stream;
}

/**
 * Sets options, such as the TLS server name, for each server that a Cluster or Sentinel client
 * discovers. `natMap` is documented to return only an address, but no other hook sees each server.
 *
 * @param optionsOf Returns options of ioredis for a cluster node, or of `tls.connect` for a primary
 *   that a Sentinel names.
 */
export function optionsPerServer(optionsOf: (server: RedisEndpoint) => object): {
  natMap: (address: string) => RedisEndpoint;
} {
  return {
    natMap: (address) => {
      // In ioredis's `host:port` notation, an IPv6 address has no brackets.
      const colon = address.lastIndexOf(":");
      const server = { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
      return { ...server, ...optionsOf(server) };
    },
  };
}

// Patches of BullMQ.

/** Delays the error replies to scripts, because a BullMQ worker that fails to fetch a job tries again without a pause. */
export function delayErrorReplies(redis: RedisClient): void {
  interceptFailures(redis, (error, reject, { name, pipelineIndex }) => {
    const isScript = name.startsWith("eval") && pipelineIndex === undefined;
    if (!isScript || !isReply(error)) return reject(error);
    setTimeout(reject, REPLY_DELAY_MS, error);
  });
}

/**
 * Makes BullMQ's scripts give each of their keys an expiry, so that a killed run leaves nothing behind.
 * BullMQ has no such option, and it creates keys with every job, so a separate command would always
 * miss the newest ones.
 */
export function expireScriptKeys(redis: RedisClient): void {
  const define = redis.defineCommand.bind(redis);
  redis.defineCommand = (name, script) => define(name, { ...script, lua: withExpiry(script.lua) });
}

function withExpiry(lua: string): string {
  return `
local server, touched = redis, {}
for _, key in ipairs(KEYS) do touched[key] = true end
local creates = { HSET = 1, HMSET = 1, SET = 1, SADD = 1, ZADD = 1, LPUSH = 1, RPUSH = 1, XADD = 1 }
local redis = { pcall = server.pcall, error_reply = server.error_reply }
function redis.call(command, ...)
  if creates[string.upper(command)] then touched[(...)] = true end
  return server.call(command, ...)
end
local result = (function()
${lua}
end)()
for key in pairs(touched) do
  if server.pcall('PTTL', key) == -1 then server.call('PEXPIRE', key, ${KEY_TTL_MS}) end
end
return result`;
}

/** The keys that BullMQ creates for one queue. */
interface QueueKeys {
  /** Lists and sorted sets of job IDs, one for each job state. */
  readonly jobLists: readonly string[];
  readonly jobSets: readonly string[];
  /** Sorted set of the job schedulers' IDs. */
  readonly schedulers: string;
  readonly others: readonly string[];
  /** Keys to which BullMQ gives a short expiry. */
  readonly timers: readonly string[];
  /** The hash of the queue's settings, one of `others`. A paused queue has the field `paused`. */
  readonly meta: string;
  readonly job: (id: string) => string[];
  readonly lock: (jobId: string) => string;
  readonly scheduler: (id: string) => string;
  readonly deduplication: (id: string) => string;
}

/**
 * Returns the names of a queue's keys, so that a run can renew and delete them without a scan.
 * BullMQ's own `obliterate()` renews nothing, and would erase the job history that Bull Board shows.
 *
 * @param queue The qualified name of the queue, `<prefix>:<name>`.
 */
export function queueKeys(queue: string): QueueKeys {
  const key = (name: string): string => `${queue}:${name}`;
  return {
    jobLists: ["wait", "paused", "active"].map(key),
    jobSets: ["delayed", "prioritized", "completed", "failed"].map(key),
    schedulers: key("repeat"),
    others: ["id", "meta", "events", "marker", "pc", "stalled"].map(key),
    timers: ["stalled-check", "limiter"].map(key),
    meta: key("meta"),
    job: (id) => [key(id), key(`${id}:logs`)],
    lock: (jobId) => key(`${jobId}:lock`),
    scheduler: (id) => key(`repeat:${id}`),
    deduplication: (id) => key(`de:${id}`),
  };
}

/**
 * Stores the maximum length of a queue's event stream again. BullMQ stores it only when the queue is
 * opened, and would use 10,000 after Redis has lost its data.
 */
export async function restoreEventLimit(
  redis: RedisClient,
  queue: Queue,
  eventsMax: number,
): Promise<void> {
  await redis.hset(queueKeys(queue.qualifiedName).meta, "opts.maxLenEvents", eventsMax);
}

/** Keeps an active job out of the history. BullMQ documents this choice only for when a job is added. */
export function removeOnCompletion(job: Job): void {
  job.opts.removeOnComplete = true;
}

/**
 * Returns a job's scheduled time. Reads `job.opts.delay` because BullMQ resets `job.delay` to 0
 * before the job runs.
 */
export function dueTimeMs(job: Job): number {
  return job.timestamp + (job.opts.delay ?? 0);
}

/**
 * Checks whether Redis has lost a job's data, for example by evicting it. The job's ID stays in the
 * queue, and BullMQ then creates an empty job for it, which has no name.
 */
export function isLost(job: Job): boolean {
  return !job.name;
}
