/**
 * Finds the primaries of a Redis Cluster or Sentinel deployment. `explainFailure` turns a
 * `ProbeError` from here into a message for the user, according to its `kind`.
 *
 * @module
 */
import { ProbeError } from "../errors.ts";
import type { Redis } from "ioredis";

import type { RedisEndpoint, RedisTopology } from "../url.ts";
import type { RedisInfo } from "./server_info.ts";

/** Advice for a URL that does not match the server, by the server's mode. */
const MODE_ADVICE: Readonly<Record<string, string>> = {
  standalone: "remove ?cluster or ?sentinel from the URL",
  cluster: "use a URL that ends in ?cluster",
  sentinel: "use a URL that ends in ?sentinel=NAME, with the name of the monitored primary",
};

/** @throws ProbeError if the server runs in a known mode other than `expected`. */
export function requireMode({ mode }: RedisInfo, expected: RedisTopology["kind"]): void {
  const advice = MODE_ADVICE[mode];
  if (mode === expected || advice === undefined) return;
  throw new ProbeError("unusable", `the server is in ${mode} mode; ${advice}`);
}

/**
 * Asks a cluster node for the primaries that own hash slots.
 *
 * @throws ProbeError if the server is not part of a working cluster.
 */
export async function clusterPrimaries(node: Redis, info: RedisInfo): Promise<RedisEndpoint[]> {
  requireMode(info, "cluster");
  if (!(await node.cluster("INFO")).includes("cluster_state:ok")) {
    throw new ProbeError(
      "unusable",
      "the server is part of a cluster that is down or has unassigned hash slots",
    );
  }
  const primaries = new Map<string, RedisEndpoint>();
  for (const range of await node.cluster("SLOTS")) {
    const [host, port] = range[2]!;
    if (!host)
      throw new ProbeError(
        "unusable",
        "the server announces no cluster address; set cluster-announce-ip",
      );
    primaries.set(`${host}:${port}`, { host, port });
  }
  return [...primaries.values()];
}

/** Asks a cluster node for the announced addresses of the primary and replicas of each slot range. */
export async function clusterNodes(node: Redis): Promise<RedisEndpoint[]> {
  const ranges = await node.cluster("SLOTS");
  return ranges
    .flatMap(([_start, _end, ...nodes]) => nodes)
    .flatMap(([host, port]) => (host ? [{ host, port }] : []));
}

/**
 * Asks a Sentinel for the current address of the primary `name`.
 *
 * @throws ProbeError if the server is not a Sentinel that monitors `name`.
 */
export async function sentinelPrimary(
  sentinel: Redis,
  info: RedisInfo,
  name: string,
): Promise<RedisEndpoint> {
  requireMode(info, "sentinel");
  const reply = await sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name);
  if (!Array.isArray(reply))
    throw new ProbeError("unusable", `the server monitors no primary named ${name}`);
  return { host: String(reply[0]), port: Number(reply[1]) };
}
