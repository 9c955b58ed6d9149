/**
 * Tests how a host restarts robots and handles their leases, using real robot processes.
 *
 * @module
 */
import { Queue } from "bullmq";
import { expect, onTestFinished, test } from "vitest";
import { Host } from "../../../coordinator/host/host.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { makeRun, r1, r2 } from "../../cli/fixture.ts";

const LONG_MS = 3_600_000;

async function fixture() {
  const { run, store, leases } = await makeRun({ config: { quietMs: LONG_MS } });
  const logger = makeLogger("silent");
  const options = {
    redisUrl: redisUrl(),
    run,
    name: "here",
    capacity: 2,
    dir: tempDirectory(),
    logger,
  };
  const host = new Host({ ...options, logLevel: "silent" });
  onTestFinished(() => host.close());
  await host.start();
  const isIn = (robot: typeof r1, state: string, generation: number) => async () => {
    const entry = await store.rosterEntry(robot);
    return entry?.state === state && entry.generation === generation;
  };
  for (const robot of [r1, r2]) await eventually(isIn(robot, "running", 1));
  return { host, store, leases, isIn };
}

test("keeps a killed robot's lease and restarts the robot on a resume command", async () => {
  const { host, store, leases, isIn } = await fixture();
  expect(host.execute({ command: "kill", robot: r1, forMs: LONG_MS })).toBe(true);
  await eventually(isIn(r1, "restarting", 1));
  expect((await leases.holders([r1])).get(r1)).toMatch(`here/${process.pid}/`);
  expect(host.robots).toEqual([r2]);
  expect(host.execute({ command: "resume", robot: r1 })).toBe(true);
  await eventually(isIn(r1, "running", 2));
  host.execute({ command: "kill", robot: r2 });
  await eventually(isIn(r2, "running", 2));
  const queue = new Queue("supervision", { prefix: store.keys.bull, connection: store.redis });
  onTestFinished(() => queue.close());
  await queue.add("redundant", { robot: r1, reason: "already running" });
  await eventually(async () => (await queue.getJobCountByTypes("waiting", "active")) === 0);
  const history = (await queue.getCompleted()).map(({ data }) => `${data.robot}: ${data.reason}`);
  expect(history.sort()).toEqual([
    "r1: initial start",
    "r1: killed by SIGKILL",
    "r2: initial start",
    "r2: killed by SIGKILL",
  ]);
  await eventually(async () => (await store.redis.exists(`${store.keys.bull}:ticks-1:id`)) === 1);
  await host.close();
  expect([...(await leases.holders([r1, r2])).values()]).toEqual([undefined, undefined]);
});

test("a host that loses a robot's lease stops the robot and does not restart it", async () => {
  const { host, store, leases } = await fixture();
  host.execute({ command: "kill", robot: r1, forMs: LONG_MS });
  await eventually(() => host.robots.length === 1);
  for (const robot of [r1, r2]) await store.redis.set(store.keys.lease(robot), "there/1");
  await eventually(() => host.robots.length === 0);
  expect(host.execute({ command: "resume", robot: r1 })).toBe(false);
  expect([...(await leases.holders([r1, r2])).values()]).toEqual(["there/1", "there/1"]);
});
