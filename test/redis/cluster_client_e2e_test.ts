import { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import { Cluster, Command } from "ioredis";
import { expect, onTestFinished, test, vi } from "vitest";

import { retryFor } from "../../lib/platform/deadline.ts";
import { hashSlot, primaries, primaryOf } from "../../redis/client.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { execEach } from "../../redis/pipeline.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { type ClusterDeployment, startCluster } from "../support/redis_topologies.ts";
import { LONG } from "../support/runs.ts";
import { useVirtualTime } from "../support/virtual_time.ts";

/** Keys that cover all three shards. */
const KEYS = ["a", "b", "c", "{a}2"];

async function connectToCluster() {
  const cluster = await startCluster();
  const redis = connect(cluster.url, { commandTimeoutMs: BOUNDED_MS });
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return { cluster, redis };
}

/** Makes the owner of the key `a` reply with ASK, naming a node that does not respond. */
async function redirectToPausedNode(cluster: ClusterDeployment): Promise<void> {
  const source = cluster.shardOf("a").primary.redis;
  const target = cluster.shardOf("b").primary.redis;
  await source.cluster("SETSLOT", hashSlot("a"), "MIGRATING", await target.cluster("MYID"));
  await target.client("PAUSE", BOUNDED_MS);
}

test("routes commands to the owner of each key, before and after resharding", async () => {
  const { cluster, redis } = await connectToCluster();
  const increment = () => execEach(redis, KEYS, (pipeline, key, i) => pipeline.incrby(key, i + 1));
  expect(await increment()).toEqual([1, 2, 3, 4]);
  for (const key of KEYS) {
    expect(primaryOf(redis, key).options.port).toBe(cluster.shardOf(key).primary.port);
  }
  await cluster.reshard("a");
  expect(await increment()).toEqual([2, 4, 6, 8]);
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

test("a connection that closes during resharding causes no unhandled rejection", async () => {
  const onUnhandled = vi.fn<() => void>();
  process.on("unhandledRejection", onUnhandled);
  onTestFinished(() => void process.off("unhandledRejection", onUnhandled));
  const { cluster, redis } = await connectToCluster();
  const queueClient = connect(cluster.url, { role: "bullmq" });
  // BullMQ makes such a copy for its blocking commands.
  const clients = [redis, queueClient, (queueClient as Cluster).duplicate()];
  onTestFinished(async () => void (await Promise.all(clients.map(close))));
  await Promise.all(clients.map((client) => whenReady(client, BOUNDED_MS)));
  await redirectToPausedNode(cluster);
  for (const client of clients) {
    const pending = client.get("a").catch(String);
    // Replies arrive in order, so the client has followed the redirection by the end of this call.
    await primaryOf(client, "a").ping();
    await close(client);
    expect(await pending).toBe("Error: Connection is closed.");
  }
  await setImmediate();
  expect(onUnhandled).not.toHaveBeenCalled();
});

test("plain ioredis still leaves the rejection of ASKING unhandled, so it needs the patch", async () => {
  const cluster = await startCluster();
  const redis = new Cluster([{ host: "127.0.0.1", port: cluster.shardOf("a").primary.port }]);
  onTestFinished(() => redis.disconnect());
  await Promise.all([redis.get("a"), redis.get("b")]);
  await redirectToPausedNode(cluster);
  // The reply records any attempt to handle it. A real rejection would fail the test run.
  const onUse = vi.fn<() => void>();
  const reply = new Proxy(Promise.resolve("OK" as const), { get: () => (onUse(), () => {}) });
  let calls = 0;
  primaryOf(redis, "b").asking = () => (calls++, reply);
  redis.get("a").catch(() => {});
  await eventually(() => calls > 0);
  expect(onUse).not.toHaveBeenCalled();
});

test("close() rejects a command whose redirection arrives while the client is closing", async () => {
  const { cluster, redis } = await connectToCluster();
  await Promise.all((redis as Cluster).nodes().map((node) => node.ping()));
  await redirectToPausedNode(cluster);
  // A frozen server keeps its connection open until the redirection has arrived.
  process.kill(cluster.shardOf("b").primary.pid, "SIGSTOP");
  const pending = redis.get("a").catch(String);
  await close(redis);
  await eventually(() => redis.status === "end");
  expect(await pending).toMatch(/Error: /);
});

test("rejects commands instead of queuing them while no node is reachable", async () => {
  const redis = connect("redis://127.0.0.1:1?cluster");
  onTestFinished(() => close(redis));
  await expect(redis.get("a")).rejects.toThrow("not connected to the Redis Cluster");
});

test("rejects a redirected command while no node is reachable", async () => {
  const redis = connect("redis://127.0.0.1:1?cluster");
  onTestFinished(() => close(redis));
  // Like a redirection, this bypasses the client's own check of the connection.
  const reply = Cluster.prototype.sendCommand.call(redis, new Command("get", ["a"]));
  await expect(reply).rejects.toThrow("not connected to the Redis Cluster");
});

test("rejects a command within 5 s if the connection to its node does not open", async () => {
  const { url } = await startCluster();
  useVirtualTime();
  const redis = connect(url);
  onTestFinished(() => redis.disconnect());
  await whenReady(redis);
  // A socket that never connects stands in for a firewall that drops the attempt.
  const socket = Object.assign(new Socket(), { connecting: true });
  const node = primaryOf(redis, "a");
  vi.spyOn(node["connector"], "connect").mockResolvedValue(socket);
  const reply = redis.get("a").catch(String);
  await setImmediate();
  await vi.advanceTimersByTimeAsync(4900);
  expect(socket.destroyed).toBe(true);
  expect(await reply).toMatch(/^Error: /);
});

test(
  "sends a command although this process stalls while it connects to the node",
  LONG,
  async () => {
    const { redis } = await connectToCluster();
    // After this phase of the event loop, timers run before any socket is polled.
    await setImmediate();
    const reply = redis.set("a", "1");
    // Wait until the socket exists, but keep the event loop from noticing that it has connected.
    while (primaryOf(redis, "a").stream === undefined)
      await new Promise((resolve) => process.nextTick(resolve));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5500);
    expect(await reply).toBe("OK");
  },
);
