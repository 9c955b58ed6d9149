/**
 * Real replicated Redis deployments on loopback: a pair behind one address, Sentinel and Cluster.
 * They stop when the current test finishes. Failovers are commanded instead of detected by timeout,
 * so that a busy machine cannot trigger or delay one.
 *
 * @module
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { expect, onTestFinished, vi } from "vitest";

import { hashSlot } from "../../redis/client.ts";
import { LOOPBACK, type NodeSecurity, type RedisNode, startNode } from "./redis_node.ts";

export const PRIMARY_FAULTS = ["demoted", "killed", "frozen"] as const;
export type PrimaryFault = (typeof PRIMARY_FAULTS)[number];

export interface Shard {
  readonly primary: RedisNode;
  readonly replica: RedisNode;
}

export interface Deployment {
  readonly url: string;
  /** The PIDs of all servers. */
  readonly pids: readonly number[];
  /** Returns the servers that hold `key`, in their initial roles. */
  shardOf(key: string): Shard;
  /** Applies `fault` to the primary of `key` and promotes its replica. Works once per shard. */
  failover(fault: PrimaryFault, key: string): Promise<void>;
}

export interface ClusterDeployment extends Deployment {
  readonly shards: readonly Shard[];
  /** Migrates the hash slot of `key` to the next shard, one key at a time. */
  reshard(key: string): Promise<void>;
}

export const TOPOLOGIES = {
  "one address": startReplicatedPair,
  Sentinel: startSentinel,
  Cluster: startCluster,
} as const;

const SLOTS = 16_384;
const SHARDS = 3;
const PRIMARY_NAME = "main";
/** Longer than any test, which disables automatic failure detection. */
const NEVER_MS = 600_000;
const POLLING = { timeout: 60_000, interval: 50 };

/** Starts a primary and a replica behind a proxy that sends new connections to the primary. */
export async function startReplicatedPair(security: NodeSecurity = {}): Promise<Deployment> {
  const shard = await startShard(security);
  let target = shard.primary;
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ port: target.port, host: LOOPBACK, noDelay: true });
    pipeline(client, server, client, () => {});
  });
  await once(proxy.listen(0, LOOPBACK), "listening");
  onTestFinished(() => void proxy.close());
  return {
    url: urlOf([proxy.address() as AddressInfo], security),
    pids: [shard.primary.pid, shard.replica.pid],
    shardOf: () => shard,
    async failover(fault) {
      signal(shard.primary, fault);
      await shard.replica.redis.replicaof("NO", "ONE");
      target = shard.replica;
      if (fault === "demoted") await shard.primary.redis.replicaof(LOOPBACK, target.port);
    },
  };
}

/** Starts a primary, a replica and a Sentinel, which by default shares their password. */
export async function startSentinel(
  security: NodeSecurity = {},
  sentinelSecurity = security,
): Promise<Deployment> {
  const shard = await startShard(security);
  const sentinel = await startNode("sentinel", sentinelSecurity, [
    `sentinel monitor ${PRIMARY_NAME} ${LOOPBACK} ${shard.primary.port} 1`,
    `sentinel down-after-milliseconds ${PRIMARY_NAME} ${NEVER_MS}`,
    ...(security.password ? [`sentinel auth-pass ${PRIMARY_NAME} ${security.password}`] : []),
  ]);
  const command = (name: string) => sentinel.redis.call("SENTINEL", name, PRIMARY_NAME);
  await waitForReply(() => command("REPLICAS"), /master-link-status\W+ok/);
  return {
    url: `${urlOf([sentinel], security)}?sentinel=${PRIMARY_NAME}`,
    pids: [shard.primary.pid, shard.replica.pid, sentinel.pid],
    shardOf: () => shard,
    async failover(fault) {
      // A client subscribes to `+switch-master` in the background after it has connected.
      await waitForReply(() => sentinel.redis.client("LIST"), " sub=1 ");
      signal(shard.primary, fault);
      await waitForReply(() => command("FAILOVER"), "OK");
      await waitForReply(() => command("MASTER"), new RegExp(`"port"\\W+${shard.replica.port}`));
    },
  };
}

