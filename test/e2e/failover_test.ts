/**
 * Tests that an identical file arrives after a failover or resharding. Only a change of the server
 * with the control keys starts a new attempt. By default, one run tests Sentinel and one tests
 * Cluster. `npm run test:long` tests the other combinations, and `npm run test:nightly` tests each
 * with five concurrent runs.
 */
import { expect, test } from "vitest";

import { decodeRunConfig } from "../../robots/redis/stored_json.ts";
import { slotNames } from "../../robots/redis/robot_names.ts";
import { expectResult, HELD_PHASES, HeldRun } from "../support/held_run.ts";
import {
  type Deployment,
  PRIMARY_FAULTS,
  startCluster,
  TOPOLOGIES,
} from "../support/redis_topologies.ts";
import { concurrently, LONG } from "../support/runs.ts";

const GATE_CASES = new Set([
  "Sentinel demoted just after the claim",
  "Cluster killed during gossip",
]);

for (const phase of HELD_PHASES) {
  for (const [topology, start] of Object.entries(TOPOLOGIES))
    for (const fault of PRIMARY_FAULTS) {
      const tier = GATE_CASES.has(`${topology} ${fault} ${phase}`) ? {} : LONG;
      test(`${topology}: a second attempt wins if the primary is ${fault} ${phase}`, tier, () =>
        concurrently(1, 5, async () => {
          const deployment = await start();
          const run = new HeldRun(deployment.url, phase);
          const { primary, replica } = deployment.shardOf(run.keys.run);
          await run.waitForAttempt(primary.redis);
          await deployment.failover(fault, run.keys.run);
          await run.waitForAttempt(replica.redis);
          await run.release();
          expect((await expectResult(run, 2)).lostAttempts[0]!.cause).toBe("server-changed");
        }),
      );
    }

  test(`Cluster: the first attempt wins if another shard fails over ${phase}`, LONG, () =>
    concurrently(1, 5, async () => {
      const cluster = await startCluster();
      const run = new HeldRun(cluster.url, phase);
      const control = cluster.shardOf(run.keys.run);
      await run.waitForAttempt(control.primary.redis);
      const keys = await trafficKeys(cluster, run);
      await cluster.failover(
        "killed",
        keys.find((key) => cluster.shardOf(key) !== control)!,
      );
      await run.release();
      await expectResult(run, 1);
    }),
  );
}

test("Cluster: resharding under traffic costs an attempt only for the control keys", LONG, () =>
  concurrently(1, 5, async () => {
    const cluster = await startCluster();
    const run = new HeldRun(cluster.url);
    await run.waitForAttempt(cluster.shardOf(run.keys.run).primary.redis);
    for (const key of [...(await trafficKeys(cluster, run)), run.keys.run])
      await cluster.reshard(key);
    await run.waitForAttempt(cluster.shardOf(run.keys.run).primary.redis);
    await run.release();
    await expectResult(run, 2);
  }),
);

/** Returns the inboxes of a run, followed by the prefixes of its queues. */
async function trafficKeys(deployment: Deployment, { keys }: HeldRun): Promise<string[]> {
  const { redis } = deployment.shardOf(keys.run).primary;
  const config = decodeRunConfig((await redis.hget(keys.run, "config"))!);
  const inboxes = slotNames(config.robots).map((robot) => keys.inbox(robot, config));
  return [...inboxes, keys.bull, keys.tickQueue(1, config).prefix];
}
