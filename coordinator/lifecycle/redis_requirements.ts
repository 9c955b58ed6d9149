/**
 * Checks that Redis provides enough connections, memory and ACL permissions. This must happen at
 * startup: robots report errors through Redis, so they could not report being rejected by it.
 *
 * @module
 */
import type { Redis } from "ioredis";

import { KEY_PERMISSIONS, type RunKeys, runKeys, type RunName } from "../../robots/redis/keys.ts";
import { Prober } from "../../redis/server/probe.ts";
import { describeReplica, type RedisInfo } from "../../redis/server/server_info.ts";
import {
  isDemotion,
  isForbidden,
  ReadOnlyReplicaError,
  RedisRejectedError,
  RedisStalledError,
  rejectionReason,
} from "../../redis/errors.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { redactRedisUrl } from "../../redis/url.ts";
import { groupCount, type GroupLayout } from "../../robots/redis/robot_groups.ts";
import { isOpenToNetwork } from "../../redis/server/exposure.ts";

export interface RedisRequirements {
  readonly run: RunName;
  /** Number of connections that the process and its robots will open. @default 1 */
  readonly connections?: number;
  /** Number of bytes that the process writes to Redis at startup. @default 0 */
  readonly bytes?: number;
  /** Whether those are a secret that strangers must not read. @default false */
  readonly isSecretHidden?: boolean;
}

/**
 * Number of Redis connections that each component uses in normal operation. A test verifies these
 * numbers.
 */
export const CONNECTIONS = {
  /**
   * The coordinator uses four connections: one to reserve the run name, one for commands, one for
   * events, and a temporary one to enqueue the jobs that start robots.
   */
  run: 4,
  /**
   * A host uses one connection for commands, one for the BullMQ start queue and two for that
   * queue's worker.
   */
  host: 4,
  /**
   * BullMQ ticks use two connections per host, plus two more while recovering
   * from a stall. Timer ticks use none.
   */
  ticks: 4,
  /** A robot process uses one connection for commands and one for blocking inbox reads. */
  robot: 2,
} as const;

export interface RunSize extends GroupLayout {
  readonly run: RunName;
  readonly copies: number;
  readonly secret: Uint8Array;
  readonly ticks: RunConfig["ticks"];
  readonly showSecret?: boolean;
}

/** Returns the minimum requirements of a run: the coordinator, all robots and one host. */
export function runRequirements(options: RunSize): RedisRequirements {
  const { run, copies, secret, ticks, showSecret } = options;
  const perHost = CONNECTIONS.host + (ticks === "bullmq" ? CONNECTIONS.ticks : 0);
  const connections = CONNECTIONS.run + perHost + groupCount(options) * CONNECTIONS.robot;
  return { run, connections, bytes: secret.length * copies, isSecretHidden: !showSecret };
}

/** Timeout for the requirements check, long enough for a remote server. */
const CHECK_TIMEOUT_MS = 5_000;
const NAMES_MAX = 12;

const OPEN_SERVER =
  "it accepts connections from the network without a password, so others could read your secret; give it a password and set HEARSAY_REDIS_PASSWORD, or pass --show-secret if the secret is not confidential";

/** Commands used by hearsay and its Lua scripts. `*` is a placeholder for a key. */
const OWN_COMMANDS = `GET *, SET * 1, DEL *, EVAL 1 1 *, EVALSHA 1 1 *, HGET * 1, HSET * 1 1,
  HSETNX * 1 1, HMGET * 1, HGETALL *, HKEYS *, HLEN *, HINCRBY * 1 1, HDEL * 1, XADD * 1-1 1 1,
  XREAD STREAMS * 0, XLEN *, XDEL * 1-1, XRANGE * - +, XREVRANGE * + -, XTRIM * MAXLEN 1, TIME,
  UNLINK *, PTTL *, PEXPIRE * 1, HSTRLEN * 1, SETNX * 1, RPUSH * 1, LTRIM * 0 1`;

/** Additional commands used by BullMQ's scripts. */
const BULLMQ_COMMANDS = `GET *, INCR *, EXISTS *, HEXISTS * 1, HMSET * 1 1, LLEN *, LPOS * 1,
  LPUSH * 1, LRANGE * 0 1, LREM * 1 1, RPOPLPUSH * *, RPUSH * 1, SADD * 1, SCARD *, SREM * 1,
  SMEMBERS *, ZADD * 1 1, ZCARD *, ZPOPMIN *, ZRANGE * 0 1, ZRANGEBYSCORE * 0 1, ZREM * 1,
  ZREVRANGEBYSCORE * 1 0, ZSCORE * 1, BZPOPMIN * 1, ZREVRANGE * 0 1, ZREMRANGEBYRANK * 0 1`;

