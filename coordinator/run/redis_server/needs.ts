/**
 * Checks whether a Redis provides what a process will need: connections, memory, commands and keys.
 * This happens first, because a robot that is refused later cannot report it.
 *
 * @module
 */
import type { Redis } from "ioredis";

import {
  KEY_PERMISSIONS,
  type RunKeys,
  runKeys,
  type RunName,
} from "../../../robots/redis/keys.ts";
import { type RedisInfo, visit } from "./probe.ts";
import { isForbidden, RedisRefusal, refusalOf } from "../../../robots/redis/refusal.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { redactRedisUrl } from "../../../robots/redis/url.ts";

export interface Needs {
  readonly run: RunName;
  /** Connections that it and its robots will open. @default 1 */
  readonly connections?: number;
  /** Written at once. @default 0 */
  readonly bytes?: number;
}

/** Connections of one process, when all is in place; a test counts them. */
export const CONNECTIONS = {
  /** For its name, commands, events, and briefly for the requests to start robots. */
  run: 4,
  /** For commands; BullMQ has one for requests and two for a worker. */
  host: 4,
  /**
   * BullMQ's for a host or a standalone robot, unless a timer ticks: two, and two more while
   * late ticks are restarted.
   */
  ticks: 4,
  /** For commands and for its inbox. */
  robot: 2,
} as const;

export interface RunSize {
  readonly run: RunName;
  readonly robots: number;
  readonly copies: number;
  readonly secret: Uint8Array;
  readonly ticks: RunConfig["ticks"];
}

/** What a run needs with all its robots, wherever they are: at least one host has them. */
export function needsOfRun(options: RunSize): Needs {
  const { run, robots, copies, secret, ticks } = options;
  const perHost = CONNECTIONS.host + (ticks === "bullmq" ? CONNECTIONS.ticks : 0);
  const connections = CONNECTIONS.run + perHost + robots * CONNECTIONS.robot;
  return { run, connections, bytes: secret.length * copies };
}

/** Enough for a Redis on another continent. */
const ANSWER_MS_MAX = 5_000;
const NAMES_MAX = 12;

/** What hearsay sends and its scripts do, with `*` for a key. */
const OWN_COMMANDS = `GET *, SET * 1, DEL *, EVAL 1 1 *, EVALSHA 1 1 *, HGET * 1, HSET * 1 1,
  HSETNX * 1 1, HMGET * 1, HGETALL *, HKEYS *, HINCRBY * 1 1, HDEL * 1, XADD * 1-1 1 1,
  XREAD STREAMS * 0, XLEN *, XDEL * 1-1, XRANGE * - +, XREVRANGE * + -, XTRIM * MAXLEN 1, TIME`;

/** Also used by BullMQ's scripts. */
const BULLMQ_COMMANDS = `GET *, INCR *, EXISTS *, HEXISTS * 1, HMSET * 1 1, LLEN *, LPUSH * 1,
  LRANGE * 0 1, LREM * 1 1, RPOPLPUSH * *, RPUSH * 1, SADD * 1, SCARD *, SREM * 1, SMEMBERS *,
  ZADD * 1 1, ZCARD *, ZPOPMIN *, ZRANGE * 0 1, ZRANGEBYSCORE * 0 1, ZREM * 1,
  ZREVRANGEBYSCORE * 1 0, ZSCORE * 1, BZPOPMIN * 1`;

/**
 * Looks whether the Redis at `url` gives what is needed. Nothing in it changes.
 *
 * @throws RedisRefusal (one line, with what is lacking) when it does not.
 * @throws UserError when it cannot be reached.
 */
export function checkNeeds(
  url: string,
  { run, connections = 1, bytes = 0 }: Needs,
  env: NodeJS.ProcessEnv = process.env,
): Promise<void> {
  const refuse = (reason: string): never => {
    throw new RedisRefusal(`cannot use Redis at ${redactRedisUrl(url)}: ${reason}`);
  };
  return visit(url, { timeoutMs: ANSWER_MS_MAX, env }, async (redis, info) => {
    if (info.replicaOf !== undefined) {
      refuse(`it is a replica that can only be read: name its primary, ${info.replicaOf}`);
    }
    const lack = lackOfConnections(info, connections) ?? lackOfMemory(info, bytes);
    if (lack !== undefined) refuse(lack);
    const denied = await lackOfPermission(redis, runKeys(run));
    if (denied !== undefined) refuse(denied);
  });
}

function lackOfConnections(info: RedisInfo, needed: number): string | undefined {
  const { clientsMax, clients } = info;
  if (clientsMax === undefined || clients === undefined) return undefined;
  if (clients + needed <= clientsMax) return undefined;
  return `${needed} connections are needed, and it allows ${clientsMax} (maxclients), of which ${clients} are taken; use fewer robots, or raise it`;
}

function lackOfMemory(info: RedisInfo, needed: number): string | undefined {
  const { memoryBytesMax, memoryBytes, maxmemoryPolicy } = info;
  if (!memoryBytesMax || memoryBytes === undefined) return undefined;
  // Another one makes room by throwing away what others have stored.
  if (maxmemoryPolicy !== "noeviction" || memoryBytes + needed <= memoryBytesMax) return undefined;
  const taken = `${memoryBytes} of the ${memoryBytesMax} bytes that it may keep (maxmemory) are taken`;
  return needed === 0 ? taken : `${taken}, and ${needed} more are needed`;
}

/** Every command of a run, on keys that do not exist. */
export function neededCommands(keys: RunKeys): [string, ...string[]][] {
  const own = OWN_COMMANDS.replaceAll("*", `${keys.prefix}trial`);
  const bullmq = BULLMQ_COMMANDS.replaceAll("*", `${keys.bull}:trial`);
  return `${own}, ${bullmq}`.split(/,\s+/).map((line) => line.split(" ") as [string, ...string[]]);
}

/**
 * Tests every command without executing it: Redis checks permissions and memory when a command
 * joins a transaction, and this one is discarded.
 */
async function lackOfPermission(redis: Redis, keys: RunKeys): Promise<string | undefined> {
  const needed = neededCommands(keys);
  // Awaited, because without it the other commands would be executed.
  await redis.call("MULTI");
  const pipeline = redis.pipeline();
  for (const command of needed) pipeline.call(...command);
  const replies = (await pipeline.call("DISCARD").exec()) ?? [];
  const commands = new Set<string>();
  const patterns = new Set<string>();
  for (const [i, [name, ...args]] of needed.entries()) {
    const error = replies[i]?.[0];
    if (!isForbidden(error)) {
      const refusal = refusalOf(error);
      if (refusal !== undefined) return refusal;
    } else if (/command/.test(error.message)) commands.add(`+${name.toLowerCase()}`);
    else patterns.add(KEY_PERMISSIONS[args.some((arg) => arg.startsWith("{")) ? "bullmq" : "own"]);
  }
  const lacking = [...patterns, ...[...commands].sort()];
  if (lacking.length === 0) return undefined;
  const all = new Set(needed.map(([name]) => name)).size;
  const what = commands.size > 0 ? `${commands.size} of the ${all} commands` : "the keys";
  const more = lacking.length > NAMES_MAX ? ` and ${lacking.length - NAMES_MAX} more` : "";
  return `its user may not use ${what} that a run needs; its ACL lacks ${lacking.slice(0, NAMES_MAX).join(" ")}${more}`;
}
