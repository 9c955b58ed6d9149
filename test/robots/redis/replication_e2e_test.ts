/** Tests INFO replication and WAIT against real servers. */
import { expect, test } from "vitest";

import { Replication } from "../../../robots/redis/replication.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import { eventually } from "../../support/eventually.ts";
import { freshRun } from "../../support/redis.ts";
import { type RedisNode, startNode } from "../../support/redis_node.ts";
import { startReplicatedPair } from "../../support/redis_topologies.ts";

const replicationOf = ({ redis }: RedisNode) => new Replication(new RunStore(redis, freshRun()));

test("a server that never had a replica is not replicated", async () => {
  const node = await startNode("standalone", {}, ["appendonly yes"]);
  await node.redis.set("key", "value");
  expect(await replicationOf(node).state()).toMatchObject({ replicas: 0, isReplicated: false });
});

test("a replica confirms writes unless it is frozen", async () => {
  const { primary, replica } = (await startReplicatedPair()).shardOf("");
  const replication = replicationOf(primary);
  await eventually(async () => (await replication.waitForReplicas(1)) === 1);
  process.kill(replica.pid, "SIGSTOP");
  // The signal takes effect asynchronously.
  await eventually(async () => (await replication.waitForReplicas(1)) === 0);
  expect(await replication.state()).toMatchObject({ replicas: 1, isReplicated: true });
});

test("after a promotion, the IDs differ and both servers still count as replicated", async () => {
  const { primary, replica } = (await startReplicatedPair()).shardOf("");
  await replica.redis.replicaof("NO", "ONE");
  await eventually(async () => (await replicationOf(primary).state()).replicas === 0);
  const deposed = await replicationOf(primary).state();
  const promoted = await replicationOf(replica).state();
  expect(promoted.id).not.toBe(deposed.id);
  expect([deposed.isReplicated, promoted.isReplicated]).toEqual([true, true]);
});

test("reports no replicas if the user may not run INFO or WAIT", async () => {
  const node = await startNode("standalone", {});
  await node.redis.call("ACL", "SETUSER", "default", "-info", "-wait");
  expect(await replicationOf(node).state()).toEqual({ id: "", replicas: 0, isReplicated: false });
  expect(await replicationOf(node).waitForReplicas(1)).toBe(0);
});