/** Starts a cluster of three primaries, each with one replica. */
export async function startCluster(security: NodeSecurity = {}): Promise<ClusterDeployment> {
  const start = () => startNode("cluster", security, [`cluster-node-timeout ${NEVER_MS}`]);
  const shards = await Promise.all(
    Array.from({ length: SHARDS }, async () => ({
      primary: await start(),
      replica: await start(),
    })),
  );
  const owners = Array.from({ length: SLOTS }, (_, i) => shards[Math.floor((i * SHARDS) / SLOTS)]!);
  await formCluster(shards, owners);
  const shardOf = (key: string): Shard => owners[hashSlot(key)]!;
  const primaries = shards.map(({ primary }) => primary);
  return {
    url: `${urlOf(primaries, security)}?cluster`,
    pids: shards.flatMap(({ primary, replica }) => [primary.pid, replica.pid]),
    shards,
    shardOf,
    async failover(fault, key) {
      const { primary, replica } = shardOf(key);
      signal(primary, fault);
      await replica.redis.cluster("FAILOVER", "TAKEOVER");
      // A new client could otherwise get an outdated slot map from one of the other seeds.
      const promoted = new RegExp(`:${replica.port}@\\S+ master - \\d+ \\d+ \\d+ connected \\d`);
      for (const { redis } of primaries.filter((node) => node !== primary)) {
        await waitForReply(() => redis.cluster("NODES"), promoted);
      }
    },
    async reshard(key) {
      const source = shardOf(key);
      const target = shards[(shards.indexOf(source) + 1) % SHARDS]!;
      await migrateSlot(hashSlot(key), source.primary, target.primary, primaries);
      owners[hashSlot(key)] = target;
    },
  };
}

async function startShard(security: NodeSecurity): Promise<Shard> {
  const primary = await startNode("standalone", security);
  const replica = await startNode("standalone", security, [
    `replicaof ${LOOPBACK} ${primary.port}`,
  ]);
  await waitForReplication({ primary, replica });
  return { primary, replica };
}

/** Joins the nodes and assigns each hash slot to `owners[slot]`. */
async function formCluster(shards: readonly Shard[], owners: readonly Shard[]): Promise<void> {
  const nodes = shards.flatMap(({ primary, replica }) => [primary, replica]);
  for (const [i, { redis }] of nodes.entries()) await redis.cluster("SET-CONFIG-EPOCH", i + 1);
  for (const shard of shards) {
    const range = [owners.indexOf(shard), owners.lastIndexOf(shard)];
    await shard.primary.redis.call("CLUSTER", "ADDSLOTSRANGE", ...range);
  }
  for (const [i, { redis }] of nodes.entries()) {
    for (const { port, busPort } of nodes.slice(0, i)) {
      await redis.call("CLUSTER", "MEET", LOOPBACK, port, busPort);
    }
  }
  await Promise.all(
    shards.map(async (shard) => {
      const id = await shard.primary.redis.cluster("MYID");
      await waitForReply(() => shard.replica.redis.cluster("REPLICATE", id), "OK");
      await waitForReplication(shard);
    }),
  );
  for (const { redis } of nodes)
    await waitForReply(() => redis.cluster("INFO"), "cluster_state:ok");
}

async function migrateSlot(
  slot: number,
  source: RedisNode,
  target: RedisNode,
  primaries: readonly RedisNode[],
): Promise<void> {
  const targetId = await target.redis.cluster("MYID");
  await target.redis.cluster("SETSLOT", slot, "IMPORTING", await source.redis.cluster("MYID"));
  await source.redis.cluster("SETSLOT", slot, "MIGRATING", targetId);
  for (;;) {
    const [key] = await source.redis.cluster("GETKEYSINSLOT", slot, 1);
    if (key === undefined) break;
    await source.redis.call("MIGRATE", LOOPBACK, target.port, key, 0, POLLING.timeout);
  }
  for (const { redis } of new Set([target, source, ...primaries])) {
    await redis.cluster("SETSLOT", slot, "NODE", targetId);
  }
  // The next migration must start from the new epoch, or its result could be overruled.
  const epoch = /cluster_my_epoch:(\d+)/.exec(await target.redis.cluster("INFO"))?.[1];
  for (const { redis } of primaries) {
    await waitForReply(() => redis.cluster("INFO"), `cluster_current_epoch:${epoch}`);
  }
}

/** Waits for an acknowledgment from the replica, without which the primary streams no writes. */
async function waitForReplication({ primary, replica }: Shard): Promise<void> {
  await waitForReply(() => replica.redis.info("replication"), "master_link_status:up");
  await primary.redis.flushall();
  await primary.redis.wait(1, POLLING.timeout);
}

function waitForReply(request: () => Promise<unknown>, pattern: string | RegExp): Promise<void> {
  return vi.waitFor(async () => expect(JSON.stringify(await request())).toMatch(pattern), POLLING);
}

function signal({ pid }: RedisNode, fault: PrimaryFault): void {
  if (fault !== "demoted") process.kill(pid, fault === "killed" ? "SIGKILL" : "SIGSTOP");
}

function urlOf(nodes: readonly { port: number }[], { password, tls }: NodeSecurity): string {
  const hosts = nodes.map(({ port }) => `${LOOPBACK}:${port}`).join(",");
  return `${tls ? "rediss" : "redis"}://${password ? `:${password}@` : ""}${hosts}`;
}
