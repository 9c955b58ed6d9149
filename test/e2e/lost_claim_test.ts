/**
 * Tests a failover that loses the claim and the win. The replica stops replicating before the claim,
 * while clients still use the old primary.
 */
import { expect, test } from "vitest";

import { expectResult, HeldRun } from "../support/held_run.ts";
import { startReplicatedPair } from "../support/redis_topologies.ts";
import { concurrently } from "../support/runs.ts";

test("the host stays for a second attempt if a win is lost before the coordinator has read it", () =>
  concurrently(1, 5, async () => {
    const deployment = await startReplicatedPair();
    const run = new HeldRun(deployment.url);
    const { primary, replica } = deployment.shardOf(run.keys.run);
    await run.waitForAttempt(replica.redis);
    await replica.redis.replicaof("NO", "ONE");
    run.coordinator.process.kill("SIGSTOP");
    await run.release();
    await run.waitFor(() =>
      /host-ended|waiting up to .* for a coordinator/.test(run.host.stderr()),
    );
    expect(run.logged("host-ended")).toEqual([]);
    expect(await primary.redis.hget(run.keys.run, "state")).toBe("won");

    await deployment.failover("killed", run.keys.run);
    run.coordinator.process.kill("SIGCONT");
    // The coordinator has not seen the release either, so the second attempt is held too.
    await run.waitForAttempt(replica.redis);
    await run.release();
    await expectResult(run, 2, 2);
  }));
