/**
 * Reads the version, mode and limits of one Redis server.
 *
 * @module
 */
import type { Redis } from "ioredis";

import { ProbeError, isForbidden, REDIS_VERSION_MIN } from "../errors.ts";

/** Fields from the INFO command. Managed services often omit some of them. */
export interface RedisInfo {
  readonly product: "Redis" | "Valkey";
  /** `standalone`, `cluster` or `sentinel`. */
  readonly mode: string;
  /** Version of the product, such as `7.0.15`. */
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
  /** Present if the server is a replica. */
  readonly replica: ReplicaInfo | undefined;
  readonly pid: number | undefined;
}

interface ReplicaInfo {
  /** Address of the primary, which only INFO reports. */
  readonly primary: string | undefined;
  /** Whether `replica-read-only` is off or unknown. Writes to such a replica never reach its primary. */
  readonly mayBeWritable: boolean;
}

/** Tells the user why a replica is refused. */
export function describeReplica({ primary, mayBeWritable }: ReplicaInfo): string {
  const kind = mayBeWritable ? "replica, where writes would be lost" : "read-only replica";
  return `the server is a ${kind}; use its primary${primary === undefined ? "" : `, ${primary}`}`;
}

/** Fetches INFO, falling back to HELLO for the essential fields if INFO is not permitted. */
export async function fetchInfo(redis: Redis): Promise<RedisInfo> {
  try {
    return parseInfo(await redis.info());
  } catch (error) {
    if (!isForbidden(error)) throw error;
    const hello = await redis.hello();
    const field = (name: string): string => String(hello[hello.indexOf(name) + 1]);
    return parseInfo(
      `server_name:${field("server")}\nredis_version:${field("version")}\nredis_mode:${field("mode")}\nrole:${field("role")}\n`,
    );
  }
}

/**
 * Parses an INFO reply.
 *
 * @throws ProbeError if the server is not Redis, is too old or is still loading.
 */
function parseInfo(text: string): RedisInfo {
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(text)?.[1];
  const number = (name: string): number | undefined => {
    const value = field(name);
    return value === undefined || !/^\d+$/.test(value) ? undefined : Number(value);
  };
  // In `redis_version`, Valkey reports the Redis version from which it was forked.
  const version = field("valkey_version") ?? field("redis_version");
  if (version === undefined)
    throw new ProbeError("unsupported", "the server does not speak the Redis protocol");
  if (!atLeast(version, REDIS_VERSION_MIN))
    throw new ProbeError("unsupported", `the server is Redis ${version}`);
  if (field("loading") === "1")
    throw new ProbeError("unusable", "the server is still loading its data");
  const clients = number("connected_clients");
  const primaryHost = field("master_host");
  const replica = {
    primary: primaryHost && `${primaryHost}:${field("master_port")}`,
    mayBeWritable: field("slave_read_only") !== "1",
  };
  return {
    product: field("server_name") === "valkey" ? "Valkey" : "Redis",
    mode:
      field("cluster_enabled") === "1"
        ? "cluster"
        : (field("server_mode") ?? field("redis_mode") ?? "standalone"),
    version,
    hz: number("configured_hz") ?? number("hz"),
    maxmemoryPolicy: field("maxmemory_policy"),
    memoryBytesMax: number("maxmemory"),
    memoryBytes: number("used_memory"),
    clientsMax: number("maxclients"),
    // Count connections from replicas, but not the probe's own connection.
    clients: clients === undefined ? undefined : clients - 1 + (number("connected_slaves") ?? 0),
    replica: ["slave", "replica"].includes(field("role") ?? "") ? replica : undefined,
    pid: number("process_id"),
  };
}

/** Checks that `version` >= `minimum`, comparing only the components present in `minimum`. */
export function atLeast(version: string, minimum: string): boolean {
  const have = version.split(".").map(Number);
  for (const [index, want] of minimum.split(".").map(Number).entries()) {
    const part = have[index] ?? 0;
    if (part !== want) return part > want;
  }
  return true;
}
