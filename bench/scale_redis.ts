/**
 * Fresh Redis servers for one measurement: a single server, or a cluster without replicas.
 *
 * @module
 */
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { type GuardedProcess, spawnGuarded } from "../redis/server/guard.ts";
import { findFreePort } from "../redis/server/private_server.ts";
import { startRedis } from "./redis_server.ts";
import { sum } from "../tools/statistics.ts";
import { waitFor } from "./poll.ts";

const HASH_SLOTS = 16_384;
const LOOPBACK = "127.0.0.1";

interface Shard {
  readonly server: GuardedProcess;
  readonly port: number;
  readonly busPort: number;
  readonly redis: Redis;
}

export class RedisShards {
  readonly #shards: Shard[] = [];

  get url(): string {
    const url = `redis://${LOOPBACK}:${this.#shards[0]!.port}`;
    return this.#shards.length > 1 ? `${url}?cluster` : url;
  }

  get pids(): number[] {
    return this.#shards.map(({ server }) => server.pid);
  }

  /** Starts `count` servers. Call {@linkcode stop} even if this fails. */
  async start(count: number): Promise<void> {
    for (let i = 0; i < count; i++) this.#shards.push(await startShard(count > 1));
    await Promise.all(this.#shards.map(({ redis }) => redis.ping()));
    if (count > 1) await this.#formCluster();
  }

  /** Returns the bytes that each server has received from and sent to clients. */
  async trafficBytes(): Promise<number[]> {
    const stats = await Promise.all(this.#shards.map(({ redis }) => redis.info("stats")));
    return stats.map((text) => {
      const counters = text.matchAll(/^total_net_(?:in|out)put_bytes:(\d+)/gm);
      return sum([...counters].map(([, bytes]) => Number(bytes)));
    });
  }

  /** Returns the number of commands that all servers have run, including those inside scripts. */
  async commands(): Promise<number> {
    const stats = await Promise.all(this.#shards.map(({ redis }) => redis.info("stats")));
    return sum(stats.map((text) => Number(/^total_commands_processed:(\d+)/m.exec(text)![1])));
  }

  async stop(): Promise<void> {
    for (const { redis, server } of this.#shards) {
      redis.disconnect();
      await server.stop();
    }
  }

  async #formCluster(): Promise<void> {
    const firstSlot = (i: number): number => Math.floor((i * HASH_SLOTS) / this.#shards.length);
    for (const [i, { redis }] of this.#shards.entries()) {
      await redis.call("CLUSTER", "ADDSLOTSRANGE", firstSlot(i), firstSlot(i + 1) - 1);
      for (const { port, busPort } of this.#shards.slice(0, i)) {
        await redis.call("CLUSTER", "MEET", LOOPBACK, port, busPort);
      }
    }
    for (const { redis } of this.#shards) {
      await waitFor("the cluster to form", async () =>
        (await redis.cluster("INFO")).includes("cluster_state:ok"),
      );
    }
  }
}

/** Starts a server. `startPrivateServer` would reject a cluster node that has no hash slots yet. */
async function startShard(isClustered: boolean): Promise<Shard> {
  const { binary, stop } = await startRedis();
  await stop();
  if (binary === undefined) throw new Error("cannot start Redis: no local binary found");
  const [port, busPort] = await Promise.all([findFreePort(), findFreePort()]);
  const dir = await mkdtemp(join(tmpdir(), "hearsay-redis-"));
  const cluster = isClustered && { "cluster-enabled": "yes", "cluster-port": busPort };
  const settings = { bind: LOOPBACK, port, dir, save: "", hz: 100, ...cluster };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const server = await spawnGuarded(binary, args, dir);
  // If another server has taken the port, it would answer instead, and spoil the measurement.
  await waitFor(`Redis to listen on port ${port}`, server.isListening);
  const redis = new Redis(port, LOOPBACK).on("error", () => {});
  return { server, port, busPort, redis };
}