/**
 * Checks that every primary at `url` meets the requirements, without modifying any data.
 *
 * @throws RedisRejectedError naming the unmet requirement.
 * @throws RedisStalledError if Redis is unreachable. The caller has reached it before, so the address
 *   is right, and the outage is worth waiting out.
 */
export async function checkRequirements(
  url: string,
  { run, connections = 1, bytes = 0, isSecretHidden }: RedisRequirements,
): Promise<void> {
  const refuse = (reason: string, ErrorClass = RedisRejectedError): never => {
    throw new ErrorClass(`cannot use Redis at ${redactRedisUrl(url)}: ${reason}`);
  };
  const check = (): Promise<void> =>
    new Prober(url, CHECK_TIMEOUT_MS, process.env).visitPrimaries(async (redis, info) => {
      if (info.replica !== undefined) refuse(describeReplica(info.replica), ReadOnlyReplicaError);
      const shortage = checkConnections(info, connections) ?? checkMemory(info, bytes);
      if (shortage !== undefined) refuse(shortage);
      const denied = await checkPermissions(redis, runKeys(run));
      if (denied !== undefined) refuse(denied);
      if (isSecretHidden && (await isOpenToNetwork(redis, runKeys(run).shares)))
        refuse(OPEN_SERVER);
    });
  // A failover during the check makes the server read-only, but a new connection reaches its successor.
  const checked = check().catch((error: unknown) => {
    if (error instanceof ReadOnlyReplicaError) return check();
    throw error;
  });
  await checked.catch((error: Error) => {
    throw error instanceof RedisRejectedError ? error : new RedisStalledError(error.message);
  });
}

function checkConnections(info: RedisInfo, needed: number): string | undefined {
  const { clientsMax, clients } = info;
  if (clientsMax === undefined || clients === undefined) return undefined;
  if (clients + needed <= clientsMax) return undefined;
  return `${needed} connections are needed, but maxclients is ${clientsMax} with ${clients} in use; use fewer robots or raise maxclients`;
}

function checkMemory(info: RedisInfo, needed: number): string | undefined {
  const { memoryBytesMax, memoryBytes, maxmemoryPolicy } = info;
  if (!memoryBytesMax || memoryBytes === undefined) return undefined;
  // Redis can run out of memory only under the `noeviction` policy. The other policies free memory
  // by evicting keys.
  if (maxmemoryPolicy !== "noeviction" || memoryBytes + needed <= memoryBytesMax) return undefined;
  const taken = `${memoryBytes} of ${memoryBytesMax} bytes (maxmemory) are in use`;
  return needed === 0 ? taken : `${taken}, and the run needs ${needed} more bytes`;
}

/** Lists every command that a run uses, with dummy keys. */
export function requiredCommands(keys: RunKeys): [string, ...string[]][] {
  const own = OWN_COMMANDS.replaceAll("*", `${keys.prefix}trial`);
  const bullmq = BULLMQ_COMMANDS.replaceAll("*", `${keys.bull}:trial`);
  return `${own}, ${bullmq}`.split(/,\s+/).map((line) => line.split(" ") as [string, ...string[]]);
}

/**
 * Checks that Redis would accept each required command, without executing any of them. Redis checks
 * permissions and memory when a command is queued in a transaction. This function therefore queues
 * the commands and then discards the transaction.
 */
async function checkPermissions(redis: Redis, keys: RunKeys): Promise<string | undefined> {
  const needed = requiredCommands(keys);
  // Wait for MULTI to succeed first. Otherwise, the commands below could run outside a transaction.
  await redis.call("MULTI");
  const pipeline = redis.pipeline();
  for (const command of needed) pipeline.call(...command);
  const replies = (await pipeline.call("DISCARD").exec()) ?? [];
  const commands = new Set<string>();
  const patterns = new Set<string>();
  for (const [i, [name, ...args]] of needed.entries()) {
    const error = replies[i]?.[0];
    if (error && isDemotion(error)) throw error;
    if (!isForbidden(error)) {
      const rejection = rejectionReason(error);
      if (rejection !== undefined) return rejection;
    } else if (/command/.test(error.message)) commands.add(`+${name.toLowerCase()}`);
    else patterns.add(KEY_PERMISSIONS[args.some((arg) => arg.startsWith("{")) ? "bullmq" : "own"]);
  }
  const missing = [...patterns, ...[...commands].sort()];
  if (missing.length === 0) return undefined;
  const all = new Set(needed.map(([name]) => name)).size;
  const what = commands.size > 0 ? `${commands.size} of the ${all} commands` : "the keys";
  const more = missing.length > NAMES_MAX ? ` and ${missing.length - NAMES_MAX} more` : "";
  return `permission denied for ${what} that a run needs; the user's ACL lacks ${missing.slice(0, NAMES_MAX).join(" ")}${more}`;
}
