/**
 * Tests how a host restarts robots and handles their leases, using real robot processes.
 *
 * @module
 */
import { Queue } from "bullmq";
import { expect, onTestFinished, test } from "vitest";
import { Host, type HostOptions } from "../../../coordinator/host/host.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { command, makeRun, r1, r2, type TestRun } from "../../cli/fixture.ts";

const LONG_MS = 3_600_000;

async function startHost({ run }: TestRun, options: Partial<HostOptions> = {}): Promise<Host> {
  const logging = { logger: makeLogger("silent"), logLevel: "silent" } as const;
  const place = { redisUrl: redisUrl(), run, name: "here", dir: tempDirectory() };
  const host = new Host({ ...place, ...logging, capacity: 2, ...options });
  onTestFinished(() => host.close());
  await host.start();
  return host;
}

const endlessRun = (robots: number) =>
  makeRun({ robots, config: { quietMs: LONG_MS, timeoutMs: LONG_MS } });

async function waitForWarning({ run }: TestRun, text: string): Promise<void> {
  await eventually(async () => (await command("status", run)).stderr.includes(text));
}

async function fixture() {
  const testRun = await endlessRun(2);
  const { store, leases } = testRun;
  const host = await startHost(testRun);
  const isIn = (robot: typeof r1, state: string, generation: number) => async () => {
    const entry = await store.roster.get(robot);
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

test("reports a failure to spawn", async () => {
  const testRun = await endlessRun(1);
  const { execPath } = process;
  onTestFinished(() => void (process.execPath = execPath));
  process.execPath = "missing-node";
  await startHost(testRun);
  await waitForWarning(testRun, "r1 cannot start on host here: spawn missing-node ENOENT");
  expect(await testRun.store.roster.get(r1)).toMatchObject({ pid: 0 });
});

test("reports an error that the robot keeps retrying", async () => {
  const testRun = await endlessRun(1);
  await testRun.store.redis.del(testRun.store.keys.shares);
  await testRun.store.shares.write(new Map([[r1, Uint8Array.of(0xff)]]));
  await startHost(testRun);
  await waitForWarning(testRun, "r1 cannot start on host here: ");
  expect(await testRun.store.roster.get(r1)).toMatchObject({ generation: 1, state: "running" });
});
