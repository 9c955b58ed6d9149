/**
 * Tests `hearsay kill` and `hearsay stop` with simulated hosts. The tests in test/e2e use real
 * processes.
 */
import { describe, expect, test } from "vitest";

import { ControlReader } from "../../../coordinator/host/control.ts";
import { robotId } from "../../../lib/ids.ts";
import type { RosterEntry } from "../../../robots/redis/run_config.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { command, waitForLeasePolls, type TestRun, makeRun, r1, r2 } from "../fixture.ts";

const entry = (generation: number, state: RosterEntry["state"]): RosterEntry => ({
  host: "box",
  pid: 100 + generation,
  generation,
  state,
});

/** Creates a run in which r1 is running on a remote host. */
async function createHostedRun(): Promise<TestRun> {
  const testRun = await makeRun();
  await testRun.store.roster.set(r1, entry(1, "running"));
  await testRun.leases.acquire(r1, "box/1");
  // No host renews this lease, so remove its expiry.
  await testRun.store.redis.persist(testRun.store.keys.lease(r1));
  return testRun;
}

/** Waits until the kill command appears in the control stream. */
async function waitForKillCommand({ store }: TestRun): Promise<void> {
  await eventually(async () => (await store.redis.xlen(store.keys.control)) > 0);
}

describe("kill", () => {
  test("waits for the robot to restart and prints its new process ID", async () => {
    const testRun = await createHostedRun();
    const reader = new ControlReader(testRun.store.redis, testRun.store.keys);
    await reader.read();
    const result = command("kill", testRun.run, "r1");
    await waitForKillCommand(testRun);
    expect(await reader.read()).toEqual([{ command: "kill", robot: "r1" }]);
    await testRun.store.roster.set(r1, entry(1, "restarting"));
    await testRun.leases.release(r1, "box/1");
    // A busy host, or the backoff, can delay the restart for seconds.
    await waitForLeasePolls(40);
    await testRun.leases.acquire(r1, "box/1");
    await testRun.store.roster.set(r1, entry(2, "running"));
    expect(await result).toEqual({
      code: 0,
      stdout:
        "killed r1 (process 101 on box, generation 1); restarted as process 102 on box, generation 2\n",
      stderr: "",
    });
  });

  test("reports that a robot of a group restarted inside its process", async () => {
    // The command waits for one gossip interval longer than usual.
    const testRun = await makeRun({ config: { robotsPerProcess: 2, gossipMs: BOUNDED_MS } });
    const { store, run } = testRun;
    const group = robotId("r1-r2");
    await store.roster.set(group, entry(1, "running"));
    await store.redis.set(store.keys.lease(group), "box/1");
    const result = command("kill", run, "r2");
    await waitForKillCommand(testRun);
    await store.roster.nextGeneration(r2);
    expect((await result).stdout).toContain("restarted in process 101 on box, generation 2");
  });

  test("stops waiting for the restart when the run ends", async () => {
    const testRun = await createHostedRun();
    const result = command("kill", testRun.run, "r1");
    await waitForKillCommand(testRun);
    await testRun.store.roster.set(r1, entry(1, "restarting"));
    await testRun.store.end({ cause: "won" });
    expect((await result).stdout).toBe(
      "killed r1 (process 101 on box, generation 1); the run has ended\n",
    );
  });

  test("reports that the killed robot has reached its restart limit", async () => {
    const testRun = await createHostedRun();
    const result = command("kill", testRun.run, "r1", "--json");
    await waitForKillCommand(testRun);
    await testRun.store.roster.set(r1, entry(1, "failed"));
    expect(JSON.parse((await result).stdout)).toMatchObject({
      run: testRun.run,
      robot: "r1",
      before: { generation: 1, state: "running" },
      after: { generation: 1, state: "failed" },
    });
  });

  test("fails when the robot's host is frozen, although its lease expires", async () => {
    const testRun = await createHostedRun();
    const result = command("kill", testRun.run, "r1");
    await waitForKillCommand(testRun);
    await testRun.leases.release(r1, "box/1");
    const { code, stdout, stderr } = await result;
    expect((await command("kill", testRun.run, "r1")).stderr).toContain(
      "host box is not responding",
    );
    expect(stderr).toBe(
      "hearsay: the host of r1 did not confirm the kill within 4 s; process box/1 may be hung, and will kill r1 if it resumes\n",
    );
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
  });

  test.for([
    ["r9", /^hearsay: cannot kill r9: run \S+ has no robot r9 \(robots: r1, r2\)\n$/],
    ["r2", /^hearsay: cannot kill r2: the robot is not running\n$/],
  ] as const)("fails for an unknown or stopped robot (%s)", async ([robot, problem]) => {
    const testRun = await createHostedRun();
    const { code, stderr } = await command("kill", testRun.run, robot);
    expect(stderr).toMatch(problem);
    expect(code).toBe(robot === "r9" ? 2 : 1);
    expect(await testRun.store.redis.xlen(testRun.store.keys.control)).toBe(0);
  });

  test("kill exits with an error if the run has already ended", async () => {
    const testRun = await createHostedRun();
    await testRun.store.end({ cause: "stopped", reason: "stopped by the test" });
    const { code, stderr } = await command("kill", testRun.run, "r1");
    expect(stderr).toBe(
      `hearsay: cannot kill r1: run ${testRun.run} is not active (state: stopped)\n`,
    );
    expect(code).toBe(1);
  });
});

describe("stop", () => {
  test("stops the run and waits until all leases are released", async () => {
    const testRun = await createHostedRun();
    await testRun.leases.acquire(r2, "box/1");
    const result = command("stop", testRun.run);
    await eventually(async () => (await testRun.store.describe())?.state === "stopped");
    await waitForLeasePolls(3);
    await testRun.leases.release(r1, "box/1");
    await testRun.leases.release(r2, "box/1");
    const { code, stdout, stderr } = await result;
    expect(stdout).toMatch(
      new RegExp(`^stopped ${testRun.run}: 2 of 2 robots exited in [\\d.]+ m?s\n$`),
    );
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect((await testRun.store.runFields())["reason"]).toBe("stopped by hearsay stop");
  });

  test.for(["won", "failed", "stopped"] as const)(
    "does not modify a run whose state is already %s",
    async (state) => {
      const testRun = await makeRun();
      await testRun.store.redis.hset(testRun.store.keys.run, { state, reason: "original reason" });
      const { code, stdout } = await command("stop", testRun.run);
      expect(stdout).toBe(`run ${testRun.run} has already ended: ${state}\n`);
      expect(code).toBe(0);
      expect(await testRun.store.runFields()).toMatchObject({ state, reason: "original reason" });
    },
  );

  test("reports an error listing the robots that did not exit", async () => {
    const testRun = await createHostedRun();
    const { code, stdout, stderr } = await command("stop", testRun.run, "--json");
    expect(JSON.parse(stdout)).toMatchObject({
      run: testRun.run,
      stopped: true,
      state: "stopped",
      robots: 1,
      left: { r1: "box/1" },
    });
    expect(stderr).toMatch(
      /some robots in run \S+ are still running after 6\.5 s: r1 \(box\/1\)\n$/,
    );
    expect(code).toBe(1);
  });
});
