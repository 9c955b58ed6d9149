import { expect, onTestFinished, test } from "vitest";

import { retryFor } from "../../../lib/platform/deadline.ts";
import { onPrimaryChange, primaries, primaryOf } from "../../../robots/redis/client.ts";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { execEach } from "../../../robots/redis/pipeline.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { startCluster } from "../../support/redis_topologies.ts";

/** Keys that cover all three shards. */
const KEYS = ["a", "b", "c", "{a}2"];

async function connectToCluster() {
  const cluster = await startCluster();
  const redis = connect(cluster.url, { commandTimeoutMs: BOUNDED_MS });
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return { cluster, redis };
}

test("routes commands to the owner of each key, before and after resharding", async () => {
  const { cluster, redis } = await connectToCluster();
  const increment = () => execEach(redis, KEYS, (pipeline, key, i) => pipeline.incrby(key, i + 1));
  expect(await increment()).toEqual([1, 2, 3, 4]);
  for (const key of KEYS) {
    expect(primaryOf(redis, key).options.port).toBe(cluster.shardOf(key).primary.port);
  }
  let hasMoved = false;
  onPrimaryChange(redis, "a", () => void (hasMoved = true));
  await cluster.reshard("a");
  expect(await increment()).toEqual([2, 4, 6, 8]);
  await eventually(() => hasMoved);
});

test("rejects a pending command when its primary dies, and then uses the new primary", async () => {
  const { cluster, redis } = await connectToCluster();
  const { primary, replica } = cluster.shardOf("a");
  const pending = redis.blpop("a", 0).catch(String);
  await eventually(async () => (await primary.redis.info()).includes("blocked_clients:1"));
  await cluster.failover("killed", "a");
  expect(await pending).toBe("Error: Connection is closed.");
  expect(await retryFor(BOUNDED_MS, async () => primaries(redis))).toHaveLength(3);
  await retryFor(BOUNDED_MS, () => redis.set("a", "1"));
  expect(await replica.redis.get("a")).toBe("1");
});

test("rejects commands instead of queuing them while no node is reachable", async () => {
  const redis = connect("redis://127.0.0.1:1?cluster");
  onTestFinished(() => close(redis));
  await expect(redis.get("a")).rejects.toThrow("not connected to the Redis Cluster");
});
