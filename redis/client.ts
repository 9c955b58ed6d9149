/**
 * The client type for all Redis topologies, and access to the primaries behind a client.
 *
 * @module
 */
import { Cluster, Command, type Redis } from "ioredis";

import { markConnectionError } from "./errors.ts";

/**
 * Time to live of hearsay's keys. It is set when a key is created, so the keys expire even if every
 * process is killed, and their owner renews it. One day leaves time for `status` and `inspect`.
 */
export const KEY_TTL_MS = 86_400_000;

/** A client of a single server, of a primary that Sentinel monitors, or of a Redis Cluster. */
export type RedisClient = Redis | Cluster;

/**
 * Returns the connection to the primary that owns `key`. Use it for commands without a key, such as
 * INFO and TIME, which a cluster client would send to a random node. The connection does not
 * follow redirections, so look it up again for each use.
 *
 * @throws Error if the owner is unknown, as it can be during a cluster failover.
 */
export function primaryOf(redis: RedisClient, key: string): Redis {
  return redis instanceof Cluster ? nodeAt(redis, ownerOf(redis, key)) : redis;
}

/**
 * Returns a connection to each primary, for commands that cover only one server.
 *
 * @throws Error if the connection to a primary has been lost.
 */
export function primaries(redis: RedisClient): Redis[] {
  if (!(redis instanceof Cluster)) return [redis];
  // `nodes("master")` would silently omit a primary whose connection has closed.
  const owners = new Set(redis.slots.flatMap((addresses) => addresses.slice(0, 1)));
  return [...owners].map((address) => nodeAt(redis, address));
}

/** Returns the Redis Cluster hash slot of `key`, from 0 to 16383. */
export function hashSlot(key: string): number {
  return new Command("get", [key]).getSlot();
}

/** Returns the `host:port` of the primary that owns `key`, according to the cached slot map. */
export function ownerOf(cluster: Cluster, key: string): string | undefined {
  return cluster.slots[hashSlot(key)]?.[0];
}

function nodeAt(cluster: Cluster, address = "(unknown)"): Redis {
  const node = cluster.nodes().find(({ options }) => `${options.host}:${options.port}` === address);
  if (node !== undefined) return node;
  cluster.refreshSlotsCache();
  throw markConnectionError(new Error(`cannot reach the Redis Cluster node ${address}`));
}
