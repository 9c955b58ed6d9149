/**
 * Tests that a run survives a failover or resharding that strikes before any claim. By default, one
 * run tests Sentinel and one tests Cluster. `npm run test:long` tests the other combinations, and
 * `npm run test:nightly` tests each with five concurrent runs.
 */
import { test } from "vitest";

import { type RunKeys, runKeys } from "../../robots/redis/keys.ts";
import { decodeRunConfig } from "../../robots/redis/stored_json.ts";
import { slotNames } from "../../robots/redis/robot_names.ts";
import { unblockClaims } from "../support/blocked_run.ts";
import { expectOneWinner, HeldRun } from "../support/held_run.ts";
import {
  type Deployment,
  PRIMARY_FAULTS,
  startCluster,
  TOPOLOGIES,
} from "../support/redis_topologies.ts";
import { concurrently, LONG } from "../support/runs.ts";

const GATE_CASES = new Set(["Sentinel demoted", "Cluster killed"]);

for (const [topology, start] of Object.entries(TOPOLOGIES))
  for (const fault of PRIMARY_FAULTS) {
    const tier = GATE_CASES.has(`${topology} ${fault}`) ? {} : LONG;
    test(`${topology}: one robot wins after the primary is ${fault}`, tier, () =>
      concurrently(1, 5, async () => {
        const deployment = await start();
        await expectWinAfter(deployment, (keys) => deployment.failover(fault, keys.run));
      }),
    );
  }

test("Cluster: one robot wins after resharding under traffic", LONG, () =>
  concurrently(1, 5, async () => {
    const cluster = await startCluster();
    await expectWinAfter(cluster, async (keys) => {
      const { redis } = cluster.shardOf(keys.run).primary;
      const config = decodeRunConfig((await redis.hget(keys.run, "config"))!);
      const inboxes = slotNames(3).map((robot) => keys.inbox(robot, config));
      const queues = [keys.bull, keys.tickQueue(1, config).prefix];
      for (const key of [...inboxes, ...queues, keys.run]) await cluster.reshard(key);
    });
  }),
);

/** Calls `disrupt`, which must move the control keys to another server, while robots gossip. */
async function expectWinAfter(
  deployment: Deployment,
  disrupt: (keys: RunKeys) => Promise<void>,
): Promise<void> {
  const run = new HeldRun(deployment.url);
  const keys = runKeys(run.name);
  const { redis } = deployment.shardOf(keys.run).primary;
  await run.waitForAll("ticked", redis, keys);
  await run.waitFor(async () => (await redis.hexists(keys.run, "replicationId")) === 1);
  await disrupt(keys);
  await run.waitFor(() => run.logged("primary-changed").length > 0);
  await unblockClaims(deployment.url, run.name);
  await expectOneWinner(run);
}
